# Stands in for the scheduler and the kubelet. It runs the pods of the API server with runtime.sh, each with a new IP
# address. It does not apply resource limits or seccomp, restart containers, or update mounted secrets.

spec() { jq -r "$1" pod.json; }

# project KIND NAME MODE FOLDER: writes a secret or a config map as the kubelet does, with links through `..data`.
project() {
  local key value
  mkdir -p "$4/..1" && chmod 3777 "$4" && ln -s ..1 "$4/..data"
  kubectl -n prod get "$1" "$2" -o json |
    jq -r '.kind as $kind | .data | to_entries[] | "\(.key) \(.value | if $kind == "Secret" then . else @base64 end)"' |
    while read -r key value; do
      base64 -d <<<"$value" >"$4/..1/$key"
      chmod "$(printf %o "$3")" "$4/..1/$key"
      ln -s "..data/$key" "$4/$key"
    done
}

# expand TEXT: replaces a `$(NAME)` with that variable of the pod.
expand() {
  local text=$1 name value
  while IFS== read -r name value; do text=${text//"\$($name)"/"$value"}; done <env
  echo "$text"
}

mount_volumes() {
  local name target part kind source mode folder
  echo "$work/resolv.conf /etc/resolv.conf ro"
  spec '.spec | .containers[0].volumeMounts[] as $mount | .volumes[] | select(.name == $mount.name) | del(.name) |
    [$mount.name, $mount.mountPath, $mount.subPathExpr // $mount.subPath // ".", keys[0],
      (.[] | .secretName // .claimName // .name, .defaultMode)] | join(" ")' |
    while read -r name target part kind source mode; do
      folder=volumes/$name
      if [ "$kind" = persistentVolumeClaim ]; then
        folder=$work/claims/$(kubectl -n prod get pvc "$source" -o 'jsonpath={.metadata.uid}')
      fi
      if [ -n "$mode" ]; then
        project "$kind" "$source" "$mode" "$folder"
        echo "$folder/$(expand "$part") $target ro"
      else
        # fsGroup opens all files to the group, at each mount.
        mkdir -p "$folder/lost+found" && chmod -R g+rwX "$folder" && find "$folder" -type d -exec chmod g+s {} +
        echo "$folder/$(expand "$part") $target rw"
      fi
      chgrp -R "$(spec .spec.securityContext.fsGroup)" "$folder"
    done
}

# probe POD startup|liveness|readiness: succeeds if the pod has no such probe.
probe() {
  local path
  path=$(jq -r ".spec.containers[0] | (.$2Probe.httpGet // empty) as \$get |
    .ports[] | select(.name == \$get.port) | (.containerPort | tostring) + \$get.path" "$1/pod.json")
  [ -z "$path" ] || curl -fs --noproxy '*' -m 5 -o /dev/null "http://$(<"$1/ip"):$path"
}

# start_pod NUMBER
start_pod() {
  echo "10.9.0.$1" >ip
  ip netns add "pod$1"
  ip link add name "pod$1" up master pods type veth peer name eth0 netns "pod$1"
  printf '%s\n' "address add $(<ip)/24 dev eth0" 'link set '{lo,eth0}' up' | ip -n "pod$1" -batch -
  spec '.spec.securityContext | "\(.runAsUser):\(.runAsGroup):\(.fsGroup)"' >user
  spec '. as $pod | reduce .spec.containers[0].env[] as $one ({}; . as $known | .[$one.name] =
    ($one.value // ($pod | getpath($one.valueFrom.fieldRef.fieldPath / ".")) | gsub("\\$\\((?<n>\\w+)\\)"; $known[.n]))
    ) | to_entries[] | "\(.key)=\(.value)"' >env
  mount_volumes >mounts
  spec '.spec.containers[0].command[]?' | grep . >command || cat "$image"/{entrypoint,cmd} >command
  run "$PWD" nsenter --net="/run/netns/pod$1" &
}

# tend_pod NAME NUMBER: the life of a pod, in its folder.
tend_pod() {
  local ready reported=
  kubectl -n prod get pod "$1" -o json >pod.json
  spec '{apiVersion, kind: "Binding", metadata: {name: .metadata.name}, target: {name: "machine"}}' |
    kubectl -n prod create -f -
  start_pod "$2"
  ln -sfn "$PWD" "$work/$(spec '.spec.hostname // "admin"')"
  eventually probe . startup
  # Until now, the name was missing or had the address of the previous pod.
  echo "$(<ip) $(spec '"\(.spec.hostname // empty).\(.spec.subdomain).prod.svc.cluster.local"')" >"$work/hosts/$1"
  kill -HUP "$(<"$work/dns.pid")"
  until [ -e deleted ]; do
    probe . readiness && ready=True || ready=False
    [ $ready = "$reported" ] || kubectl -n prod patch pod "$1" --subresource status -p "status: {phase: Running,
      podIP: $(<ip), conditions: [{type: Ready, status: '$ready', lastTransitionTime: '$(date -u +%FT%TZ)'}]}"
    reported=$ready
    sleep 2
  done
  [ -e exit ] || stop "$PWD" "$(spec .spec.terminationGracePeriodSeconds)"
  ip link delete "pod$2"
  kubectl -n prod delete pod "$1" --force --wait=false
}

kubelet() {
  local name uid deleted number=1
  kubectl get pods -A --watch -o 'jsonpath={.metadata.name} {.metadata.uid} {.metadata.deletionTimestamp}{"\n"}' |
    while read -r name uid deleted; do
      if mkdir "$work/pods/$uid" 2>/dev/null; then
        number=$((number + 1))
        (cd "$work/pods/$uid" && tend_pod "$name" $number) </dev/null &
      fi
      [ -z "$deleted" ] || touch "$work/pods/$uid/deleted"
    done
}
