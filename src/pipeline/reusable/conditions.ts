/**
 * Rewrites the `if` conditions of the modules in a reusable pipeline. Status functions such as
 * `success()` normally consider all upstream modules. Inside a reusable pipeline they consider only
 * that pipeline's modules, as in GitHub Actions. If the including module is skipped, or is
 * cancelled before it starts, none of the reusable pipeline's modules run.
 */
import { literal, withCalls } from '../expressions/renaming.ts';

export interface ReusableCondition {
  /** The `if` of the module that includes the reusable pipeline, or null if it has none. */
  readonly outer: string | null;
  /**
   * Whether the whole reusable pipeline may be skipped because a dependency of the including
   * module, or another `foreach` copy, fails.
   */
  readonly mayBeLeftOut: boolean;
  /** The condition of the module inside the reusable pipeline. */
  readonly inner: string | null;
  readonly innerNeeds: readonly string[];
  /** All modules of the reusable pipeline that are upstream of this one. */
  readonly innerBefore: readonly string[];
  /** The modules in `innerBefore` that have no dependencies inside the reusable pipeline. */
  readonly innerFirst: readonly string[];
}

/**
 * Returns the module's condition in the expanded pipeline. The module must depend on every module
 * that the condition names.
 */
export function expandedCondition(condition: ReusableCondition): string | null {
  return condition.innerNeeds.length === 0 ? ofFirst(condition) : ofLater(condition);
}

/**
 * Returns the condition of a module that has no dependencies inside the reusable pipeline. Such a
 * module inherits the dependencies of the including module.
 */
function ofFirst({ outer, inner }: ReusableCondition): string | null {
  if (inner === null) return outer;
  const own = withStanding(inner, [], []);
  if (outer !== null) return `(${outer}) && (${own})`;
  return asksForStanding(inner) ? `success() && (${own})` : inner;
}

function ofLater(condition: ReusableCondition): string | null {
  const { outer, mayBeLeftOut, inner, innerNeeds, innerBefore, innerFirst } = condition;
  const isAsked = inner !== null && asksForStanding(inner);
  const isOrdinary = outer === null || calledIn(outer).every((name) => name === 'success');
  // The including module's condition need not be repeated here. If it skips the reusable pipeline,
  // this module's dependencies are skipped, and so is this module.
  if (isOrdinary && !isAsked) return inner;
  if (!isAsked)
    return [
      'always()',
      '!cancelled()',
      succeeded(innerNeeds),
      ...(inner === null ? [] : [`(${inner})`]),
    ].join(' && ');
  // After a cancel, a module is `cancelled` whether or not it had started.
  const mayBeSkipped = outer !== null || mayBeLeftOut;
  const isCalled = innerFirst
    .map((first) => {
      const started = `!needs[${literal(first)}].neverStarted`;
      return mayBeSkipped ? `${resultOf(first)} != 'skipped' && ${started}` : started;
    })
    .join(' || ');
  const own = isOrdinary ? inner : withStanding(inner, innerNeeds, innerBefore);
  return `always() && (${isCalled}) && (${own})`;
}

/**
 * Returns the status functions that the text calls. They are the only functions without arguments.
 */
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

/**
 * Rewrites `success()` and `failure()` into explicit result checks, so that they consider only the
 * given modules: `needs` for success and `before` for failure.
 */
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
