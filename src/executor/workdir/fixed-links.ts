/**
 * Follows the symlinks of a module with `fixed-path`. Their absolute targets begin with that path,
 * which the supervisor does not have.
 */
import { lstatSync, readlinkSync, realpathSync } from 'node:fs';
import { isAbsolute, join, relative } from 'node:path';
import { tryOr } from '../../errors.ts';
import { isWithin } from '../../pipeline/files/links.ts';
import { asNodeSees } from '../shared/fixed-path.ts';

/** Linux follows no more symlinks than this in one path. */
const LINKS_MAX = 40;

/** The directories of the executions that have the fixed path, as created and as resolved. */
const roots = new Set<string>();

/** Makes `followFixedLinks` apply to an execution's directory, until the result is called. */
export function addFixedRoot(directory: string): () => void {
  const names = [directory, realpathSync(directory)];
  for (const name of names) roots.add(name);
  return () => {
    for (const name of names) roots.delete(name);
  };
}

/** Returns the directory of the execution with the fixed path that contains a file, if any. */
function fixedRootOf(file: string): string | undefined {
  for (const root of roots) if (isWithin(root, file)) return root;
  return undefined;
}

/**
 * Returns a path that leads the supervisor to where `file` leads the module. It resolves only the
 * symlinks in the execution's directory, so it never enters a share. Other paths stay as they are.
 */
export function followFixedLinks(file: string): string {
  const root = fixedRootOf(file);
  if (root === undefined) return file;
  let [real, names, links] = [root, relative(root, file).split('/'), 0];
  while (names.length > 0 && isWithin(root, real)) {
    const next = join(real, names.shift()!);
    const target = tryOr(() => targetOf(next), undefined);
    if (target === undefined) real = next;
    else if (++links > LINKS_MAX) return file;
    else if (!isAbsolute(target)) names = [...target.split('/'), ...names];
    else if (asNodeSees(target, root) === target) return join(target, ...names);
    else [real, names] = [root, [...asNodeSees(target, '.').split('/'), ...names]];
  }
  return join(real, ...names);
}

function targetOf(path: string): string | undefined {
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return isLink ? readlinkSync(path) : undefined;
}
