/** Fails an execution whose files would overwrite each other, or merge, on this node's disk. */
import { SkeinError } from '../../errors.ts';
import {
  clashText,
  findClashes,
  similarPaths,
  type NameClash,
} from '../../pipeline/files/name-clashes.ts';
import type { PlacedFile, PlacedInput } from '../shared/messages.ts';

/** The modules of a run share one list of source files, which is examined only once. */
const suspects = new WeakMap<readonly PlacedFile[], readonly string[]>();

/**
 * @param subject What the files are, for the message.
 * @throws SkeinError MODULE_INPUT, and file-system errors.
 */
export async function checkNames(
  subject: string,
  root: string,
  files: readonly PlacedFile[],
): Promise<void> {
  if (!suspects.has(files)) suspects.set(files, similarPaths(files.map(({ path }) => path)));
  refuse(subject, await findClashes(root, suspects.get(files)!));
}

/**
 * Checks the files of all inputs together, because their variables are directory names too.
 * @throws SkeinError MODULE_INPUT, and file-system errors.
 */
export async function checkInputNames(root: string, inputs: readonly PlacedInput[]): Promise<void> {
  const paths = inputs.flatMap(({ variable, files }) => [
    variable,
    ...files.map(({ path }) => `${variable}/${path}`),
  ]);
  // Single files can share a directory, because their variables point to the files themselves.
  const isSingle = (where: string): boolean =>
    inputs.some(({ variable, single }) => single && variable === where);
  const clashes = await findClashes(root, paths);
  refuse(
    'inputs',
    clashes.filter((clash) => !clash.every(isSingle)),
  );
}

function refuse(subject: string, [clash, ...others]: readonly NameClash[]): void {
  if (clash === undefined) return;
  const more = others.length === 0 ? '' : `, nor ${others.length} more`;
  throw new SkeinError(
    'MODULE_INPUT',
    `${subject}: this node's disk ignores case or Unicode form, and cannot tell ${clashText(clash)} apart${more}. Rename one of them, or choose other nodes with \`requires\``,
  );
}
