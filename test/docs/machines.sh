# The machines of the documentation, for bash. Each is a folder in $SITE, and its commands run in that folder.
# ssh, scp and systemctl are stand-ins. raftctl, its nodes, TLS and the sockets are real.

ssh() (
  cd "$SITE/$1"
  unset "${!RAFTCTL_@}"
  eval "${*:2}"
)

scp() {
  local path paths=()
  for path; do
    if [[ $path = *:* ]]; then paths+=("$SITE"/${path/://}); else paths+=("$path"); fi
  done
  cp "${paths[@]}"
}

# As in systemd, a start does not wait until the node is serving, and a stop waits until it has ended.
systemctl() {
  case $* in
    'start raftnode' | 'enable --now raftnode')
      local command
      command=$(sed -n 's/^ExecStart=//p' etc/systemd/system/raftnode.service)
      flock --no-fork running $command >>node.log 2>&1 &
      echo $! >pid
      ;;
    'start etcd' | 'start --no-block etcd')
      flock --no-fork running etcd $(<etc/etcd.flags) >>node.log 2>&1 &
      echo $! >pid
      ;;
    'stop raftnode') flock -n running true || { kill "$(<pid)" && flock running true; } ;;
    'restart raftnode') systemctl stop raftnode && systemctl start raftnode ;;
    *) echo "machines.sh does not know: systemctl $*" && return 1 ;;
  esac
}

# etcd 3.4 has these commands in etcdctl.
command -v etcdutl >/dev/null || etcdutl() { etcdctl "$@"; }

# The remaining functions are for settings.ts.

# real_ssh: puts ssh on the path, for commands that start their own shell.
real_ssh() {
  { echo '#!/usr/bin/env bash'; declare -f ssh systemctl; echo 'ssh "$@"'; } >"$SITE/ssh"
  chmod +x "$SITE/ssh"
}

# machines HOST…: new machines. They get the unit file of docs/install.md, if that page has run.
machines() {
  local host
  for host; do
    mkdir -p "$SITE/$host"/{etc/{raftctl,systemd/system},var/lib/raftctl}
    if [ -f raftnode.service ]; then scp raftnode.service "$host:etc/systemd/system"; fi
  done
}

# spares ID…: starts nodes that join the cluster, and are not members yet.
spares() {
  local id
  for id; do
    machines "n$id"
    raftctl certs create --dir certs --node "$id=10.0.0.$id"
    scp certs/{ca.pem,tokens,node-"$id"{,-key}.pem} "n$id:/etc/raftctl"
    { ssh n1 cat /etc/raftctl/node.yaml | sed -E "s/(id: |node-)1/\1$id/; s/1:7400/$id:7400/"
      echo join: 10.0.0.1:7400
    } | ssh "n$id" 'cat >/etc/raftctl/node.yaml'
    ssh "n$id" systemctl start raftnode
  done
}

# etcd_member N new|existing N…: starts etcd on the machine infraN, in a cluster of the listed members.
etcd_member() {
  local id peers= url=http://10.0.0.$1
  for id in "${@:3}"; do peers+=,infra$id=http://10.0.0.$id:2380; done
  machines "infra$1"
  echo --name "infra$1" --data-dir /var/lib/etcd --quota-backend-bytes $((16 << 20)) \
    --{listen,advertise}-client-urls="$url:2379" --{listen,initial-advertise}-peer-urls="$url:2380" \
    --initial-cluster "${peers#,}" --initial-cluster-state "$2" | ssh "infra$1" 'cat >/etc/etcd.flags'
  ssh "infra$1" systemctl start etcd
}

# etcd_machines N…: machines on which etcd is set up as Debian does it, but has no data and does not run.
etcd_machines() {
  local id url
  for id; do
    url=http://10.0.1.$id
    machines "infra$id"
    ssh "infra$id" mkdir /var/lib/etcd
    echo --name "infra$id" --data-dir /var/lib/etcd/default --{listen,advertise}-client-urls="$url:2379" \
      --listen-peer-urls="$url:2380" | ssh "infra$id" 'cat >/etc/etcd.flags'
  done
}

# etcd_id N: the id of the member on the machine infraN. Fails if there is none.
etcd_id() { etcdctl member list | grep -F "//10.0.0.$1:" | cut -d, -f1; }

# etcd_joins N OTHERS…: starts a member in the background, as soon as it has been added.
etcd_joins() { { eventually etcd_id "$1" && etcd_member "$1" existing "$@"; } >/dev/null 2>&1 & }

# nodes start|stop HOST…
nodes() { for host in "${@:2}"; do ssh "$host" systemctl "$1" raftnode; done; }

# crash HOST…
crash() { for host; do ssh "$host" 'kill -9 "$(<pid)" && flock running true'; done; }

# eventually COMMAND…: repeats a command until it succeeds.
eventually() { until "$@"; do sleep 0.3; done; }

# listening HOST:PORT…: waits until nodes accept connections.
listening() { for address; do eventually bash -c ": </dev/tcp/${address/://}" 2>/dev/null; done; }

# prints TEXT COMMAND…: checks the output of a command, with its lines joined by spaces.
prints() { diff <(echo "$1") <("${@:2}" | xargs); }
