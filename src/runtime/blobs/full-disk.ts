/** Judges the outcome of a module that may have met a full disk. */
import type { Outcome } from '../../core/cell/spec/types.ts';
import { ITEM_STAMP } from '../../core/lib/paths/exec-item.ts';
import { DOUBTFUL_FILES, reportsNoSpace } from '../../ports/disk.ts';

/**
 * Requeues a success whose files were written on a full disk, whatever it has printed. One that
 * must not be repeated fails instead.
 * @param why Describes the measurement, or is '' if the disk was not full.
 */
export function distrustingFiles(outcome: Outcome, why: string, isEffectful: boolean): Outcome {
  if (why === '' || !outcome.ok || !hasFiles(outcome)) return outcome;
  // A success has this value only if it has changed its item on a share.
  const mayRunAgain = !isEffectful && !(ITEM_STAMP in outcome.values);
  return mayRunAgain ? requeuedForSpace(outcome, why) : failedForSpace(outcome, why);
}

export function hasFiles({ files = {} }: Outcome): boolean {
  return Object.values(files).some(({ count }) => count > 0);
}

/** Turns a success into a requeue, which counts because it has a log. */
export function requeuedForSpace(outcome: Outcome, why: string): Outcome {
  const message = `${why}: ${DOUBTFUL_FILES}`;
  return requeued({ ...outcome, tail: outcome.tail || `${message}\n` }, message);
}

/** Turns a success into a failure that is not retried, because the command has had its effects. */
export function failedForSpace(outcome: Outcome, why: string): Outcome {
  const { files: _files, ...rest } = outcome;
  const stamp = outcome.values[ITEM_STAMP];
  return {
    ...rest,
    ok: false,
    values: stamp === undefined ? {} : { [ITEM_STAMP]: stamp },
    error: { code: 'MODULE_DISK_FULL', message: `${why}: ${DOUBTFUL_FILES}` },
    isFinal: true,
  };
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
