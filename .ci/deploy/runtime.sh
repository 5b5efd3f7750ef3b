# A small container runtime for the scripts in this folder. $image has the files in root/, and the settings of the
# container file in env, user, entrypoint and cmd. A container is a folder with these files:
#   env, user, command    one variable or argument on each line; UID:GID:GROUP
#   mounts                SOURCE TARGET ro|rw on each line
#   log, pid, exit        written by `run`

# isolate ARGUMENT…: restarts the script in new namespaces. Its processes, mounts and networks end with it.
isolate() { [ $$ = 1 ] || exec unshare --pid --mount --net --kill-child --mount-proc "$0" "$@"; }

# eventually COMMAND…: repeats a command until it succeeds, for up to two minutes.
eventually() {
  local end=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < end)) || { echo "timed out: $*" >&2 && return 1; }
    sleep 0.5
  done
}

# as_user CONTAINER: sets `launch` to the words that drop all privileges, and set the environment.
as_user() {
  local uid gid group variables
  IFS=: read -r uid gid group <"$1/user"
  mapfile -t variables < <(cat "$image/env" "$1/env")
  launch=(setpriv --reuid "$uid" --regid "$gid" --groups "${group:-$gid}" --no-new-privs --bounding-set -all
    env -i "${variables[@]}")
}

# run CONTAINER [WRAPPER…]: runs the command as process 1, on a read-only root, until it ends.
run() {
  local launch command code=0
  as_user "$1"
  mapfile -t command <"$1/command"
  rm -rf "$1"/{exit,root,upper,work}
  mkdir "$1"/{root,upper,work}
  "${@:2}" unshare --mount --pid --ipc --kill-child bash -ec '
    cd "$1"
    read -r pid _ </proc/self/stat && echo "$pid" >pid
    mount -t overlay -o "lowerdir=$0/root,upperdir=upper,workdir=work" overlay root
    while read -r source target mode; do
      if [ -d "$source" ]; then mkdir -p "root$target"; else install -D /dev/null "root$target"; fi
      mount --bind -o "$mode" "$source" "root$target"
    done <mounts
    mount -t proc proc root/proc
    mount --rbind /dev root/dev
    mount -o remount,bind,ro root
    exec chroot root "${@:2}"' "$image" "$1" "${launch[@]}" "${command[@]}" >>"$1/log" 2>&1 || code=$?
  echo $code >"$1/exit"
}

# inside CONTAINER COMMAND…
inside() {
  local launch
  as_user "$1"
  nsenter --target "$(<"$1/pid")" --mount --pid --net --root --wd "${launch[@]}" "${@:2}"
}

# stop CONTAINER SECONDS: sends SIGTERM, and SIGKILL after that time.
stop() {
  local pid
  pid=$(<"$1/pid")
  if kill "$pid"; then timeout "$2" tail -s 0.1 --pid "$pid" -f /dev/null || kill -9 "$pid"; fi
  eventually test -s "$1/exit"
}
