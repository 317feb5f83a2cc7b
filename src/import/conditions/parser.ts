/** Parses the operators that all vendors' conditions share. A grammar supplies their meaning. */
import type { Operator } from './printer.ts';

const NESTING_MAX = 500;

/** Operators are tokens of type `string`. Those listed first here bind most tightly. */
export interface Grammar<Token, Value> {
  /** Reads an operand that does not start with `!` or a parenthesis. */
  readonly operand: (parser: Parser<Token, Value>) => Value;
  readonly not: (value: Value) => Value;
  /** Reads the rest of a comparison, if one follows `left`. */
  readonly comparison?: (left: Value, parser: Parser<Token, Value>) => Value;
  readonly join: (operator: Operator, values: readonly Value[]) => Value;
  /** Evaluates `test ? first : second`, if the language has it. */
  readonly choose?: (test: Value, first: Value, second: Value) => Value;
  /** Throws the syntax error. The token is undefined at the end of the text. */
  readonly unexpected: (token: Token | undefined) => never;
}

export class Parser<Token, Value> {
  readonly #tokens: readonly Token[];
  readonly #grammar: Grammar<Token, Value>;
  #at = 0;
  #depth = 0;

  constructor(tokens: readonly Token[], grammar: Grammar<Token, Value>) {
    this.#tokens = tokens;
    this.#grammar = grammar;
  }

  parse(): Value {
    return this.#until(undefined);
  }

  peek(ahead = 0): Token | undefined {
    return this.#tokens[this.#at + ahead];
  }

  next(): Token | undefined {
    return this.#tokens[this.#at++];
  }

  /** Consumes and returns the next token if it is one of `wanted`. */
  take(...wanted: readonly string[]): string | undefined {
    const found = wanted.find((each) => each === this.peek());
    if (found !== undefined) this.#at++;
    return found;
  }

  unary(): Value {
    const { operand, not, unexpected } = this.#grammar;
    const prefix = this.take('!', '(');
    if (prefix === undefined) return operand(this);
    if (++this.#depth > NESTING_MAX) unexpected(this.peek(-1));
    const value = prefix === '!' ? not(this.unary()) : this.#until(')');
    this.#depth--;
    return value;
  }

  comparison(): Value {
    const left = this.unary();
    return this.#grammar.comparison?.(left, this) ?? left;
  }

  #chain(operator: Operator, operand: () => Value): Value {
    const values = [operand()];
    while (this.take(operator)) values.push(operand());
    return values.length === 1 ? values[0]! : this.#grammar.join(operator, values);
  }

  #expression(): Value {
    const { choose } = this.#grammar;
    const value = this.#chain('||', () => this.#chain('&&', () => this.comparison()));
    return choose && this.take('?') ? choose(value, this.#until(':'), this.#expression()) : value;
  }

  /** Reads an expression and the token that must follow it. */
  #until(closer: string | undefined): Value {
    const value = this.#expression();
    const token = this.next();
    return token === closer ? value : this.#grammar.unexpected(token);
  }
}
