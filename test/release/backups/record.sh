#!/usr/bin/env bash
# Records the backups that a release writes, for backups.test.ts. Needs etcd, etcdctl, etcdutl and age-keygen.
# Usage: record.sh RELEASE/bin/raftctl.js FOLDER      listens on 127.0.0.1, from port BASE to BASE+12
set -euo pipefail
program=$(realpath "$1") base=${BASE:-24700} work=$(mktemp -d)
mkdir "$2" && cd "$2"
trap 'kill -9 $(jobs -p) 2>/dev/null; wait 2>/dev/null; rm -rf "$work"' EXIT
unset "${!RAFTCTL_@}" "${!ETCD@}"
export HOME=$work XDG_CONFIG_HOME=$work
raftctl() { node "$program" "$@" -q >/dev/null; }
again() { for _ in $(seq 120); do "$@" >/dev/null 2>&1 && return; sleep 0.5; done; "$@"; }
stop() { kill -9 "$1"; wait "$1" 2>/dev/null || true; }
# The key protects nothing but these files.
age-keygen 2>/dev/null | grep -v '^#' >identity.txt
recipient=$(age-keygen -y identity.txt)
# save NAME ENDPOINT: adds a backup to the folders NAME and NAME-sealed.
save() { raftctl snapshot save --dir "$1" --gzip -e "$2"; raftctl snapshot save --dir "$1-sealed" --gzip --recipient "$recipient" -e "$2"; }

own=127.0.0.1:$base
node "$program" node start --id 1 --data-dir "$work/own" --listen "$own" >/dev/null 2>&1 & pid=$!
again raftctl cluster bootstrap --peer "1=$own" -e "$own"
for key in a b; do again raftctl kv put $key 1 -e "$own"; save own "$own"; done
raftctl kv put c 1 -e "$own"; raftctl snapshot save own-next.gz --gzip -e "$own"
stop $pid

client() { echo "http://127.0.0.1:$((base + $1))"; }
peer() { echo "http://127.0.0.1:$((base + 10 + $1))"; }
ctl() { etcdctl --endpoints "$(client "$1")" "${@:2}"; }
member() {
  etcd --name "m$1" --data-dir "$work/m$1" --listen-client-urls "$(client "$1")" --advertise-client-urls "$(client "$1")" \
    --listen-peer-urls "$(peer "$1")" --initial-advertise-peer-urls "$(peer "$1")" "${@:2}" >/dev/null 2>&1 & pids[$1]=$!
}
id() { ctl "$1" member list | awk -F', ' -v url="$(peer "$2")" '$4 == url { print $1 }'; }
# next N FILE: overwrites the last write, compacts it away as Kubernetes would, and saves.
next() {
  for value in 2 3; do again ctl "$1" put b $value; done
  again ctl "$1" compact --physical "$(ctl "$1" get b -w fields | awk '/"ModRevision"/ { print $3 }')"
  raftctl snapshot save "$2" --gzip -e "$(client "$1")"
}
member 1 --initial-cluster "m1=$(peer 1)"
for key in a b; do again ctl 1 put $key 1; save etcd "$(client 1)"; done
next 1 etcd-next.gz

again ctl 1 member add m2 --learner --peer-urls "$(peer 2)"
member 2 --initial-cluster "m1=$(peer 1),m2=$(peer 2)" --initial-cluster-state existing
again ctl 1 member promote "$(id 1 2)"
again ctl 2 endpoint health
isRemoved() { old=$(id 2 1) && { [ -z "$old" ] || { ctl 2 member remove "$old"; false; }; }; }
again isRemoved
next 2 etcd-replaced.gz
kill -9 "${pids[@]}" 2>/dev/null || true; wait 2>/dev/null

rm -r "$work/m1"; files=(etcd/*); gunzip <"${files[-1]}" >"$work/db"
etcdutl snapshot restore "$work/db" --name m1 --data-dir "$work/m1" --initial-cluster "m1=$(peer 1)" \
  --initial-advertise-peer-urls "$(peer 1)" --bump-revision 1000 --mark-compacted >/dev/null 2>&1
member 1
next 1 etcd-restored.gz
chmod -R u=rwX,go=rX .
