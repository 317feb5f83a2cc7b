/**
 * Adds file digests and names to the result of a module whose outputs a `foreach` iterates over.
 * The log needs the number of files and each file's digest and display name.
 */
import { exactPaths, fileNames } from '../../core/cell/spec/files/file-names.ts';
import { digestedOutputs, digestsOfFiles } from '../../core/cell/spec/files/files.ts';
import { DIGEST_BYTES } from '../../core/cell/spec/limits.ts';
import type { BlobFile, Outcome, OutputSpec } from '../../core/cell/spec/types.ts';
import type { Slice } from '../../core/lib/slice.ts';
import type { NodeContext } from '../context.ts';
import { inTurns } from '../turns.ts';
import type { Blobs } from './blobs.ts';
import { readFiles } from './read-tree.ts';

/** The number of files that are digested together, and the `Slice` steps for each. */
const FILES_AT_ONCE = 1000;
const FILE_STEPS = 10;

/**
 * Adds the digests to an outcome whose files are stored locally.
 * @param listed The names of the outputs that a `foreach` iterates over.
 */
export function reportList(
  context: NodeContext,
  blobs: Pick<Blobs, 'readWhole'>,
  outcome: Outcome,
  listed: readonly string[],
  declared: readonly OutputSpec[],
  done: (outcome: Outcome) => void,
): void {
  const due = outcome.ok ? digestedOutputs(listed, outcome.files) : [];
  const digests: Record<string, Uint8Array> = {};
  const names: Record<string, string> = {};
  const next = (at: number): void => {
    const output = due[at];
    if (output === undefined)
      return done(due.length === 0 ? outcome : { ...outcome, digests, names });
    const ref = outcome.files![output]!;
    readFiles(context, blobs, ref, (error, { files }) => {
      const isExact = declared.some(({ name, listsPaths }) => name === output && listsPaths);
      if (error === undefined)
        return inTurns(
          context,
          (slice) => describeFiles(files, isExact, slice),
          (described) => {
            [digests[output], names[output]] = described;
            next(at + 1);
          },
        );
      const { files: _files, ...rest } = outcome;
      done({
        ...rest,
        ok: false,
        values: {},
        error: {
          code: 'NODE_EXHAUSTED',
          message: `the file list of output ${output} could not be read: ${error.message}`,
        },
      });
    });
  };
  next(0);
}

function* describeFiles(
  files: readonly BlobFile[],
  isExact: boolean,
  slice: Slice,
): Generator<undefined, [digests: Uint8Array, names: string]> {
  const digests = new Uint8Array(files.length * DIGEST_BYTES);
  for (let at = 0; at < files.length; at += FILES_AT_ONCE) {
    const some = files.slice(at, at + FILES_AT_ONCE);
    digests.set(digestsOfFiles(some), at * DIGEST_BYTES);
    if (slice.spent(some.length * FILE_STEPS)) yield undefined;
  }
  return [digests, (isExact ? exactPaths : fileNames)(files.map(({ path }) => path))];
}
