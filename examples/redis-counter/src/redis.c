#include "redis.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

int redis_increment(int port, const char *key, long *count) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);

  int fd = socket(AF_INET, SOCK_STREAM, 0);
  if (fd < 0) return -1;
  FILE *replies = fdopen(fd, "r");
  if (replies == NULL) {
    close(fd);
    return -1;
  }
  int ok = connect(fd, (struct sockaddr *)&address, sizeof address) == 0 &&
           dprintf(fd, "*2\r\n$4\r\nINCR\r\n$%zu\r\n%s\r\n", strlen(key), key) > 0 &&
           fscanf(replies, ":%ld", count) == 1;
  fclose(replies);
  return ok ? 0 : -1;
}
