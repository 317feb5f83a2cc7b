#!/bin/bash
# Runs a command beside a real container engine, in its own namespaces. Needs root.
#
#   engine-box.sh docker|containerd|podman|rootless COMMAND…
#
# The box has its own processes, loopback interface and image store, which holds the image
# localhost/busybox:test. The chosen engine is the only one on the PATH. Everything in the box ends
# with the command, or when this script is killed. `rootless` runs podman and the command as an
# ordinary user. `containerd` is Docker with containerd's image store.
#
#   BOX_NETNS         an existing network namespace to use instead of a new one
#   TEST_DOCKER_BIN   the programs of a newer Docker for `containerd` (see .ci/unpack-docker)
#
# In the box, $BOX_DIR is a scratch directory, and `box-engine stop` and `box-engine start` take the
# engine away and bring it back. Start a Docker daemon from a process that outlives the test.
# /run/team/file is readable through the group 4244, to which the ordinary user belongs.
set -eu
uid=4243

# Creates the namespaces, and removes the cgroup and the scratch directory afterwards.
outside() {
  local network=(--net) enter=()
  [ -z "${BOX_NETNS-}" ] || network=() enter=(nsenter "--net=/run/netns/$BOX_NETNS")
  group=$(findmnt -nfo TARGET -t cgroup2)$(sed -n 's/^0:://p' /proc/self/cgroup)/skein-engine-$$
  BOX_DIR=$(mktemp -d -t skein-engine-XXXXXX)
  export BOX_DIR
  mkdir "$group"
  trap 'clean_up' EXIT
  (
    echo $BASHPID > "$group/cgroup.procs"
    exec setpriv --pdeathsig KILL "${enter[@]}" unshare "${network[@]}" --mount --pid --ipc --uts --cgroup \
      --fork --mount-proc --kill-child tini -- bash "$0" --inside "$@"
  ) <&0 &
  box=$!
  wait $box
}

clean_up() {
  kill -KILL "$box" 2> /dev/null || true
  while grep -q 'populated 1' "$group/cgroup.events"; do sleep 0.05; done
  find "$group" -depth -type d -delete
  rm -rf "$BOX_DIR"
}

# Covers every program with one of these names, so that nothing finds it on the PATH.
hide() {
  for program in $(type -ap "$@" | xargs -r realpath | sort -u); do mount --bind /dev/null "$program"; done
}

write_image() {
  mkdir -p "$BOX_DIR"/image/{bin,etc,tmp,usr/bin}
  chmod 1777 "$BOX_DIR/image/tmp"
  cp /bin/busybox "$BOX_DIR/image/bin"
  (cd "$BOX_DIR/image" && bin/busybox --install bin && ln -s /bin/env usr/bin/env)
  printf 'root:x:0:0::/root:/bin/sh\n' > "$BOX_DIR/image/etc/passwd"
  printf 'root:x:0:\n' > "$BOX_DIR/image/etc/group"
  tar -C "$BOX_DIR/image" -cf "$BOX_DIR/busybox.tar" .
}

prepare_docker() {
  local has_containerd_store=$1
  hide podman
  # Debian's link to this program is relative, and dangles where the package was only unpacked.
  ln -s "$(type -p tini-static)" /run/bin/docker-init
  mkdir -p /run/docker-config
  echo "{ \"features\": { \"containerd-snapshotter\": $has_containerd_store } }" > /run/docker-config/daemon.json
  cat > /run/bin/box-engine <<'SCRIPT'
#!/bin/bash
if [ "$1" = stop ]; then
  pid=$(cat /run/docker.pid) && kill "$pid"
  while kill -0 "$pid" 2> /dev/null; do sleep 0.05; done
  exit 0
fi
setsid dockerd --config-file /run/docker-config/daemon.json --data-root "$BOX_DIR/docker" < /dev/null >> "$BOX_DIR/dockerd.log" 2>&1 &
until docker version > /dev/null 2>&1; do
  kill -0 $! 2> /dev/null || { cat "$BOX_DIR/dockerd.log" >&2; exit 1; }
  sleep 0.2
done
SCRIPT
  chmod +x /run/bin/box-engine
  box-engine start
}

use_recent_docker() {
  PATH=$TEST_DOCKER_BIN:$PATH
  export DOCKER_CONFIG=/run/docker-client
  mkdir -p $DOCKER_CONFIG/cli-plugins
  ln -s "$TEST_DOCKER_BIN/docker-buildx" $DOCKER_CONFIG/cli-plugins
}

# The settings go into /etc/containers, because a node passes few variables on to the programs it starts.
prepare_podman() {
  local driver=$1
  hide docker dockerd
  cp -a /etc/containers /run/containers-config
  mount --bind /run/containers-config /etc/containers
  printf '%s\n' '[containers]' 'cgroups = "disabled"' 'default_ulimits = []' \
    '[engine]' 'runtime = "crun"' 'cgroup_manager = "cgroupfs"' 'events_logger = "none"' 'lock_type = "file"' \
    > /etc/containers/containers.conf
  printf '%s\n' '[storage]' "driver = \"$driver\"" 'runroot = "/run/containers/storage"' \
    "graphroot = \"$BOX_DIR/podman\"" "rootless_storage_path = \"$BOX_DIR/home/podman\"" > /etc/containers/storage.conf
  mkdir -p /var/lib/containers /var/lib/cni
  mount -t tmpfs tmpfs /var/lib/containers
  mount -t tmpfs tmpfs /var/lib/cni
  # podman has no daemon, so a broken configuration stands in for a dead one.
  cat > /run/bin/box-engine <<'SCRIPT'
#!/bin/sh
if [ "$1" = stop ]; then change='$a [broken'; else change='/^\[broken/d'; fi
sed -i "$change" /etc/containers/containers.conf
SCRIPT
  chmod +x /run/bin/box-engine
}

# Adds an ordinary user with subordinate IDs, and sets `as` to the command that switches to it.
add_user() {
  { cat /etc/passwd; echo "tester:x:$uid:$uid::$BOX_DIR/home:/bin/sh"; } > /run/passwd
  { cat /etc/group; echo "tester:x:$uid:"; echo 'team:x:4244:tester'; } > /run/group
  echo 'tester:300000:65536' | tee /run/subuid > /run/subgid
  for file in passwd group subuid subgid; do mount --bind /run/$file /etc/$file; done
  install -d -o $uid -g $uid -m 700 "$BOX_DIR/home" /run/user/$uid
  chown $uid:$uid "$BOX_DIR" /etc/containers
  as=(setpriv --reuid $uid --regid $uid --init-groups env "HOME=$BOX_DIR/home" XDG_RUNTIME_DIR=/run/user/$uid)
}

inside() {
  local engine=$1 client=podman as=()
  shift
  ip link set lo up
  mount -t tmpfs tmpfs /run
  mount -t tmpfs tmpfs /dev/shm
  mount -t sysfs sysfs /sys
  mount -t cgroup2 none /sys/fs/cgroup
  mkdir /run/bin
  export PATH=/run/bin:$PATH:/usr/sbin:/sbin BOX_ENGINE=$engine
  unset DOCKER_HOST DOCKER_CONTEXT CONTAINER_HOST BOX_NETNS
  write_image
  install -d -o 77 -g 4244 -m 750 /run/team
  echo shared > /run/team/file
  case $engine in
    docker) client=docker; prepare_docker false ;;
    containerd) client=docker; use_recent_docker; prepare_docker true ;;
    podman) prepare_podman overlay ;;
    rootless) prepare_podman vfs; add_user ;;
    *) echo "unknown engine: $engine" >&2; exit 2 ;;
  esac
  hash -r
  "${as[@]}" $client import -c 'ENV PATH=/usr/bin:/bin' -c 'CMD ["sh"]' "$BOX_DIR/busybox.tar" localhost/busybox:test > "$BOX_DIR/import.log" 2>&1 ||
    { cat "$BOX_DIR/import.log" >&2; exit 1; }
  exec "${as[@]}" "$@"
}

if [ "$1" = --inside ]; then shift; inside "$@"; else outside "$@"; fi
