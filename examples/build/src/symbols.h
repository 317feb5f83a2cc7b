#ifndef SYMBOLS_H
#define SYMBOLS_H
#include "value.h"

/* Returns the same value for equal names, so that symbols can be compared by address. */
Value *symbol(const char *name);

#endif
