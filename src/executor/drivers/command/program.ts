/** Resolves the invocation of a `skein exec` module to the program that runs for one item. */
import { posix } from 'node:path';
import { execRowOf } from '../../../core/cell/spec/lists/exec-rows.ts';
import {
  itemOfListedPath,
  itemOfNumberedValue,
  placeholderVariables,
  variablesOfItem,
  type ExecItem,
} from '../../../core/lib/paths/exec-item.ts';
import { SkeinError } from '../../../errors.ts';
import type { ExecutionInput, ExecutionItem } from '../../../ports/executor.ts';
import { isSafePath } from '../../../protocol/blobs/tree-codec.ts';
import type { InvocationSpec } from '../../../records/invocation.ts';
import type { ProgramHead } from '../../shared/messages.ts';

const ASSIGNMENT = /^([A-Za-z_]\w*)=(.*)$/s;

/** @throws SkeinError MODULE_SPAWN if `skein exec` cannot have written the invocation. */
export function programOf(
  spec: InvocationSpec,
  given: ExecutionItem | undefined,
  inputs: readonly ExecutionInput[] = [],
): ProgramHead {
  const pathOf = (name: string | undefined): string | undefined =>
    inputs.find(({ variable }) => variable === name)?.realPath;
  const { isShell, directory, directories, stdin, stdout, omitsUnchanged, umask } = spec;
  const item =
    given &&
    (decodeItem(given, spec, pathOf(given.rowFiles?.[0]?.variable)) ??
      refuse('its item cannot be decoded'));
  const variables = new Map<string, string>(item && Object.entries(variablesOfItem(item)));
  if (!spec.isNumbered) variables.delete(placeholderVariables['{#}']);
  const valueOf = (name: string): string =>
    variables.get(name) ?? pathOf(name) ?? refuse(`${name} has no value`);
  const argv = spec.words.map(({ pieces }) =>
    pieces.map((piece, at) => (at % 2 === 0 ? piece : valueOf(piece))).join(''),
  );
  if (argv.length === 0) refuse('it names no program');
  for (const assignment of spec.env) {
    const [, name, value] = ASSIGNMENT.exec(assignment) ?? refuse('a variable has no valid name');
    variables.set(name!, value!);
  }
  const isFile = item && (given.file !== null || execRowOf(given.value)?.isFile === true);
  const itemPath = isFile ? posix.join(directory, item.argument) : '';
  for (const path of [directory, ...directories, ...[stdin, stdout, itemPath].filter(Boolean)])
    if (!isSafePath(path)) refuse(`${JSON.stringify(path)} is not a path in the working directory`);
  const env = Object.fromEntries(variables);
  const settings = { isShell, directory, directories, stdin, stdout, omitsUnchanged };
  return { ...settings, argv, env, itemPath, ...(umask !== undefined && { umask }) };
}

/** @param rowPath The path of the item's file on a share, if the item is a row. */
function decodeItem(
  { file, value, index }: ExecutionItem,
  { isNumbered }: InvocationSpec,
  rowPath: string | undefined,
): ExecItem | undefined {
  if (rowPath !== undefined)
    return { argument: rowPath, number: (value as { readonly number: number }).number };
  if (file?.realPath !== undefined) refuse('an item on a share must be a row');
  if (file !== null) return itemOfListedPath(file.path);
  if (typeof value !== 'string') return execRowOf(value);
  return isNumbered ? itemOfNumberedValue(value) : { argument: value, number: index + 1 };
}

function refuse(why: string): never {
  throw new SkeinError('MODULE_SPAWN', `the module's invocation is invalid: ${why}`);
}

/**
 * Removes the variables that `skein exec` of 0.7.0 adds for a script that no node runs. Stored runs
 * have them too.
 */
export function withoutScriptVariables({
  EXEC_ITEM: _item,
  EXEC_FILE: _file,
  ...env
}: Readonly<Record<string, string>>): Record<string, string> {
  return env;
}
