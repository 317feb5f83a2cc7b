/** Builds and simplifies the conditions of imported jobs, so that each `if` stays readable. */
import { chargePipeline } from '../../pipeline/work-limit.ts';

/** A boolean is a result that is known at import time. */
export type Condition = boolean | Test | Negation | Junction;

export interface Test {
  readonly kind: 'test';
  /** An expression that needs no parentheses after `!`. */
  readonly text: string;
  /** The text of the opposite test, if it is not `!TEXT`. */
  readonly opposite?: string;
  /** The expression whose value is tested. */
  readonly subject?: string;
  /** The only value of the subject for which the test holds. */
  readonly value?: string;
  /** Evaluates the test for a value of the subject. */
  readonly holdsFor?: (value: string) => boolean;
}

interface Negation {
  readonly kind: 'not';
  readonly of: Test;
}

interface Junction {
  readonly kind: '&&' | '||';
  readonly parts: readonly Condition[];
}

const STEPS_PER_PART = 5;
/** `isPossible` tries at most this many cases, and then assumes that the condition can hold. */
const CASES_MAX = 256;

export function test(text: string, more: Partial<Test> = {}): Test {
  return { kind: 'test', text, ...more };
}

export function not(condition: Condition): Condition {
  if (typeof condition === 'boolean') return !condition;
  if (condition.kind === 'test') return { kind: 'not', of: condition };
  if (condition.kind === 'not') return condition.of;
  chargePipeline(STEPS_PER_PART * condition.parts.length, 'simplifying its rules');
  return { kind: condition.kind === '&&' ? '||' : '&&', parts: condition.parts.map(not) };
}

export function all(...parts: readonly Condition[]): Condition {
  return join('&&', parts);
}

export function any(...parts: readonly Condition[]): Condition {
  return join('||', parts);
}

/** Joins conditions. Each is simplified with what the tests before it have established. */
function join(kind: Junction['kind'], given: readonly Condition[]): Condition {
  const neutral = kind === '&&';
  const partsOf = (part: Condition): readonly Condition[] =>
    typeof part !== 'boolean' && part.kind === kind ? part.parts : [part];
  const parts = new Map<string, Condition>();
  const facts = new Map<Test, boolean>();
  for (const written of given.flatMap(partsOf))
    for (const part of partsOf(assuming(written, facts))) {
      if (part === !neutral) return part;
      if (typeof part === 'boolean') continue;
      if (part.kind === 'test') facts.set(part, neutral);
      if (part.kind === 'not') facts.set(part.of, !neutral);
      parts.set(conditionText(part), part);
    }
  return parts.size > 1
    ? { kind, parts: [...parts.values()] }
    : ([...parts.values()][0] ?? neutral);
}

function assuming(condition: Condition, facts: ReadonlyMap<Test, boolean>): Condition {
  chargePipeline(STEPS_PER_PART + facts.size, 'simplifying its rules');
  if (typeof condition === 'boolean' || facts.size === 0) return condition;
  if (condition.kind === 'not') return not(assuming(condition.of, facts));
  if (condition.kind !== 'test') {
    const parts = condition.parts.map((part) => assuming(part, facts));
    const isSame = parts.every((part, at) => part === condition.parts[at]);
    return isSame ? condition : join(condition.kind, parts);
  }
  for (const [fact, holds] of facts) {
    if (fact.text === condition.text) return holds;
    if (fact.subject !== condition.subject || condition.holdsFor === undefined) continue;
    if (holds && fact.value !== undefined) return condition.holdsFor(fact.value);
    if (!holds && fact.text === fact.subject) return condition.holdsFor('');
  }
  return condition;
}

/** Whether some values may satisfy the condition. False is certain, and true is not. */
export function isPossible(condition: Condition): boolean {
  let cases = 0;
  const search = (rest: Condition, facts: ReadonlyMap<Test, boolean>): boolean => {
    if (typeof rest === 'boolean') return rest;
    if (++cases > CASES_MAX) return true;
    const next = firstTest(rest);
    return [true, false].some((holds) => {
      const fact = new Map([[next, holds]]);
      const isContradicted = [...facts].some(([known, was]) => assuming(known, fact) === !was);
      const more = new Map([...facts, ...fact]);
      return !isContradicted && search(assuming(rest, more), more);
    });
  };
  return search(condition, new Map());
}

function firstTest(condition: Exclude<Condition, boolean>): Test {
  if (condition.kind === 'test') return condition;
  if (condition.kind === 'not') return condition.of;
  return firstTest(condition.parts[0] as Exclude<Condition, boolean>);
}

/** Returns the condition in a form that is the same wherever `premise` holds. */
export function within(premise: Condition, condition: Condition): Condition {
  if (!isPossible(all(premise, condition))) return false;
  return isPossible(all(premise, not(condition))) ? condition : true;
}

/** Returns the result of the first case that applies, or false if none does. */
export function firstOf(cases: readonly (readonly [Condition, Condition])[]): Condition {
  return cases.reduceRight<Condition>((rest, [applies, result]) => {
    if (result === true) return any(applies, rest);
    if (conditionText(result) === conditionText(rest)) return rest;
    return any(all(applies, result), all(not(applies), rest));
  }, false);
}

export function conditionText(condition: Condition, outer?: Junction['kind']): string {
  if (typeof condition === 'boolean') return String(condition);
  if (condition.kind === 'test') return condition.text;
  if (condition.kind === 'not') return condition.of.opposite ?? `!${condition.of.text}`;
  const { kind, parts } = condition;
  const text = parts.map((part) => conditionText(part, kind)).join(` ${kind} `);
  chargePipeline(text.length >> 3, 'simplifying its rules');
  return outer === undefined ? text : `(${text})`;
}
