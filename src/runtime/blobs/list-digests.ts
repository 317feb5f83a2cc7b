/**
 * Adds file digests and names to the result of a module whose outputs a `foreach` iterates over.
 * The log needs the number of files and each file's digest and display name.
 */
import { exactPaths, fileNames } from '../../core/cell/spec/file-names.ts';
import { digestedOutputs, digestsOfFiles } from '../../core/cell/spec/files.ts';
import type { Outcome, OutputSpec } from '../../core/cell/spec/types.ts';
import type { NodeContext } from '../context.ts';
import type { Blobs } from './blobs.ts';
import { readFiles } from './read-tree.ts';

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
      if (error === undefined) {
        digests[output] = digestsOfFiles(files);
        const isExact = declared.some(({ name, listsPaths }) => name === output && listsPaths);
        names[output] = (isExact ? exactPaths : fileNames)(files.map(({ path }) => path));
        return next(at + 1);
      }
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
