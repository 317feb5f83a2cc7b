/** Looks up the files that `skein exec` is given as `share:NAME/PATH`. */
import { readSharePath } from '../../../../core/cell/spec/shares/share-path.ts';
import type { FilesRef } from '../../../../core/cell/spec/types.ts';
import { usageError } from '../../../../errors.ts';
import { FilesProblem } from '../../../../pipeline/files/params/find-files.ts';
import type { BlobPlace, ShareQuery } from '../../../../pipeline/files/params/param-files.ts';
import { listShare } from '../../../../pipeline/files/params/share-files.ts';
import type { LocalFiles } from './local-files.ts';

const AS_TEXT = 'If the items are text, add --values.';

export function listOne(
  subject: string,
  text: string,
  type: 'files' | 'any',
  place: BlobPlace,
  warn?: (warning: string) => void,
): Promise<FilesRef> {
  return listShare(text, { type, checksum: false }, { place, warn }).catch((error: unknown) => {
    throw error instanceof FilesProblem ? usageError(`${subject} ${error.message}`) : error;
  });
}

export function queryOf(text: string): ShareQuery {
  const where = readSharePath(text);
  if ('problem' in where)
    throw usageError(`The item ${JSON.stringify(text)} ${where.problem}`, AS_TEXT);
  return { ...where, type: 'file', checksum: false };
}

/** Returns the current files of the items and of `--in`, by their text. */
export async function listShared(
  { items = [], shareInputs = [] }: LocalFiles,
  place: BlobPlace,
): Promise<Map<string, FilesRef>> {
  const refs = new Map<string, FilesRef>();
  for (const text of shareInputs) {
    const ref = await listOne('--in', text, 'any', place);
    if (ref.share!.patterns)
      throw usageError(`--in ${text} must be a file or a directory, not a pattern`);
    refs.set(text, ref);
  }
  const texts = items.filter((item) => item.isOnShare).map(({ argument }) => argument);
  if (texts.length === 0) return refs;
  for (const [at, ref] of (await place.shares!.list(texts.map(queryOf))).entries()) {
    if ('problem' in ref)
      throw usageError(`The item ${JSON.stringify(texts[at])} ${ref.problem}`, AS_TEXT);
    refs.set(texts[at]!, ref);
  }
  return refs;
}
