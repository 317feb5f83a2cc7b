/**
 * Conditions in a part of a pipeline. `success()` and its kind look at all that came before a module; in a part they mean
 * what is in it, as in a workflow that another one calls at GitHub, and nothing of it is executed when the part is not.
 */
import { literal, withCalls } from '../expressions/renaming.ts';

export interface PartCondition {
  /** Of the module that stands for the part; null: when all that it needs has succeeded. */
  readonly outer: string | null;
  /** Something else than that condition may keep it from being executed: what it needs, or another copy that fails. */
  readonly mayBeLeftOut: boolean;
  /** Of the module in the part. */
  readonly inner: string | null;
  readonly innerNeeds: readonly string[];
  /** All modules of the part that come before it. */
  readonly innerBefore: readonly string[];
  /** Those of them that need nothing in it. */
  readonly innerFirst: readonly string[];
}

/** @returns the condition that the module has in the whole, where it needs what is named in it, too. */
export function conditionInPart(condition: PartCondition): string | null {
  return condition.innerNeeds.length === 0 ? ofFirst(condition) : ofLater(condition);
}

/** Needs what its part needs. */
function ofFirst({ outer, inner }: PartCondition): string | null {
  if (inner === null) return outer;
  const own = withStanding(inner, [], []);
  if (outer !== null) return `(${outer}) && (${own})`;
  return asksForStanding(inner) ? `success() && (${own})` : inner;
}

function ofLater(condition: PartCondition): string | null {
  const { outer, mayBeLeftOut, inner, innerNeeds, innerBefore, innerFirst } = condition;
  const isAsked = inner !== null && asksForStanding(inner);
  const isOrdinary = outer === null || calledIn(outer).every((name) => name === 'success');
  // What comes before it in the part is skipped with the part, and takes it along.
  if (isOrdinary && (!isAsked || (outer === null && !mayBeLeftOut))) return inner;
  if (!isAsked)
    return [
      'always()',
      '!cancelled()',
      succeeded(innerNeeds),
      ...(inner === null ? [] : [`(${inner})`]),
    ].join(' && ');
  const isCalled = innerFirst.map((first) => `${resultOf(first)} != 'skipped'`).join(' || ');
  const own = isOrdinary ? inner : withStanding(inner, innerNeeds, innerBefore);
  return `always() && (${isCalled}) && (${own})`;
}

/** None but the four functions can be called without an argument. */
function calledIn(text: string): string[] {
  const names: string[] = [];
  withCalls(text, (name) => {
    names.push(name);
    return name;
  });
  return names;
}

function asksForStanding(text: string): boolean {
  return calledIn(text).length > 0;
}

/** The functions, over these modules alone. */
function withStanding(text: string, needs: readonly string[], before: readonly string[]): string {
  return withCalls(text, (name) => {
    if (name === 'success')
      return needs.length === 0 ? 'true' : `(!cancelled() && ${succeeded(needs)})`;
    if (name === 'failure')
      return before.length === 0
        ? 'false'
        : `(${before.map((each) => `${resultOf(each)} == 'failure'`).join(' || ')})`;
    return name === 'always' ? 'true' : `${name}()`;
  });
}

function succeeded(needs: readonly string[]): string {
  return needs.map((need) => `${resultOf(need)} == 'success'`).join(' && ');
}

function resultOf(module: string): string {
  return `needs[${literal(module)}].result`;
}
