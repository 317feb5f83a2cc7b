/**
 * Asks a node to replay the ends of runs. The ID of a run encodes its number, which is its position
 * among the runs of its cell.
 */
import { AWAITED_RUNS_HEADER, ENDS_FROM_HEADER } from '../../api/run-ends.ts';
import { parseRunId, runNumberOfId } from '../../core/cell/spec/run-id.ts';
import type { CellId } from '../../core/lib/ids.ts';

/** This names no run, so the node replays nothing, and only reports where the stream begins. */
const NO_REPLAY = 'next';

export interface StreamedRun {
  readonly id: string;
  /**
   * The value of `performance.now()` before the submission, or -Infinity if that has returned an
   * earlier run. It is undefined if the ID is not from a node.
   */
  readonly submittedAt?: number | undefined;
}

/** @param awaited The runs in the order in which they were awaited. The cell of the last one counts. */
export function replayHeaders(awaited: readonly StreamedRun[]): Record<string, string> {
  const ids = awaited.filter(({ submittedAt }) => submittedAt !== undefined).map(({ id }) => id);
  const first = ids.reduce(
    (earliest, id) => (isAtOrAfter(earliest, id) ? id : earliest),
    ids.at(-1) ?? NO_REPLAY,
  );
  return { [ENDS_FROM_HEADER]: first, [AWAITED_RUNS_HEADER]: String(ids.length) };
}

/** Whether both runs are of one cell, and that has not accepted the run `id` before `first`. */
export function isAtOrAfter(id: string, first: string): boolean {
  const cell = parseRunId(first).cell as CellId;
  return (runNumberOfId(cell, id) ?? -Infinity) >= (runNumberOfId(cell, first) ?? Infinity);
}
