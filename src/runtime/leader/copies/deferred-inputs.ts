/** Decides which submitted files get their second copy only when their run has ended. */
import { submittedFiles } from '../../../core/cell/spec/files/files.ts';
import { isRunFinal, type RunRecord } from '../../../core/cell/state/state.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import { PACK_FILE_BYTES_MAX } from '../../blobs/limits.ts';

/**
 * Whether the copy of a submitted file or list is put off. Only `skein exec` qualifies, because its
 * client has the files and stays until the end. Small files are copied anyway, because their packs
 * cost less than a request from each item.
 */
export function isCopyDeferred(run: RunRecord, cid: Cid): boolean {
  if (!isAttachedExec(run)) return false;
  const files = submittedFiles(run.spec.params)
    .values()
    .find((each) => each.cid === cid);
  if (files === undefined || files.share !== undefined) return false;
  return files.size > files.count * PACK_FILE_BYTES_MAX;
}

/** A rerun has the commands of `skein exec` too, but no client that reads its results. */
function isAttachedExec({ phase, spec }: RunRecord): boolean {
  if (isRunFinal(phase) || spec.readerNode === undefined) return false;
  return spec.modules.some(({ invocation }) => invocation !== undefined);
}
