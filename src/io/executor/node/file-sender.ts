/**
 * The input files of an execution on their way to the supervisor: in its message when they are few; else a part each turn
 * of the loop before it, since one message with 100,000 would hold the node up while it is made.
 */
import type { BlobFile, BlobFolder } from '../../../core/cell/spec/types.ts';
import type { Execution } from '../../../ports/executor.ts';
import { inputsWithItem, placedFile, type FileShelf } from './files.ts';
import { FILES_PER_LINE } from '../shared/limits.ts';
import type { CacheHead, FilesHead, JobHead, PlacedInput } from '../shared/messages.ts';

type Entries = readonly (BlobFile | BlobFolder)[];

interface ToldFiles {
  readonly head: Pick<JobHead, 'inputs' | 'checkpoint'>;
  /** To be told before the head; none when all is in it. */
  readonly before: Iterator<FilesHead>;
}

/** @param shelf throws when this node keeps no files; asked only when there are any. */
export function toldFiles(execution: Execution, shelf: () => FileShelf): ToldFiles {
  const { spec, checkpoint } = execution;
  const inputs = inputsWithItem(execution);
  // Files first: that of a single one tells where it is.
  const lists: Entries[] = inputs.map(({ files, folders = [] }) => [...files, ...folders]);
  if (spec.checkpoint !== undefined)
    lists.push([...checkpoint, ...(execution.checkpointFolders ?? [])]);
  const few = lists.reduce((sum, { length }) => sum + length, 0) <= FILES_PER_LINE;
  const filesOf = (list: number): PlacedInput['files'] =>
    few ? lists[list]!.map((file) => placedFile(file, shelf)) : [];
  return {
    head: {
      inputs: inputs.map(({ variable, single }, list) => ({
        variable,
        single,
        files: filesOf(list),
      })),
      ...(spec.checkpoint === undefined
        ? {}
        : { checkpoint: { ...spec.checkpoint, files: filesOf(inputs.length) } }),
    },
    before: few ? [].values() : partsOf(lists, shelf),
  };
}

/** @param shelf as above. */
export function toldCaches(
  { caches }: Execution,
  shelf: () => FileShelf,
): { readonly caches?: readonly CacheHead[] } {
  if (caches === undefined || caches.length === 0) return {};
  return {
    caches: caches.map(({ paths, archive, hit, keep }) => ({
      paths,
      archive: archive === undefined ? '' : shelf().pathOf(archive),
      hit,
      ...(keep === undefined ? {} : { keep }),
    })),
  };
}

function* partsOf(lists: readonly Entries[], shelf: () => FileShelf): Generator<FilesHead> {
  for (const [list, files] of lists.entries()) {
    for (let at = 0; at < files.length; at += FILES_PER_LINE)
      yield {
        list,
        files: files.slice(at, at + FILES_PER_LINE).map((file) => placedFile(file, shelf)),
      };
  }
}
