#ifndef BUILTINS_H
#define BUILTINS_H
#include "value.h"

void define_arithmetic(Value *scope);
void define_lists(Value *scope);

/* Returns the argument at a position and checks its kind. NIL accepts any kind. */
Value *argument(Value *args, int position, Kind kind, const char *who);

#endif
