#ifndef READER_H
#define READER_H
#include "value.h"

/* Reads one value and advances `text` past it. Returns 0 at the end of the input. */
Value *read_value(const char **text);

#endif
