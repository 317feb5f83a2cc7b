#!/bin/sh
# Lets nodes meet in a directory that they all mount:
#   skein --discover '/path/to/directory.sh /mnt/nas/skein'
set -eu
cd "${1:?name the shared directory}"
mkdir -p "./$SKEIN_DISCOVER_CLUSTER"
cd "./$SKEIN_DISCOVER_CLUSTER"

# The rename keeps other nodes from reading half a file.
echo "$SKEIN_DISCOVER_ADDRESSES" > "$SKEIN_DISCOVER_ID.tmp"
mv "$SKEIN_DISCOVER_ID.tmp" "$SKEIN_DISCOVER_ID.node"

# A node that has not registered for an hour is gone.
find ./*.node -mmin -60 -exec cat {} +
