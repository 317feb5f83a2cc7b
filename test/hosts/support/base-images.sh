#!/bin/bash
# Makes stand-ins for the Dockerfile's base images from this machine's programs, so that a test can
# build it without an image registry.
#
#   base-images.sh NODE DIRECTORY
#
# DIRECTORY/base.tar has BusyBox, Bash and the Node.js binary NODE. DIRECTORY/build.tar adds npm, and
# a cache with the packages of package-lock.json. Load them with `docker import`.
set -euo pipefail
node=${1:?name the Node.js binary}
directory=${2:?name a directory}
repository=$(realpath "$(dirname "$0")/../../..")
image=$directory/image

mkdir -p "$image"/{bin,etc,home/node,root,tmp,usr/bin,usr/local/{bin,etc,lib}}
chmod 1777 "$image/tmp"
chown 1000:1000 "$image/home/node"
printf '%s\n' root:x:0:0::/root:/bin/sh node:x:1000:1000::/home/node:/bin/sh > "$image/etc/passwd"
printf '%s\n' root:x:0: node:x:1000: > "$image/etc/group"
cp /bin/busybox /bin/bash "$image/bin"
"$image/bin/busybox" --install "$image/bin"
ln -s /bin/env "$image/usr/bin/env"
cp "$node" "$image/usr/local/bin/node"
ldd "$node" /bin/bash | grep -oP '/\S+(?= \(0x)' | sort -u | xargs cp --parents -t "$image"
tar -C "$image" -cf "$directory/base.tar" .

cp -rL "$(dirname "$(realpath "$(type -p npm)")")/.." "$image/usr/local/lib/npm"
ln -s ../lib/npm/bin/npm-cli.js "$image/usr/local/bin/npm"
# The cache is keyed by URL, so the image names the same registry, although it never connects to it.
printf '%s\n' offline=true cache=/npm-cache "registry=$(npm config get registry)" > "$image/usr/local/etc/npmrc"
mkdir "$directory/packages"
cp "$repository"/package{,-lock}.json "$directory/packages"
npm ci --prefix "$directory/packages" --cache "$image/npm-cache" --ignore-scripts --no-audit --no-fund --loglevel=error
tar -C "$image" -cf "$directory/build.tar" .
rm -rf "$image" "$directory/packages"
