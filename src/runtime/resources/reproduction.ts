/** Describes what a module's node gave it, for `skein debug`. */
import type { FileTree } from '../../core/cell/spec/types.ts';
import { readFiles } from '../blobs/read-tree.ts';
import { fetchAll } from '../blobs/transfer/fetch-all.ts';
import { promised } from '../client/promised.ts';
import type { PastClaim } from '../client/views/past-claim.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import { inputsFrom, namesOf, refsOf } from '../worker/claim-files.ts';
import { unlinked } from '../worker/preparation/item-file.ts';

/** Lists a claim's files in its execution. It does not fetch their content. */
export async function withListedFiles(
  { context, blobs }: NodeRuntime,
  { execution, files, platform }: PastClaim,
  signal: AbortSignal | undefined,
): Promise<Omit<PastClaim, 'files'>> {
  const given = { ...files, gathered: new Set(files.gathered) };
  const refs = refsOf(given);
  const cids = refs.filter(({ kind }) => kind === 'tree').flatMap(namesOf);
  const holders = [...new Set(given.inputHolders.flat())];
  await promised<null>(signal, (done) => {
    fetchAll(blobs, cids, { durable: false, holders }, (error) => done(error, null));
  });
  const lists: FileTree[] = [];
  for (const ref of refs)
    lists.push(await promised<FileTree>(signal, (done) => readFiles(context, blobs, ref, done)));
  const source = given.item?.source;
  // `refsOf` puts the list that contains the item's file last.
  const file = source?.type === 'file' ? unlinked(lists.pop()!.files[source.position]!) : null;
  return {
    platform,
    execution: {
      ...execution,
      inputs: inputsFrom(execution.spec, given, lists),
      ...(execution.item && { item: { ...execution.item, file } }),
    },
  };
}
