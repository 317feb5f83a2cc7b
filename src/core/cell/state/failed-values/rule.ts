/** Decides whether a module gets the output values that a dependency had set before it failed. */
import { filesOf } from '../../spec/files/files.ts';
import type { ModuleSpec, RunSpec } from '../../spec/types.ts';
import { SUCCESS } from '../conditions.ts';
import { takesFailedFiles } from '../failed-files/rule.ts';
import { supports } from '../../spec/level.ts';

/**
 * Returns the spec of a new run. The rule is recorded in the run, because a stored run without it
 * must keep its lists. The reducer sets it, because the specs in stored triggers lack it.
 */
export function withAlignedValues(level: number, spec: RunSpec): RunSpec {
  const mayFail = spec.modules.some(
    ({ continueOnError, excusedItems }) => continueOnError === true || excusedItems !== undefined,
  );
  if (!mayFail) return spec;
  const isOmitting = supports(level, 'omittedFailedItems');
  return { ...spec, alignsValues: true, ...(isOmitting && { omitsFailedItems: true }) };
}

/** Whether a module's condition can let it run after a failure, a skip or a cancel. */
export function isCleanup({ condition }: ModuleSpec): boolean {
  return condition !== undefined && (condition.under & ~SUCCESS) !== 0;
}

/**
 * Whether `reader` gets only the values of successes from the dependency at position `need`.
 * @param isList False if it reads one item, as a stage reads its own row.
 */
export function omitsFailedValues(
  run: RunSpec,
  reader: ModuleSpec,
  need: number,
  isList = true,
): boolean {
  if (reader.failedValues !== undefined) return reader.failedValues === 'omit';
  if (run.alignsValues !== true || isCleanup(reader) || takesFailedFiles(reader)) return false;
  if (isList && run.omitsFailedItems === true && run.modules[need]!.foreach !== undefined)
    return true;
  const list = reader.foreach?.source;
  if (list?.type === 'files' && list.module === need) return true;
  // A list that a single module has set has no failed items to leave out.
  if (list?.type === 'value' && list.module === need)
    return run.modules[need]!.foreach !== undefined;
  return filesOf(reader).inputs.some((input) => 'module' in input && input.module === need);
}
