#ifndef FAIL_H
#define FAIL_H

/* Prints an error and exits with code 1. */
void fail(const char *what, const char *where);

#endif
