/** Puts input files where a command finds them: `in/<variable>/<path>`. */
import path from 'node:path';
import { SOURCE_VARIABLE } from '../../../core/cell/spec/source.ts';
import type { PlacedInput } from '../shared/messages.ts';
import { checkForWindows, placeOf, Placer } from '../workdir/place-files.ts';
import type { HookFactory } from './hook.ts';

export const inputsHook: HookFactory = (head) => {
  const inputs = head.inputs.filter(({ variable }) => variable !== SOURCE_VARIABLE);
  if (inputs.length === 0) return undefined;
  let placement: Placement | undefined;
  return {
    async beforeStart(folder, over) {
      placement = await placeInputs(folder.inputs, inputs, over);
      return placement.variables;
    },
    verify() {
      const file = placement?.changed() ?? '';
      if (file === '') return undefined;
      return {
        code: 'MODULE_INPUT',
        message: `one of its inputs was written to while it ran (${path.basename(file)}), so what it made of it cannot be believed. Large inputs are shared with other modules: copy what has to be changed`,
      };
    },
  };
};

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
  for (const input of inputs) {
    const { variable, single, files } = input;
    over.throwIfAborted();
    if (platform === 'win32') checkForWindows(input);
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
