/** Translates between the paths that a module with `fixed-path` sees and those of its node. */
import type { OverlayKind } from '../../ports/packages.ts';

/** How the node mounts the fixed path, or why it cannot. */
export type FixedPathSupport = { readonly kind: OverlayKind } | { readonly problem: string };

/** The path at which such a module sees its execution's directory. */
export const FIXED_PATH = '/skein';

/**
 * Replaces each mention of the execution's directory in a text with the fixed path.
 * @param fixedRoot See `ExecutionDirectory.fixedRoot`.
 */
export function asModuleSees(text: string, fixedRoot: string | undefined): string {
  if (fixedRoot === undefined) return text;
  return text === fixedRoot ? FIXED_PATH : text.replaceAll(`${fixedRoot}/`, `${FIXED_PATH}/`);
}

/** Returns the node's path for an absolute path of the module. It follows no symlink. */
export function asNodeSees(path: string, fixedRoot: string | undefined): string {
  const isBelow = `${path}/`.startsWith(`${FIXED_PATH}/`);
  return fixedRoot !== undefined && isBelow ? fixedRoot + path.slice(FIXED_PATH.length) : path;
}

export function variablesAsModuleSees(
  env: Readonly<Record<string, string>>,
  fixedRoot: string | undefined,
): Readonly<Record<string, string>> {
  if (fixedRoot === undefined) return env;
  return Object.fromEntries(
    Object.entries(env).map(([name, value]) => [name, asModuleSees(value, fixedRoot)]),
  );
}
