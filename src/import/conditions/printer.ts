/** Writes the operators of pipeline expressions, with the parentheses that their operands need. */

export type Operator = '&&' | '||';

/** A higher number binds more tightly. */
export const PRECEDENCE = {
  unknown: 0,
  '||': 1,
  '&&': 2,
  comparison: 3,
  negation: 4,
  primary: 5,
} as const;

export interface Printed {
  /** The pipeline expression. */
  readonly text: string;
  /** The precedence of its outermost operator. */
  readonly precedence: number;
}

export function primary(text: string): Printed {
  return { text, precedence: PRECEDENCE.primary };
}

/** Returns the text, in parentheses if its precedence is below `least`. */
export function operand({ text, precedence }: Printed, least: number): string {
  return precedence < least ? `(${text})` : text;
}

export function printNegation(of: Printed): Printed {
  return { text: `!${operand(of, PRECEDENCE.negation)}`, precedence: PRECEDENCE.negation };
}

export function printComparison(left: Printed, operator: string, right: Printed): Printed {
  const sides = [left, right].map((side) => operand(side, PRECEDENCE.negation));
  return { text: sides.join(` ${operator} `), precedence: PRECEDENCE.comparison };
}

/** @param least The lowest precedence of a part that is written without parentheses. */
export function printJunction(
  operator: Operator,
  parts: readonly Printed[],
  least: number = PRECEDENCE[operator],
): Printed {
  const text = parts.map((part) => operand(part, least)).join(` ${operator} `);
  return { text, precedence: PRECEDENCE[operator] };
}
