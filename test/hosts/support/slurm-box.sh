#!/bin/bash
# Runs a command on the login host of a real Slurm cluster, in its own namespaces. Needs root.
#
#   slurm-box.sh DIRECTORY COMMAND…
#
# DIRECTORY is empty, and TEST_SLURM has the programs (see .ci/unpack-slurm). The compute hosts c1
# and c2 have their own names, IDs and networks. All hosts share a home directory on FUSE, which
# Skein takes for a network file system. Jobs are not confined by cgroups. Everything in the box
# ends with the command.
set -eu

start_login_host() {
  ip link set lo up
  mount -t tmpfs tmpfs /run
  # This also hides the host's cgroups.
  mount -t sysfs sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  hostname login
  ip link add br0 type bridge
  ip addr add 10.7.0.1/24 dev br0
  ip link set br0 up
  printf '%s\n' '127.0.0.1 localhost' '10.7.0.1 login' '10.7.0.11 c1' '10.7.0.12 c2' > hosts
  mount --bind hosts /etc/hosts
  mkdir export home state /run/munge
  bindfs export home
  (umask 077 && head -c 128 /dev/urandom > munge.key)
  munged --force --key-file "$PWD/munge.key" --log-file "$PWD/munge.log" --seed-file "$PWD/munge.seed"
  slurmctld-wlm
}

write_configuration() {
  local plugins=$1
  echo CgroupPlugin=cgroup/v1 > cgroup.conf
  cat > slurm.conf <<CONF
ClusterName=test
SlurmctldHost=login
SlurmUser=root
PluginDir=$plugins
StateSaveLocation=$PWD/state
SlurmdSpoolDir=$PWD/spool/%n
SlurmdPidFile=/run/slurmd-%n.pid
SlurmctldLogFile=$PWD/slurmctld.log
SlurmdLogFile=$PWD/slurmd-%n.log
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
JobAcctGatherType=jobacct_gather/none
SelectType=select/cons_tres
SelectTypeParameters=CR_Core_Memory
SchedulerParameters=batch_sched_delay=0
SlurmdParameters=config_overrides
MailProg=/bin/true
MpiDefault=none
ReturnToService=2
NodeName=c[1-2] CPUs=4 RealMemory=9000
PartitionName=main Nodes=ALL Default=YES State=UP
CONF
}

start_compute_host() {
  local number=$1 name=c$1
  mkdir -p "spool/$name"
  ip netns add "$name"
  ip link add "v$number" type veth peer name eth0 netns "$name"
  ip link set "v$number" master br0 up
  ip -n "$name" addr add "10.7.0.1$number/24" dev eth0
  ip -n "$name" link set eth0 up
  ip -n "$name" link set lo up
  printf '%032d\n' "$number" > "$name.id"
  nsenter "--net=/run/netns/$name" unshare --uts --mount sh -ec "
    hostname $name
    [ ! -e /etc/machine-id ] || mount --bind $name.id /etc/machine-id
    mount --bind $name.id /proc/sys/kernel/random/boot_id
    slurmd-wlm -N $name -d '$TEST_SLURM/usr/sbin/slurmstepd-wlm'"
}

inside() {
  local plugins
  cd "${1:?name a directory}" || exit
  shift
  plugins=$(echo "$TEST_SLURM"/usr/lib/*/slurm-wlm)
  export HOME=$PWD/home SLURM_CONF=$PWD/slurm.conf BOX_DIR=$PWD DOCKER_HOST=unix://$PWD/docker.sock
  export PATH=$HOME/bin:$TEST_SLURM/usr/bin:$TEST_SLURM/usr/sbin:$PATH:/usr/sbin:/sbin
  export LD_LIBRARY_PATH=$plugins:${plugins%/*}
  write_configuration "$plugins"
  start_login_host
  start_compute_host 1
  start_compute_host 2
  exec "$@"
}

if [ "$1" = --inside ]; then
  shift
  inside "$@"
fi
exec unshare --net --mount --pid --ipc --uts --cgroup --fork --mount-proc --kill-child tini -- bash "$0" --inside "$@"
