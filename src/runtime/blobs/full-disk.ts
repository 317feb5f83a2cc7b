/** Judges the outcome of a module that may have met a full disk. */
import { sentence } from '../../core/cell/spec/sentences.ts';
import type { Outcome } from '../../core/cell/spec/types.ts';
import { ITEM_STAMP } from '../../core/lib/paths/exec-item.ts';
import { DOUBTFUL_FILES, reportsNoSpace } from '../../ports/disk.ts';

/**
 * Requeues a success whose files were written on a full disk, whatever it has printed. One that
 * must not be repeated gets a warning instead.
 * @param why Describes the measurement, or is '' if the disk was not full.
 */
export function distrustingFiles(outcome: Outcome, why: string, isEffectful: boolean): Outcome {
  const hasFiles = Object.values(outcome.files ?? {}).some(({ count }) => count > 0);
  if (why === '' || !outcome.ok || !hasFiles) return outcome;
  const message = `${why}: ${DOUBTFUL_FILES}`;
  // A success has this value only if it has changed its item on a share.
  if (isEffectful || ITEM_STAMP in outcome.values) return withDoubtfulFiles(outcome, why);
  return requeued({ ...outcome, tail: outcome.tail || `${message}\n` }, message);
}

/** Warns that the files of a success may be incomplete. The warning comes first, because a long note is cut off. */
export function withDoubtfulFiles(outcome: Outcome, why: string): Outcome {
  const warning = sentence('warning', { warning: sentence('filesDoubtful', { why }) });
  return { ...outcome, remark: [warning, outcome.remark ?? []].flat().join('; ') };
}

/**
 * Requeues a command that reports a full disk which the executor's samples have missed. A download
 * or another output that does not fit is deleted at once, which frees the disk again. A success
 * with artifacts counts too, because ffmpeg exits with 0 if it cannot write the end of a file.
 * @param wasDiskFull Whether there is reason to believe that, apart from the command's output.
 */
export function blamingFullDisk(outcome: Outcome, wasDiskFull: boolean): Outcome {
  const { error, tail } = outcome;
  const isAffected = outcome.ok ? outcome.files !== undefined : error?.code === 'MODULE_EXIT';
  if (!wasDiskFull || !isAffected || !reportsNoSpace(tail)) return outcome;
  return requeued(outcome, `${STORE_WAS_FULL}: ${error?.message ?? DOUBTFUL_FILES}`);
}

export const STORE_WAS_FULL = "the node's disk was full (ENOSPC)";

function requeued(outcome: Outcome, message: string): Outcome {
  const { exitCode, tail, log, startedAt, durationMs } = outcome;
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
