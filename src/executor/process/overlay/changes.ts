/** Finds out whether a module has changed its overlay of an environment. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../../errors.ts';
import { CHANGES_NAME, type OverlayPlan } from './program.ts';

/** Programs write these caches by themselves, which does not count as a change. */
const OWN_CACHE = /\/__pycache__$|\.pyc$|^\/var\/cache$|\/\.uuid$/;

/** An overlay that cannot be read counts as changed. */
export function isOverlayChanged({ directory }: OverlayPlan): boolean {
  return tryOr(() => hasFiles(join(directory, CHANGES_NAME), ''), true);
}

function hasFiles(root: string, below: string): boolean {
  return readdirSync(root + below, { withFileTypes: true }).some((entry) => {
    const path = `${below}/${entry.name}`;
    if (OWN_CACHE.test(path)) return false;
    return !entry.isDirectory() || hasFiles(root, path);
  });
}
