#!/bin/sh
# Usage: home-host.sh HOST USER UID NODE TREE
#
# Turns the working directory into the disk of one host, with the Skein that is built in TREE. It must run in new mount and
# UTS namespaces, and keeps them alive until its standard input closes.
set -eu
host=$1 user=$2 uid=$3 node=$4 tree=$5
umask 022

echo "$host" > /proc/sys/kernel/hostname
mkdir -p etc home opt/bin opt/skein/dist
mkdir -m 1777 tmp var-tmp
install -d -m 700 -o "$uid" -g "$uid" "home/$user"
printf 'root:x:0:0::/root:/bin/sh\n%s\n' "$user:x:$uid:$uid::/home/$user:/bin/sh" > etc/passwd
printf 'root:x:0:\n%s\n' "$user:x:$uid:" > etc/group
tr -d - < /proc/sys/kernel/random/uuid > etc/machine-id

# The user may not be allowed to read the checkout where it is.
touch opt/bin/node
mount --bind -o ro "$node" opt/bin/node
mount --bind -o ro "$tree/dist" opt/skein/dist
cp "$tree/package.json" opt/skein
ln -s ../skein/dist/node.js opt/bin/skein

# The paths stay relative, because one of these mounts may hide the working directory.
for path in etc/* opt home tmp; do
  if [ -e "/$path" ]; then mount --no-canonicalize --rbind "$path" "/$path"; fi
done
mount --no-canonicalize --bind var-tmp /var/tmp

echo ready
exec cat
