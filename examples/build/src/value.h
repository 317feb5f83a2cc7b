/* The language's values: numbers, symbols, pairs and functions. They are never freed, because programs are short. */
#ifndef VALUE_H
#define VALUE_H

typedef enum { NIL, NUMBER, SYMBOL, PAIR, BUILTIN, LAMBDA } Kind;

typedef struct Value Value;
typedef Value *(*Builtin)(Value *args);

struct Value {
  Kind kind;
  long number;        /* NUMBER */
  const char *name;   /* SYMBOL, BUILTIN */
  Value *head, *tail; /* PAIR; for a LAMBDA, its parameters and body */
  Value *scope;       /* LAMBDA: the scope that it was defined in */
  Builtin builtin;    /* BUILTIN */
};

extern Value nil;

Value *number(long value);
Value *pair(Value *head, Value *tail);
Value *lambda(Value *parameters, Value *body, Value *scope);
Value *builtin(const char *name, Builtin function);
int is_true(const Value *value);
int same(const Value *a, const Value *b);
Value *allocate(Kind kind);

#endif
