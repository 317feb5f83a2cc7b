#ifndef SCOPE_H
#define SCOPE_H
#include "value.h"

/* A scope is nil, or a pair of a list of (symbol . value) bindings and the enclosing scope. */
Value *scope_in(Value *outer);
void define(Value *scope, Value *symbol, Value *value);
Value *look_up(Value *scope, const Value *symbol);

#endif
