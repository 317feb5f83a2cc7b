/** Compares large integers, which are strings of digits, by their exact values. */
import { data, type Expr } from '@actions/expressions';
import { ContextAccess, IndexAccess, Literal } from '@actions/expressions/ast';
import { isLargeInteger } from '../../core/lib/spelled-numbers.ts';
import { LargeInteger, type Value } from './values.ts';

/** Matches integers as Python prints them. Its limit on digits also bounds the time to parse one. */
const INTEGER = /^(?:0|-?[1-9]\d{0,4299})$/;

/** The digits of the numbers that may have been rounded, or null if they are unknown. */
const writtenDigits = new WeakMap<Value, string | null>();

/** Records how a large number that `expression` has produced was written. */
export function recordDigits(expression: Expr, value: Value): void {
  if (!(value instanceof data.NumberData) || !isLarge(value)) return;
  if (expression instanceof Literal && isLargeInteger(expression.token.lexeme))
    writtenDigits.set(value, expression.token.lexeme);
  // A parameter of type `number` was rounded when the run was submitted.
  const owner = expression instanceof IndexAccess ? expression.expr : undefined;
  if (owner instanceof ContextAccess && owner.name.lexeme === 'params')
    writtenDigits.set(value, null);
}

/** Converts a value to text without rounding a literal. */
export function exactText(value: Value): string {
  return writtenDigits.get(value) ?? value.coerceString();
}

/** Returns undefined if the ordinary comparison applies. */
export function compareExactly(operator: string, left: Value, right: Value): boolean | undefined {
  const isMarked = left instanceof LargeInteger || right instanceof LargeInteger;
  if (!isMarked && !(isLarge(left) && isLarge(right))) return undefined;
  const [a, b] = [integerOf(left), integerOf(right)];
  if (a === undefined || b === undefined) return undefined;
  return { '==': a === b, '!=': a !== b, '<': a < b, '<=': a <= b, '>': a > b, '>=': a >= b }[
    operator
  ];
}

function isLarge(value: Value): boolean {
  return Math.abs(value.number()) > Number.MAX_SAFE_INTEGER;
}

function integerOf(value: Value): bigint | undefined {
  const written = writtenDigits.get(value);
  if (written === null) return undefined;
  const text = written ?? (value instanceof data.StringData ? value.value : String(value.number()));
  return INTEGER.test(text) ? BigInt(text) : undefined;
}
