/** Decides which submitted files get their second copy only when their run has ended. */
import { submittedFiles } from '../../../core/cell/spec/files/files.ts';
import { isRunFinal, type RunRecord } from '../../../core/cell/state/state.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import { PACK_FILE_BYTES_MAX } from '../../blobs/limits.ts';

/**
 * Returns the submitted files and lists whose copies are put off. Only `skein exec` qualifies,
 * because its client has the files and stays until the end. Small files are copied anyway, because
 * their packs cost less than a request from each item.
 */
export function deferredInputs(run: RunRecord): Cid[] {
  if (!isAttachedExec(run)) return [];
  return [...submittedFiles(run.spec.params).values()]
    .filter(({ share, size, count }) => share === undefined && size > count * PACK_FILE_BYTES_MAX)
    .map(({ cid }) => cid);
}

export function isCopyDeferred(run: RunRecord, cid: Cid): boolean {
  return deferredInputs(run).includes(cid);
}

/** A rerun has the commands of `skein exec` too, but no client that reads its results. */
function isAttachedExec({ phase, spec }: RunRecord): boolean {
  if (isRunFinal(phase) || spec.readerNode === undefined) return false;
  return spec.modules.some(({ invocation }) => invocation !== undefined);
}
