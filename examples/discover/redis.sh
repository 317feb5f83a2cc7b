#!/bin/sh
# Lets nodes meet in Redis. The arguments go to redis-cli (6.2 or later), which reads a password
# from REDISCLI_AUTH:
#   skein --discover '/path/to/redis.sh -h redis.internal'
set -eu

# Each entry is scored with the server's time, and expires after ten minutes.
exec redis-cli -e --raw "$@" EVAL '
  local now = redis.call("TIME")[1]
  redis.call("ZADD", KEYS[1], now, ARGV[1])
  redis.call("ZREMRANGEBYSCORE", KEYS[1], "-inf", now - 600)
  redis.call("EXPIRE", KEYS[1], 600)
  return redis.call("ZREVRANGE", KEYS[1], 0, -1)
' 1 "skein:$SKEIN_DISCOVER_CLUSTER" "$SKEIN_DISCOVER_ADDRESSES"
