#include <stdio.h>
#include <stdlib.h>

#include "redis.h"

int main(int argc, char **argv) {
  if (argc != 3) {
    fputs("usage: counter PORT KEY\n", stderr);
    return 2;
  }
  long count;
  if (redis_increment(atoi(argv[1]), argv[2], &count) != 0) {
    fprintf(stderr, "cannot increment %s on port %s\n", argv[2], argv[1]);
    return 1;
  }
  printf("%s is now %ld\n", argv[2], count);
  return 0;
}
