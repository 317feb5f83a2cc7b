/**
 * Evaluates a module's `if`, at submission if possible and otherwise after its dependencies have
 * finished.
 */
import { type Expr } from '@actions/expressions';
import { CANCELLED, FAILURE, SKIPPED, SUCCESS } from '../../core/cell/state/conditions.ts';
import { ALL_STATUSES_MASK } from '../../core/cell/spec/limits.ts';
import type { Condition, Json } from '../../core/cell/spec/types.ts';
import { grouped } from '../../core/text/count.ts';
import type { EvaluateCondition } from '../../ports/conditions.ts';
import { functionsOf, parseCondition, referencesOf, statusFunctions } from './syntax.ts';
import { ConditionEvaluation, parsingSteps, type ExpressionContext } from './expressions.ts';
import { CONDITION_STEPS_MAX } from '../limits.ts';

/**
 * The evaluation steps charged for each `foreach` item, in addition to those of the condition
 * itself.
 */
const STEPS_PER_ITEM = 20;

/**
 * Returns the upstream statuses for which the condition must be evaluated. A condition without a
 * status function such as `failure()` implies `success()`, so only SUCCESS applies.
 */
function standingsOf(expression: Expr): readonly number[] {
  return functionsOf(expression).some((name) => statusFunctions.includes(name))
    ? [SUCCESS, FAILURE, SKIPPED, CANCELLED]
    : [SUCCESS];
}

/**
 * Compiles an `if` expression. If it reads nothing but known parameters, it is evaluated
 * immediately.
 * @param params The parameter values, or undefined if they are not known yet.
 * @throws Error if the condition cannot be evaluated.
 */
export function compileCondition(
  text: string,
  params: Readonly<Record<string, Json>> | undefined,
): Condition {
  const expression = parseCondition(text);
  const standings = standingsOf(expression);
  const open = referencesOf(expression, text).some(
    ({ context }) => params === undefined || context !== 'params',
  );
  const under = open
    ? sum(standings)
    : new ConditionEvaluation(expression, { params: params ?? {} }).under(standings);
  return { text, under, open };
}

export const evaluateCondition: EvaluateCondition = function* (text, context, items, slice) {
  if (slice.spent(parsingSteps(text))) yield undefined;
  const expression = parseCondition(text);
  const standings = standingsOf(expression);
  const evaluation = new ConditionEvaluation(expression, context);
  const under = (item?: ExpressionContext['item']): number => {
    const before = evaluation.steps;
    try {
      return evaluation.under(standings, item);
    } finally {
      // Charge the steps to the current time slice even if the evaluation threw.
      slice.spent(evaluation.steps - before + STEPS_PER_ITEM);
    }
  };
  const read = new Set(referencesOf(expression, text).map(({ context: name }) => name));
  const needsOfRow = read.has('needs') ? context.needsOfRow : undefined;
  if (!read.has('item') && needsOfRow === undefined)
    return { under: under(), items: new Uint8Array(0) };
  const list = items();
  slice.spent(list.length);
  const ofItems = new Uint8Array(list.length);
  for (const [index, item] of list.entries()) {
    if (slice.over) yield undefined;
    if (needsOfRow !== undefined) evaluation.setNeeds(needsOfRow(index));
    try {
      ofItems[index] = under(item.type === 'file' ? undefined : { value: null, ...item, index });
    } catch (error) {
      // A blocked row lacks the outputs that the condition reads, which must not fail the others.
      if (context.isRowBlocked?.(index) !== true) throw error;
    }
    if (evaluation.steps > CONDITION_STEPS_MAX)
      throw new Error(
        `evaluating it for ${list.length} items exceeds the limit of ${grouped(CONDITION_STEPS_MAX)} steps; filter the list in a command instead`,
      );
  }
  // An empty list has no item to evaluate, so the condition counts as true for every status and
  // does not skip the module.
  return { under: list.length === 0 ? ALL_STATUSES_MASK : sum([...ofItems]), items: ofItems };
};

function sum(bits: readonly number[]): number {
  return bits.reduce((together, bit) => together | bit, 0);
}
