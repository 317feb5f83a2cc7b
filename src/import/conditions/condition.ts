/** Builds and simplifies the conditions of imported jobs, so that each `if` stays readable. */
import { chargePipeline } from '../../pipeline/work-limit.ts';
import { STEPS_PER_CHARACTER } from '../limits.ts';
import {
  PRECEDENCE,
  primary,
  printJunction,
  printNegation,
  type Operator,
  type Printed,
} from './printer.ts';

/** A boolean is a result that is known at import time. */
export type Condition = boolean | Formula;
type Formula = Test | Opaque | Negation | Junction;

interface Test {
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

/**
 * A test from which nothing is deduced, and whose junctions are negated as a whole. The Argo importer
 * derives `needs` from the tests in a condition, so they must stay even where they are redundant.
 */
export interface Opaque {
  readonly kind: 'opaque';
  readonly text: string;
  readonly opposite: string;
  /** Set if it says only that this module's result is `success`. */
  readonly succeeded?: string;
}

interface Negation {
  readonly kind: 'not';
  readonly text: string;
  readonly of: Test;
}

interface Junction extends Printed {
  readonly kind: Operator;
  readonly parts: readonly Formula[];
  readonly isOpaque: boolean;
}

const ACTIVITY = 'combining its conditions';
const STEPS_PER_PART = 5;
/** `isPossible` tries at most this many cases, and then assumes that the condition can hold. */
const CASES_MAX = 256;

export function test(text: string, more: Partial<Test> = {}): Test {
  return { kind: 'test', text, ...more };
}

export function opaque(text: string, opposite = `!${text}`): Opaque {
  return { kind: 'opaque', text, opposite };
}

export function not(condition: Condition): Condition {
  return typeof condition === 'boolean' ? !condition : negated(condition);
}

function negated(formula: Formula): Formula {
  const { kind, text } = formula;
  if (kind === 'test') return { kind: 'not', text: formula.opposite ?? `!${text}`, of: formula };
  if (kind === 'not') return formula.of;
  if (kind === 'opaque') return opaque(formula.opposite, text);
  if (formula.isOpaque) return opaque(printNegation(formula).text, `(${text})`);
  chargePipeline(STEPS_PER_PART * formula.parts.length, ACTIVITY);
  return junction(kind === '&&' ? '||' : '&&', formula.parts.map(negated));
}

export function and(...parts: readonly Condition[]): Condition {
  return join('&&', parts);
}

export function or(...parts: readonly Condition[]): Condition {
  return join('||', parts);
}

/** Joins conditions. Each is simplified with what the tests before it have established. */
export function join(kind: Operator, given: readonly Condition[]): Condition {
  const neutral = kind === '&&';
  const parts = new Map<string, Formula>();
  const facts = new Map<Test, boolean>();
  for (const written of given.flatMap((each) => partsOf(each, kind)))
    for (const part of partsOf(assuming(written, facts), kind)) {
      if (part === !neutral) return part;
      if (typeof part === 'boolean') continue;
      if (part.kind === 'test') facts.set(part, neutral);
      if (part.kind === 'not') facts.set(part.of, !neutral);
      parts.set(part.text, part);
    }
  const kept = [...parts.values()];
  return kept.length > 1 ? junction(kind, kept) : (kept[0] ?? neutral);
}

function junction(kind: Operator, parts: readonly Formula[]): Junction {
  const isOpaque = parts.some((part) => ('parts' in part ? part.isOpaque : part.kind === 'opaque'));
  const length = parts.reduce((sum, { text }) => sum + text.length, 0);
  // Opaque conditions contain those of earlier tasks, so they can grow exponentially.
  chargePipeline(isOpaque ? STEPS_PER_CHARACTER * length : length >> 3, ACTIVITY);
  const operands = parts.map((part) => ('parts' in part ? part : primary(part.text)));
  // Generated conditions are easier to read with parentheses around `&&` inside `||`.
  return { kind, ...printJunction(kind, operands, PRECEDENCE.comparison), parts, isOpaque };
}

/** Splits a condition at an operator. */
export function partsOf(condition: Condition, kind: Operator): readonly Condition[] {
  return typeof condition !== 'boolean' && condition.kind === kind ? condition.parts : [condition];
}

function assuming(condition: Condition, facts: ReadonlyMap<Test, boolean>): Condition {
  chargePipeline(STEPS_PER_PART + facts.size, ACTIVITY);
  if (typeof condition === 'boolean' || condition.kind === 'opaque' || facts.size === 0)
    return condition;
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
    const next = firstTest(rest);
    if (++cases > CASES_MAX || next.kind === 'opaque') return true;
    return [true, false].some((holds) => {
      const fact = new Map([[next, holds]]);
      const isContradicted = [...facts].some(([known, was]) => assuming(known, fact) === !was);
      const more = new Map([...facts, ...fact]);
      return !isContradicted && search(assuming(rest, more), more);
    });
  };
  return search(condition, new Map());
}

function firstTest(formula: Formula): Test | Opaque {
  if (formula.kind === 'not') return formula.of;
  return 'parts' in formula ? firstTest(formula.parts[0]!) : formula;
}

/** Returns the condition in a form that is the same wherever `premise` holds. */
export function within(premise: Condition, condition: Condition): Condition {
  if (!isPossible(and(premise, condition))) return false;
  return isPossible(and(premise, not(condition))) ? condition : true;
}

/** Returns the result of the first case that applies, or false if none does. */
export function firstOf(cases: readonly (readonly [Condition, Condition])[]): Condition {
  return cases.reduceRight<Condition>((rest, [applies, result]) => {
    if (result === true) return or(applies, rest);
    if (conditionText(result) === conditionText(rest)) return rest;
    return or(and(applies, result), and(not(applies), rest));
  }, false);
}

export function conditionText(condition: Condition): string {
  return typeof condition === 'boolean' ? String(condition) : condition.text;
}
