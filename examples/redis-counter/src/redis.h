#pragma once

/* Increments a key on the Redis server at 127.0.0.1:port. Returns 0 and sets *count, or returns -1. */
int redis_increment(int port, const char *key, long *count);
