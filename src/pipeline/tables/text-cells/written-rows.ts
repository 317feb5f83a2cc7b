/** Checks a row of a table that a module wrote, which the compiler could not see. */
import { textsIn } from '../../../core/cell/cache/references.ts';
import { SkeinError } from '../../../errors.ts';
import type { Execution } from '../../../ports/executor.ts';
import { scriptOf } from '../../../records/actions.ts';
import { isRecord } from '../../../records/json.ts';
import { hasExpression, parseTemplate, WHOLE_ITEM } from '../../expressions/syntax.ts';
import { quote } from '../../text/problems.ts';
import { isAbsoluteFileName } from '../absolute-paths.ts';
import { cellUses, knownTypes } from './cell-uses.ts';
import { cellOfRow, rowCheck, type RowExpression } from './misread-cells.ts';
import type { EvaluateCondition } from '../../../ports/conditions.ts';

/** Checking one row costs this many steps of the `Slice` work budget. */
const STEPS_PER_ROW = 20;

/** Makes a condition fail if it would misread any row of a table that a module wrote. */
export function withRowChecks(evaluate: EvaluateCondition): EvaluateCondition {
  return function* (text, context, items, slice) {
    const { writtenColumns, params } = context;
    if (writtenColumns === undefined) return yield* evaluate(text, context, items, slice);
    const check = rowCheck([{ text, isCondition: true }], knownTypes(writtenColumns, params));
    const rows = items();
    for (const row of rows) {
      const misread = row.type === 'value' ? check(row.value) : undefined;
      if (misread !== undefined) throw new Error(misread);
      if (slice.spent(STEPS_PER_ROW)) yield undefined;
    }
    return yield* evaluate(text, context, () => rows, slice);
  };
}

/** @throws SkeinError MODULE_INPUT if the row would be misread, or cached without its file. */
export function checkWrittenRow({ spec, params, item, writtenColumns }: Execution): void {
  if (writtenColumns === undefined || item === undefined) return;
  const known = knownTypes(writtenColumns, params);
  const expressions = expressionsOf(spec);
  const row = item.value;
  const misread = rowCheck(expressions, known)(row);
  if (misread !== undefined) throw new SkeinError('MODULE_INPUT', misread);
  if (spec.cache !== true || !isRecord(row)) return;
  const named = expressions
    .flatMap(({ text, isCondition }) => cellUses(text, isCondition, known))
    .map(({ column }) => column);
  const readsAll = scriptOf(spec.action) === undefined || named.includes(WHOLE_ITEM);
  const column = (readsAll ? Object.keys(row) : named).find((name) => {
    const cell = cellOfRow(row, name);
    const isUndeclared = known.typeOfColumn(name) === undefined;
    return isUndeclared && typeof cell === 'string' && isAbsoluteFileName(cell);
  });
  if (column !== undefined)
    throw new SkeinError(
      'MODULE_INPUT',
      `column ${quote(column)} has an absolute path, so the row would stay cached when that file changes; list its directory in \`inputs\`, and declare the column as \`string\``,
    );
}

/** The leader checks the module's own `if`. */
function expressionsOf({ action, env, files, container }: Execution['spec']): RowExpression[] {
  const steps = action.type === 'steps' ? action.steps : [];
  const templates = textsIn([
    env,
    files,
    container,
    action.type === 'worker' && JSON.parse(action.with),
    steps.map((step) => [step.env, step.expressions, step.continueOnError]),
  ]);
  return [
    ...templates.flatMap((template) => expressionsIn(template, false)),
    ...steps.flatMap(({ condition }) => expressionsIn(condition, true)),
  ];
}

function expressionsIn(template: string, isCondition: boolean): RowExpression[] {
  if (!hasExpression(template)) return [];
  return parseTemplate(template).flatMap(({ kind, text }) =>
    kind === 'expression' ? { text, isCondition } : [],
  );
}
