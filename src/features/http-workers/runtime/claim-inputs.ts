/** Lists the input files of a claim, on the node through which its worker asks. */
import type { FilesRef, FileTree } from '../../../core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { readFiles } from '../../../runtime/blobs/read-tree.ts';
import { fetchAll } from '../../../runtime/blobs/transfer/fetch-all.ts';
import { attempt, type Flow } from '../../../runtime/flow.ts';
import { inputsFrom, namesOf, refsOf } from '../../../runtime/worker/claim-files.ts';
import type { Claim } from './api.ts';
import type { Assignment } from './calls.ts';
import type { HttpWorkersInit } from './leader-calls.ts';

/** Fails with INPUT_MISSING if no node has a file list, and otherwise with MODULE_INPUT. */
export function* withInputs(
  init: HttpWorkersInit,
  { execution, files, ...rest }: Assignment,
): Flow<Claim | SkeinError> {
  const given = { ...files, gathered: new Set(files.gathered) };
  const lists = yield* readLists(init, refsOf(given), [...new Set(given.inputHolders.flat())]);
  if (lists instanceof Error) {
    const isBroken = isSkeinError(lists, 'BLOB_INVALID');
    const message = `an input could not be fetched: ${lists.message}`;
    return new SkeinError(isBroken ? 'MODULE_INPUT' : 'INPUT_MISSING', message);
  }
  const source = given.item?.source;
  // `refsOf` puts the list that contains the item's file last.
  const file = source?.type === 'file' ? lists.pop()!.files[source.position] : null;
  if (file === undefined)
    return new SkeinError('MODULE_INPUT', 'the foreach list has no file for this item');
  return {
    ...rest,
    execution: {
      ...execution,
      inputs: inputsFrom(execution.spec, given, lists),
      ...(execution.item && file && { item: { ...execution.item, file } }),
      bundle: () => undefined,
    },
  };
}

function* readLists(
  { context, blobs }: HttpWorkersInit,
  refs: readonly FilesRef[],
  holders: Assignment['files']['inputHolders'][number],
): Flow<FileTree[] | Error> {
  const cids = refs.filter(({ kind }) => kind === 'tree').flatMap(namesOf);
  const lack = yield* attempt((done) =>
    fetchAll(blobs, cids, { durable: false, holders }, (error) => done(error)),
  );
  if (lack instanceof Error) return lack;
  const lists: FileTree[] = [];
  for (const ref of refs) {
    const list = yield* attempt<FileTree>((done) => readFiles(context, blobs, ref, done));
    if (list instanceof Error) return list;
    lists.push(list);
  }
  return lists;
}
