#!/usr/bin/env bash
# Stands in for the program by whose name it is called. etcd and its tools are real. The behaviour follows the sources:
#   k3s, RKE2   pkg/etcd/etcd.go (Start, Reset, Restore), pkg/cluster/bootstrap.go, pkg/configfilearg, rke2-server.service
#   crictl      cmd/crictl/container.go
# MACHINES has a folder for each address. In it, `machine` sets NAME, CLIENT, PEER and CLUSTER.
set -euo pipefail
. "$MACHINE/machine"
program=${0##*/}
manifest=/etc/kubernetes/manifests/etcd.yaml

fail() { echo "$program: $*" >&2 && exit 1; }
running() { [ -s "$MACHINE/pid" ] && grep -qs '^State:.[^Z]' "/proc/$(<"$MACHINE/pid")/status"; }
ctl() { etcdctl --endpoints "$1" "${@:2}"; }
retry() { until "$@" >/dev/null 2>&1; do running || fail "$(tail -5 "$MACHINE/log")"; sleep 0.2; done; }

# start_etcd DATA-DIR INITIAL-CLUSTER [FLAG…]
start_etcd() {
  ! running || return 0
  etcd --name "$NAME" --data-dir "$1" --initial-cluster "$2" --listen-client-urls "$CLIENT" --advertise-client-urls "$CLIENT" \
    --listen-peer-urls "$PEER" --initial-advertise-peer-urls "$PEER" "${@:3}" >>"$MACHINE/log" 2>&1 </dev/null &
  echo $! >"$MACHINE/pid"
}

stop_etcd() {
  ! running || kill "-$1" "$(<"$MACHINE/pid")"
  while running; do sleep 0.1; done
  rm -f "$MACHINE/pid"
}

# The value of a setting in the config.yaml of a product.
setting() { sed -n "s/^$2: *//p" "/etc/rancher/$1/config.yaml"; }

start_server() {
  local dir=/var/lib/rancher/$1/server/db/etcd url token other members
  url=$(setting "$1" server) token=$(setting "$1" token)
  if [ -d "$dir/member/wal" ] || [ -z "$url" ] || [ -z "$token" ]; then
    start_etcd "$dir" "$NAME=$PEER"
  else
    url=${url#https://}
    other=$(. "$MACHINES/${url%:*}/machine" && echo "$CLIENT")
    # etcd refuses an addition for some seconds after the last one.
    until members=$(ctl "$other" member add "$NAME" --learner --peer-urls "$PEER"); do ctl "$other" endpoint status; sleep 1; done
    start_etcd "$dir" "$(sed -n 's/^ETCD_INITIAL_CLUSTER="\(.*\)"/\1/p' <<<"$members")" --initial-cluster-state existing
    retry ctl "$other" member promote "$(awk '/^Member/ { print $2 }' <<<"$members")"
  fi
  # Kubernetes starts with it, and changes its objects at once.
  retry ctl "$CLIENT" put "$1/apiaddresses" "$NAME"
  retry ctl "$CLIENT" del /registry/pods/finished
}

reset_server() {
  local home=/var/lib/rancher/$program url path flag dir
  url=$(setting "$program" server)
  for flag; do
    case $flag in
      server | --cluster-reset=true | --etcd-s3=false) ;;
      --server=*) url=${flag#*=} ;;
      --cluster-reset-restore-path=/*) path=${flag#*=} ;;
      *) fail "unknown flag $flag" ;;
    esac
  done
  [ -z "$url" ] || fail 'no reset with a join address'
  ! running || fail 'etcd still runs'
  dir=$home/server/db/etcd
  mv "$dir" "$dir-old-$EPOCHSECONDS"
  etcdutl snapshot restore "$path" --data-dir "$dir" --name "$NAME" --initial-cluster "$NAME=$PEER" --initial-advertise-peer-urls "$PEER"
  start_etcd "$dir" "$NAME=$PEER" --force-new-cluster
  retry ctl "$CLIENT" put "$program/apiaddresses" ''
  stop_etcd TERM
}

# Runs the pod as long as its manifest is there, on the folder of its volume.
sync_pod() {
  if [ -e $manifest ]; then start_etcd "$(sed -n 's/^ *path: //p' $manifest)" "$CLUSTER"; else stop_etcd TERM; fi
}

case "$program $*" in
  'scp '*) target=$MACHINES/${2%%:*}/home/${2#*:} && cp "$1" "$target" ;;
  'systemctl start --no-block etcd') start_etcd /var/lib/etcd "$CLUSTER" ;;
  'systemctl start k3s' | 'systemctl start rke2-server') start_server "${2%-server}" ;;
  'systemctl stop etcd' | 'systemctl stop k3s' | 'rke2-killall.sh ') stop_etcd TERM ;;
  # The pods of RKE2 outlive its service.
  'systemctl stop rke2-server' | 'systemctl restart kubelet') ;;
  'systemctl show '*' -p ExecStart') echo "{ path=/usr/local/bin/${2%-server} ; argv[]=/usr/local/bin/${2%-server} server ; ignore_errors=no }" ;;
  'systemctl show '*' -p EnvironmentFiles') echo "/etc/default/$2 (ignore_errors=yes)" ;;
  'systemctl show '*' -p Environment') echo ;;
  'k3s server '* | 'rke2 server '*) reset_server "$@" ;;
  'kubelet ') sync_pod ;;
  'crictl ps -q '*) sync_pod && { ! running || echo c0ffee; } ;;
  'crictl stop c0ffee' | 'crictl stop --timeout 0 c0ffee') stop_etcd KILL ;;
  'crictl stop --timeout '*' c0ffee') stop_etcd TERM ;;
  *) fail "no stand-in for: $*" ;;
esac
