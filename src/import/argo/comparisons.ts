/** Builds the comparisons in the conditions of modules. */
import { literal } from '../../pipeline/expressions/renaming.ts';
import { opaque, type Condition, type Opaque } from '../conditions/condition.ts';
import { needOf } from '../expression-text.ts';

export function comparison(left: string, operator: string, right: string): Opaque {
  const text = `${left} ${operator} ${right}`;
  return opaque(text, operator === '==' ? `${left} != ${right}` : `!(${text})`);
}

/** `outcome` differs from `result` for a failure that `continue-on-error` allows. */
export function endedAs(module: string, key: 'result' | 'outcome', value: string): Condition {
  const found = comparison(`${needOf(module)}.${key}`, '==', literal(value));
  return key === 'result' && value === 'success' ? { ...found, succeeded: module } : found;
}

/** Returns the module whose success is all that a condition tests. */
export function succeededIn(condition: Condition): string | undefined {
  return typeof condition === 'object' && 'succeeded' in condition
    ? condition.succeeded
    : undefined;
}
