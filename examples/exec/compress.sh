#!/bin/sh
# Compresses each .txt file below the current directory on the cluster, and prints the checksums.
# The arguments are options of `skein exec`, such as --local or --max-parallel 4.
find . -name '*.txt' -type f -print0 | sort -z |
  skein exec -0 "$@" --shell -- 'gzip -nc {} > {}.gz && cksum {}'
