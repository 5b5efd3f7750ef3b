#!/usr/bin/env bash
# Three regions on one machine. Each has a namespace for its hosts, and one for its router.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin

usage='Usage: test/regions/network.sh run COMMAND...

Runs COMMAND in region a of a private network with the regions a, b and c.
The network and all its processes end when COMMAND ends.

  addresses    a: 10.0.1.N, b: 10.0.2.N, c: 10.0.3.N, for N from 1 to 9
  round trips  a-b 10 ms, a-c 80 ms, b-c 240 ms, with jitter

COMMAND can call this script again:
  in REGION COMMAND...        run a command in a region
  cut REGION [in|out]         drop packets to it, from it, or both
  loss PERCENT                drop a share of the packets between regions
  limit REGION REGION RATE [QUEUE]
                              limit a line, for example: limit b c 10mbit 200ms
  detour REGION REGION        route their packets through the third region
  heal                        undo cut, loss, limit and detour
  congestion NAME             set congestion control for new TCP connections'

declare -A subnet=([a]=10.0.1 [b]=10.0.2 [c]=10.0.3)

fail() {
  echo "$1" >&2
  exit 2
}

check_machine() {
  ((EUID == 0)) || fail 'the network needs root: run the command with sudo'
  for need in ip:iproute2 tc:iproute2 nft:nftables wirefilter:vde-wirefilter unshare:util-linux setpriv:util-linux; do
    command -v "${need%:*}" >/dev/null || fail "${need%:*} is missing: apt-get install ${need#*:}"
  done
  [[ -c /dev/net/tun ]] && unshare --net --mount true ||
    fail 'the network needs /dev/net/tun and namespaces: a container must be privileged'
}

check_regions() {
  [[ -e /run/netns/router-a ]] || fail "this works only inside the network: $0 run bash"
  for region; do [[ $region == [abc] ]] || fail "there is no region '$region': use a, b or c"; done
}

on_router() {
  nsenter "--net=/run/netns/router-$1" "${@:2}"
}

add_region() {
  ip netns add "$1"
  ip netns add "router-$1"
  ip -n "router-$1" -batch - <<END
link add name hosts type veth peer name eth0 netns $1
address add ${subnet[$1]}.254/24 dev hosts
link set dev hosts up
END
  {
    printf "address add ${subnet[$1]}.%s/24 dev eth0\n" {1..9}
    printf 'link set dev %s up\n' lo eth0
    echo "route add default via ${subnet[$1]}.254"
  } | ip -n "$1" -batch -
  on_router "$1" sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
  on_router "$1" nft 'add table ip faults; add chain ip faults drops { type filter hook forward priority 0; }'
}

# Joins two routers. The third argument is the one-way delay and its jitter in milliseconds.
# wirefilter delays the packets because many kernels lack netem. It exits at the end of its input.
add_line() {
  # The name of a plug cannot contain a colon, but it can be a file with the real name.
  for end in "$1-$2" "$2-$1"; do echo "tap://$end" >"/run/$end"; done
  sleep infinity | wirefilter --vde-plug "/run/$1-$2:/run/$2-$1" --delay "$3" &>/run/wirefilter.log &
  plug_in "$1" "$2"
  plug_in "$2" "$1"
}

plug_in() {
  until ip link show dev "$1-$2" &>/dev/null; do
    kill -0 $! 2>/dev/null || fail "wirefilter did not start: $(head -1 /run/wirefilter.log)"
    sleep 0.02
  done
  ip link set dev "$1-$2" netns "router-$1"
  ip -n "router-$1" link set dev "$1-$2" txqueuelen 20000 up
  route_via "$1" "$2" "$2"
}

# Sends the packets from the first region to the second over the line to the third.
route_via() {
  ip -n "router-$1" route replace "${subnet[$2]}.0/24" via "${subnet[$3]}.254" dev "$1-$3" onlink
}

case "${1-}:$#" in
run:1 | in:[12]) fail "$usage" ;;
run:*)
  check_machine
  # The kernel removes everything when the first process of these namespaces ends.
  exec setpriv --pdeathsig KILL unshare --net --mount-proc --pid --kill-child "$0" first-process "${@:2}"
  ;;
first-process:*)
  (($$ == 1)) || fail "$usage"
  mount -t tmpfs tmpfs /run
  for region in a b c; do add_region $region; done
  add_line a b 5+0.5
  add_line a c 40+1
  add_line b c 120+2
  # This shell stays, to reap orphans.
  "$0" in a "${@:2}" || exit
  ;;
in:*)
  check_regions "$2"
  exec nsenter "--net=/run/netns/$2" "${@:3}"
  ;;
cut:[23])
  check_regions "$2"
  case "${3-both}" in
  in) on_router "$2" nft add rule ip faults drops oifname hosts drop ;;
  out) on_router "$2" nft add rule ip faults drops iifname hosts drop ;;
  both) on_router "$2" nft add rule ip faults drops drop ;;
  *) fail "$usage" ;;
  esac
  ;;
loss:2)
  check_regions
  [[ $2 =~ ^[1-9][0-9]?$ ]] || fail 'the loss must be a whole number from 1 to 99'
  for region in a b c; do
    on_router $region nft "add rule ip faults drops oifname hosts numgen random mod 100 < $2 drop"
  done
  ;;
limit:[45])
  check_regions "$2" "$3"
  on_router "$2" tc qdisc replace dev "$2-$3" root tbf rate "$4" burst 32k latency "${5-200ms}"
  on_router "$3" tc qdisc replace dev "$3-$2" root tbf rate "$4" burst 32k latency "${5-200ms}"
  ;;
detour:3)
  check_regions "$2" "$3"
  [[ $2 != "$3" ]] || fail 'a detour needs two different regions'
  third=$(tr -d "$2$3" <<<abc)
  route_via "$2" "$3" "$third"
  route_via "$3" "$2" "$third"
  ;;
heal:1)
  check_regions
  for region in a b c; do on_router $region nft flush chain ip faults drops; done
  for line in a-b b-a a-c c-a b-c c-b; do
    on_router "${line%-*}" tc qdisc delete dev $line root 2>/dev/null || true
    route_via "${line%-*}" "${line#*-}" "${line#*-}"
  done
  ;;
congestion:2)
  check_regions
  # A route may name any algorithm. The sysctl of a namespace accepts only those that the host allows.
  for region in a b c; do
    ip -n $region route change default via "${subnet[$region]}.254" congctl "$2" ||
      fail "cannot set the congestion control '$2'; for the names, see sysctl net.ipv4.tcp_available_congestion_control"
  done
  ;;
-h:1 | --help:1) echo "$usage" ;;
*) fail "$usage" ;;
esac
