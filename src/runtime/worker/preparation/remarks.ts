/** Adds the remarks of preparation steps to an outcome. */
import type { Outcome } from '../../../core/cell/spec/types.ts';

/** Warnings come first, because the end of a long note is cut off. */
export function withRemarks(
  outcome: Outcome,
  remarks: readonly string[],
  warnings: readonly string[] = [],
): Outcome {
  const remark = [warnings, outcome.remark ?? [], remarks].flat().join('; ');
  return remark === '' ? outcome : { ...outcome, remark };
}
