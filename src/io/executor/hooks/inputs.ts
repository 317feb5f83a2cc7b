/** Puts input files where a command finds them: `in/<variable>/<path>`. */
import path from 'node:path';
import { SOURCE_VARIABLE } from '../../../core/cell/spec/source.ts';
import { SkeinError } from '../../../errors.ts';
import { sameOnWindows, windowsProblem } from '../../../protocol/tree-codec.ts';
import type { PlacedInput } from '../shared/messages.ts';
import { placeOf, Placer } from '../workdir/place-files.ts';
import { placeSource } from './source.ts';

/** Inputs in their places. */
export interface Placement {
  /** Tell where the files are. */
  readonly variables: Readonly<Record<string, string>>;
  /** @returns a file that somebody wrote to since then, though it is shared with the store of blobs; '' when there is none. */
  readonly changed: () => string;
}

/**
 * @param links false: nothing is shared with the store. Throws file-system errors, and what `over` was aborted with.
 * @throws SkeinError INPUT_MISSING: since it was fetched it was removed, or somebody wrote to it
 */
export async function placeInputs(
  folder: string,
  inputs: readonly PlacedInput[],
  over: AbortSignal,
  { platform = process.platform, placer = new Placer(!isRoot()) } = {},
): Promise<Placement> {
  const variables: Record<string, string> = {};
  for (const { variable, single, files } of inputs) {
    over.throwIfAborted();
    if (platform === 'win32')
      checkForWindows(
        variable,
        files.map((file) => file.path),
      );
    if (variable === SOURCE_VARIABLE) {
      await placeSource(path.join(folder, '..', 'work'), files, over);
      continue;
    }
    const root = path.join(folder, variable);
    const [first] = files;
    variables[variable] = !single ? root : first === undefined ? '' : placeOf(root, first.path);
    await placer.place(root, files, over);
  }
  return { variables, changed: () => placer.changed() };
}

/** Modes bind nobody who runs as root: through a link such a command would write into the blob, and never know. */
function isRoot(): boolean {
  return process.getuid?.() === 0;
}

/** @throws SkeinError MODULE_INPUT: files that other machines made may have names that this one cannot give. */
function checkForWindows(variable: string, paths: readonly string[]): void {
  const refuse = (where: string, why: string): SkeinError =>
    new SkeinError(
      'MODULE_INPUT',
      `input ${variable}: ${JSON.stringify(where.slice(0, 200))} cannot be a file on Windows: ${why}. Rename it where it is made, or require another system with \`os\``,
    );
  for (const where of paths) {
    const why = windowsProblem(where);
    if (why !== '') throw refuse(where, why);
  }
  const twice = sameOnWindows(paths);
  if (twice !== '') throw refuse(twice, 'another file of this input differs only in case');
}
