/** Places an execution's input files under `in/<variable>/<path>` before it starts. */
import path from 'node:path';
import { SOURCE_VARIABLE } from '../../core/cell/spec/files/source.ts';
import { ITEM_TREE_VARIABLE } from '../../core/cell/spec/lists/exec-rows.ts';
import { ROUND_VARIABLE } from '../../ports/executor.ts';
import { ITEM_PATH_VARIABLE, type PlacedInput } from '../shared/messages.ts';
import { mayLinkInputs } from '../shared/linked-inputs.ts';
import { checkInputNames } from '../workdir/check-names.ts';
import { checkForWindows, placeOf, Placer } from '../workdir/place-files.ts';
import type { HookFactory } from './hook.ts';
import { isIsolated } from '../workdir/isolation/module-user.ts';
import { addShareRoots, linkToShare } from '../workdir/share-links.ts';

/**
 * The inputs that hold the pickles of a Python executor. Only Skein's own code reads them, and many
 * short modules use the same one, so they are hard-linked from a smaller size, even for root.
 */
const PICKLE_VARIABLE = /^SKEIN_CALL_[0-9A-F]{32}$/;
const LINKED_PICKLE_BYTES_MIN = 4 * 1024 * 1024;

/** A round frees the space of a full node, so it must not need any for working copies. */
const LINKED_RESULT_BYTES_MIN = 64 * 1024;

export const inputsHook: HookFactory = (head) => {
  addShareRoots(head.shareRoots);
  // The source, and the item of a program, go into the working directory instead.
  const inputs = head.inputs.filter(
    ({ variable }) =>
      variable !== SOURCE_VARIABLE &&
      (head.program === undefined || ![ITEM_PATH_VARIABLE, ITEM_TREE_VARIABLE].includes(variable)),
  );
  if (inputs.length === 0) return undefined;
  let placement: Placement | undefined;
  return {
    async beforeStart(folder, over, print) {
      placement = await placeInputs(folder.inputs, inputs, over);
      if (placement.warning !== '') print(placement.warning);
      for (const { variable, single, files } of inputs)
        if (!single && files.some(({ isOnShare }) => isOnShare)) print(linksNote(variable));
      return placement.variables;
    },
    verify() {
      const file = placement?.changed() ?? '';
      if (file === '') return undefined;
      return {
        code: 'MODULE_INPUT',
        message: `an input (${path.basename(file)}) was modified while the module ran, so its outputs cannot be trusted. Large inputs are shared with other modules: copy a file before changing it`,
      };
    },
  };
};

/** The result of placing the inputs. */
export interface Placement {
  /** The environment variables that hold the path of each input. */
  readonly variables: Readonly<Record<string, string>>;
  /**
   * Returns a hard-linked blob that has been modified since it was placed, or '' if there is none.
   */
  readonly changed: () => string;
  /** A line for the module's log if any file lacks its own time and permissions; otherwise ''. */
  readonly warning: string;
}

/**
 * Places the inputs under `folder`. Throws file-system errors and the abort reason of `over`.
 * @throws SkeinError INPUT_MISSING if a blob was deleted or modified after it was fetched.
 */
export async function placeInputs(
  folder: string,
  inputs: readonly PlacedInput[],
  over: AbortSignal,
  { platform = process.platform, placer = new Placer(mayLinkInputs(isIsolated())) } = {},
): Promise<Placement> {
  const variables: Record<string, string> = {};
  if (platform === 'win32') inputs.forEach(checkForWindows);
  await checkInputNames(folder, inputs);
  const pickles = new Placer(true, LINKED_PICKLE_BYTES_MIN);
  const results = new Placer(!isIsolated(), LINKED_RESULT_BYTES_MIN);
  const placerOf = (variable: string): Placer =>
    variable === ROUND_VARIABLE ? results : PICKLE_VARIABLE.test(variable) ? pickles : placer;
  for (const { variable, single, files, realPath } of inputs) {
    over.throwIfAborted();
    if (realPath !== undefined) {
      variables[variable] = realPath;
      continue;
    }
    const root = path.join(folder, variable);
    const [first] = files;
    variables[variable] = !single ? root : first === undefined ? '' : placeOf(root, first.path);
    const linked = files.filter(({ isOnShare }) => isOnShare);
    const copied = linked.length === 0 ? files : files.filter(({ isOnShare }) => !isOnShare);
    await placerOf(variable).place(root, copied, over);
    if (linked.length > 0) await linkToShare(root, linked, over);
  }
  const warning = sharingWarning(placer.shared.map((file) => path.relative(folder, file)));
  return {
    variables,
    changed: () => placer.changed() || pickles.changed() || results.changed(),
    warning,
  };
}

function linksNote(variable: string): string {
  return `the files in $${variable} are symlinks to a share, which some tools skip. Use \`find -L\`, \`tar -h\`, \`rsync -L\` or \`grep -R\``;
}

/** A hard link has the modification time of its blob, which marks the blob as intact. */
function sharingWarning(files: readonly string[]): string {
  const [first, ...others] = files.toSorted();
  if (first === undefined) return '';
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  return `warning: the large input ${first}${more} is shared with other modules, so it is read-only and dated 2000-01-01. Copy it first if a tool changes it or compares file times`;
}
