/** Builds the conditions of modules. Parts that are known at import time are folded away. */
import { literal } from '../../pipeline/expressions/renaming.ts';
import { chargePipeline } from '../../pipeline/work-limit.ts';
import { STEPS_PER_CHARACTER } from '../limits.ts';

export type Condition = boolean | Formula;

interface Formula {
  readonly text: string;
  readonly operator?: '&&' | '||';
  readonly operands?: readonly Formula[];
  /** The text of the negation, if it is simpler than `!(…)`. */
  readonly opposite?: string;
  /** Set if the formula says only that this module's result is `success`. */
  readonly succeeded?: string;
}

/** Returns a condition for a function call. */
export function call(text: string): Condition {
  return { text, opposite: `!${text}` };
}

export function comparison(left: string, operator: string, right: string): Condition {
  const text = `${left} ${operator} ${right}`;
  return operator === '==' ? { text, opposite: `${left} != ${right}` } : { text };
}

export function property(owner: string, name: string): string {
  return /^[A-Za-z_][\w-]*$/.test(name) ? `${owner}.${name}` : `${owner}[${literal(name)}]`;
}

/** `outcome` differs from `result` for a failure that `continue-on-error` allows. */
export function endedAs(module: string, key: 'result' | 'outcome', value: string): Condition {
  const found = comparison(`${property('needs', module)}.${key}`, '==', literal(value)) as Formula;
  return key === 'result' && value === 'success' ? { ...found, succeeded: module } : found;
}

export function not(condition: Condition): Condition {
  if (typeof condition === 'boolean') return !condition;
  const { text, opposite, operator } = condition;
  return { text: opposite ?? `!(${text})`, opposite: operator === undefined ? text : `(${text})` };
}

export function and(...conditions: readonly Condition[]): Condition {
  return joined('&&', conditions);
}

export function or(...conditions: readonly Condition[]): Condition {
  return joined('||', conditions);
}

function joined(operator: '&&' | '||', conditions: readonly Condition[]): Condition {
  const decisive = operator === '||';
  if (conditions.includes(decisive)) return decisive;
  const all = conditions.flatMap((each) => operandsOf(each, operator));
  // Conditions contain those of earlier tasks, so they can grow exponentially.
  for (const { text } of all)
    chargePipeline(STEPS_PER_CHARACTER * text.length, 'combining its conditions');
  const operands = [...new Map(all.map((each) => [each.text, each])).values()];
  if (operands.length < 2) return operands[0] ?? !decisive;
  const texts = operands.map((each) =>
    each.operator === undefined ? each.text : `(${each.text})`,
  );
  return { text: texts.join(` ${operator} `), operator, operands };
}

/** Splits a condition at an operator. A constant has no operands. */
export function operandsOf(condition: Condition, operator: '&&' | '||'): readonly Formula[] {
  if (typeof condition === 'boolean') return [];
  return condition.operator === operator ? condition.operands! : [condition];
}

export function conditionText(condition: Condition): string {
  return typeof condition === 'boolean' ? String(condition) : condition.text;
}
