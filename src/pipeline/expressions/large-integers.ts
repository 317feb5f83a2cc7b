/** Compares a large integer, which is a string of digits, with a number without rounding either. */
import { data, type Expr } from '@actions/expressions';
import { Grouping, Literal, type Binary } from '@actions/expressions/ast';
import { isLargeInteger } from '../../core/lib/spelled-numbers.ts';
import type { Value } from './values.ts';

/** Returns undefined if rounding cannot affect the comparison. */
export function compareExactly(binary: Binary, left: Value, right: Value): boolean | undefined {
  if (left.kind === right.kind) return undefined;
  const [a, b] = [integerOf(binary.left, left), integerOf(binary.right, right)];
  if (a === undefined || b === undefined) return undefined;
  const results = {
    '==': a === b,
    '!=': a !== b,
    '<': a < b,
    '<=': a <= b,
    '>': a > b,
    '>=': a >= b,
  };
  return results[binary.operator.lexeme as keyof typeof results];
}

function integerOf(operand: Expr, value: Value): bigint | undefined {
  if (operand instanceof Grouping) return integerOf(operand.group, value);
  const number = value.number();
  if (!Number.isInteger(number) || Number.isSafeInteger(number)) return undefined;
  const written = operand instanceof Literal ? operand.token.lexeme : '';
  const text = value instanceof data.StringData ? value.value : written;
  return BigInt(isLargeInteger(text) ? text : number);
}
