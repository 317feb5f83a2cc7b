/**
 * Recognises a command that has met a full disk although the executor's samples missed it. A
 * download or another output that does not fit is deleted at once, which frees the disk again.
 */
import type { Outcome } from '../../core/cell/spec/types.ts';
import { reportsNoSpace } from '../../ports/disk.ts';

/**
 * Returns the outcome that requeues such a command, or the given one. A success with artifacts
 * counts too, because ffmpeg exits with 0 if the disk fills while it writes the end of a file.
 * @param wasDiskFull Whether there is reason to believe that, apart from the command's output.
 */
export function blamingFullDisk(outcome: Outcome, wasDiskFull: boolean): Outcome {
  const { error, exitCode, tail, log, startedAt, durationMs } = outcome;
  const isAffected = outcome.ok ? outcome.files !== undefined : error?.code === 'MODULE_EXIT';
  if (!wasDiskFull || !isAffected || !reportsNoSpace(tail)) return outcome;
  const message = `the node's disk was full (ENOSPC): ${error?.message ?? 'the outputs may be incomplete'}`;
  return {
    ok: false,
    values: {},
    error: { code: 'NODE_EXHAUSTED', message },
    exitCode,
    tail,
    startedAt,
    durationMs,
    ...(log && { log }),
  };
}
