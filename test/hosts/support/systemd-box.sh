#!/bin/bash
# Boots a real systemd in its own namespaces, with a lingering user `tester`. Needs root and bwrap.
#
#   systemd-box.sh boot DIR CHECKOUT [NETNS]   runs until the box is off; DIR is its persistent disk
#   systemd-box.sh user DIR COMMAND…           runs a command in the box as `tester`
#   systemd-box.sh root DIR COMMAND…           runs a command in the box as root
#   systemd-box.sh halt DIR                    stops all services in order, then switches the box off
#   systemd-box.sh crash DIR                   switches the box off at once
#
# The host's files are read-only in the box, and `skein` runs CHECKOUT/dist/node.js. Without NETNS,
# the box has only its own loopback interface.
set -eu
action=$1 dir=$(realpath -m "$2")
shift 2
uid=4242
path=/mnt/bin:/usr/bin:/bin

unit() { printf '[Unit]\nDefaultDependencies=no\n%b\n' "$2" > "$dir/units/$1"; }

# The distribution's units stay out, because they would try to set up a whole machine.
prepare() {
  mkdir -p "$dir"/{units,etc-units,home,bin,state/linger}
  chown $uid:$uid "$dir/home"
  touch "$dir/state/linger/tester" "$dir/bin/node"
  { cat /etc/passwd; echo "tester:x:$uid:$uid::/mnt/home:/bin/sh"; } > "$dir/passwd"
  { cat /etc/group; echo "tester:x:$uid:"; } > "$dir/group"
  [ -e "$dir/machine-id" ] || tr -d - < /proc/sys/kernel/random/uuid > "$dir/machine-id"
  ln -sfn /mnt/skein/dist/node.js "$dir/bin/skein"
  for target in basic sysinit shutdown; do unit $target.target ''; done
  unit multi-user.target 'Wants=systemd-journald.service systemd-logind.service'
  ln -sfn multi-user.target "$dir/units/default.target"
  unit exit.target 'Requires=shutdown.target\nAfter=shutdown.target\nWants=exit.service'
  unit exit.service 'After=shutdown.target\nSuccessAction=exit-force\n[Service]\nType=oneshot\nExecStart=/bin/true'
  unit systemd-journald.socket '[Socket]\nListenDatagram=/run/systemd/journal/socket\nListenStream=/run/systemd/journal/stdout\nPassCredentials=yes\nSocketMode=0666'
  unit systemd-journald.service 'Requires=systemd-journald.socket\nAfter=systemd-journald.socket\n[Service]\nType=notify\nExecStartPre=/usr/bin/install -d -m 2755 -g systemd-journal /run/log/journal\nExecStart=/lib/systemd/systemd-journald\nStandardOutput=null'
  unit dbus.socket '[Socket]\nListenStream=/run/dbus/system_bus_socket'
  unit dbus.service 'Requires=dbus.socket\nAfter=dbus.socket\n[Service]\nType=notify\nExecStart=/usr/bin/dbus-daemon --system --address=systemd: --nofork --nopidfile --systemd-activation'
  unit systemd-logind.service 'Requires=dbus.service\nAfter=dbus.service systemd-journald.service\n[Service]\nType=notify\nExecStart=/lib/systemd/systemd-logind'
  unit user@.service 'Conflicts=shutdown.target\nBefore=shutdown.target\n[Service]\nType=notify\nUser=%i\nSlice=user-%i.slice\nDelegate=yes\nKillMode=mixed\nTimeoutStopSec=120\nRuntimeDirectory=user/%i\nEnvironment=XDG_RUNTIME_DIR=/run/user/%i\nExecStart=/lib/systemd/systemd --user'
  # The journal is readable by its group.
  sed -i 's/^systemd-journal:.*:$/&tester/' "$dir/group"
  printf '[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=\n' > "$dir/journald.conf"
}

boot() {
  local checkout=$1 network=(--unshare-net) enter=()
  [ $# -lt 2 ] || network=() enter=(nsenter "--net=/run/netns/$2")
  prepare
  own=$(findmnt -nfo TARGET -t cgroup2)$(sed -n 's/^0:://p' /proc/self/cgroup)
  group=$own/skein-box-$$
  mkdir "$group"
  trap 'rm -f "$dir/pid"; find "$group" -depth -type d -delete' EXIT
  (
    echo $BASHPID > "$group/cgroup.procs"
    echo $BASHPID > "$dir/pid"
    exec env -i "${enter[@]}" bwrap --ro-bind / / --dev /dev --proc /proc --ro-bind /proc/sys /proc/sys \
      --tmpfs /run --perms 1777 --tmpfs /tmp --tmpfs /sys/fs/cgroup --tmpfs /var/log --tmpfs /mnt \
      --ro-bind "$checkout" /mnt/skein --ro-bind "$dir/bin" /mnt/bin --ro-bind "$node" /mnt/bin/node \
      --bind "$dir/home" /mnt/home --ro-bind "$dir/units" /mnt/units \
      --bind "$dir/etc-units" /etc/systemd/system --bind "$dir/state" /var/lib/systemd \
      --ro-bind "$dir/passwd" /etc/passwd --ro-bind "$dir/group" /etc/group \
      --ro-bind "$dir/machine-id" /etc/machine-id --ro-bind "$dir/journald.conf" /etc/systemd/journald.conf \
      --unshare-pid --unshare-uts --unshare-ipc --unshare-cgroup "${network[@]}" \
      --hostname "$(basename "$dir")" --as-pid-1 --die-with-parent --chdir / --setenv container test \
      --setenv SYSTEMD_UNIT_PATH /etc/systemd/system:/mnt/units --setenv SYSTEMD_GENERATOR_PATH /mnt/none \
      sh -c 'mount -t cgroup2 none /sys/fs/cgroup && exec /lib/systemd/systemd --system'
  )
}

# Prints the process ID that the box's systemd has on the host, and fails if the box is off.
init() { pgrep -x -P "$(cat "$dir/pid")" systemd; }

node=$(realpath "${NODE:-$(command -v node)}")
[ "$action" = boot ] || pid=$(init)
case $action in
  boot) boot "$@" ;;
  root) exec nsenter -t "$pid" -a env -i PATH=$path HOME=/tmp "$@" ;;
  user) exec nsenter -t "$pid" -a setpriv --reuid $uid --regid $uid --init-groups \
    env -i -C /mnt/home PATH=$path HOME=/mnt/home XDG_RUNTIME_DIR=/run/user/$uid "$@" ;;
  halt) nsenter -t "$pid" -a systemctl --no-block start exit.target ;;
  crash) kill -KILL "$pid" ;;
  *) echo "unknown action: $action" >&2; exit 2 ;;
esac
