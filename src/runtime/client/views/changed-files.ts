/**
 * Names the files behind a cache miss. The replicated state has only the CIDs of the two file
 * lists, so the node that was asked fetches and compares them.
 */
import {
  blobsOf,
  FILE_MODE,
  PROGRAM_MODE,
  specialMode,
} from '../../../core/cell/spec/files/files.ts';
import type { BlobFile, FilesRef } from '../../../core/cell/spec/types.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import type { CacheChange, ChangedFile } from '../../../core/plan/explain/cache.ts';
import { CACHE_CHANGES_MAX } from '../../../core/plan/limits.ts';
import type { ModuleExplanation } from '../../api.ts';
import type { LocalBlobs } from '../../blobs/local-blobs.ts';
import { readFiles } from '../../blobs/read-tree.ts';
import { fetchAll } from '../../blobs/transfer/fetch-all.ts';
import type { NodeContext } from '../../context.ts';
import { all, attempt, run, wait, type Flow } from '../../flow.ts';
import { inTurns } from '../../turns.ts';

/** A file list that has not arrived after this long has probably been evicted. */
const FETCH_MS_MAX = 2000;
/** Comparing one file costs this many steps of the `Slice` work budget. */
const FILE_STEPS = 5;

type Blobs = Pick<LocalBlobs, 'fetch' | 'readWhole'>;

/** Replaces the `trees` of each change with the files in which they differ, where possible. */
export function withChangedFiles(
  context: NodeContext,
  blobs: Blobs,
  explanation: ModuleExplanation,
  done: (explanation: ModuleExplanation) => void,
): void {
  const { cache } = explanation;
  if (cache === undefined) return done(explanation);
  run(all(cache.changes.map((change) => named(context, blobs, change))), {
    done: (changes) => done({ ...explanation, cache: { ...cache, changes } }),
  });
}

function* named(
  context: NodeContext,
  blobs: Blobs,
  { trees, ...change }: CacheChange,
): Flow<CacheChange> {
  if (trees === undefined) return change;
  const [before, after] = yield* all(trees.map((tree) => listed(context, blobs, tree)));
  if (before === undefined || after === undefined) return change;
  const files = yield* wait<ChangedFile[]>((done) =>
    inTurns(context, (slice) => changedFiles(before, after, slice), done),
  );
  const moreFiles = Math.max(0, files.length - CACHE_CHANGES_MAX);
  return { ...change, files: files.slice(0, CACHE_CHANGES_MAX), moreFiles };
}

function* listed(
  context: NodeContext,
  blobs: Blobs,
  tree: FilesRef,
): Flow<readonly BlobFile[] | undefined> {
  const isHere = yield* wait<boolean>((done) => {
    const timer = context.after(FETCH_MS_MAX, () => {
      giveUp();
      done(false);
    });
    const cids = Array.from(blobsOf(tree), ({ cid }) => cid);
    const giveUp = fetchAll(blobs, cids, { durable: false }, (error) => {
      timer.cancel();
      done(error === undefined);
    });
  });
  if (!isHere) return undefined;
  const files = yield* attempt<readonly BlobFile[]>((done) =>
    readFiles(context, blobs, tree, (error, found) => done(error, found.files)),
  );
  return files instanceof Error ? undefined : files;
}

function* changedFiles(
  before: readonly BlobFile[],
  after: readonly BlobFile[],
  slice: Slice,
): Generator<undefined, ChangedFile[]> {
  const textOf = ({ cid, executable, marks, link }: BlobFile): string =>
    `${cid} ${executable} ${link ?? specialMode(executable, marks) ?? ''}`;
  const earlier = new Map<string, BlobFile>();
  for (const file of before) {
    earlier.set(file.path, file);
    if (slice.spent(FILE_STEPS)) yield undefined;
  }
  const found: ChangedFile[] = [];
  for (const file of after) {
    const { path } = file;
    const old = earlier.get(path);
    earlier.delete(path);
    if (old === undefined) found.push({ path, change: 'added' });
    else if (textOf(old) !== textOf(file))
      found.push({ path, change: 'changed', ...modeChange(old, file) });
    if (slice.spent(FILE_STEPS)) yield undefined;
  }
  for (const path of earlier.keys()) found.push({ path, change: 'removed' });
  return found;
}

/** Returns the two modes of a changed file, if its content is the same. */
function modeChange(before: BlobFile, after: BlobFile): Pick<ChangedFile, 'modes'> {
  if (before.cid !== after.cid || (before.link ?? after.link) !== undefined) return {};
  const modeOf = ({ executable, marks }: BlobFile): string =>
    (marks?.mode ?? (executable ? PROGRAM_MODE : FILE_MODE)).toString(8);
  return { modes: { before: modeOf(before), after: modeOf(after) } };
}
