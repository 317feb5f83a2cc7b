/** Imports the compiler by a computed path, which an application's bundler does not follow. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { SkeinError } from '../errors.ts';
import type * as LazyParts from './lazy-parts.ts';

/** @throws SkeinError BUNDLE_FAILED if this file is part of an application's bundle */
export async function loadLazyParts(): Promise<typeof LazyParts> {
  // In a CommonJS bundle, `import.meta` is empty.
  const own = (import.meta.filename as string | undefined) ?? '';
  const file = path.join(own, '..', own.endsWith('.ts') ? 'lazy-parts.ts' : 'task-lazy-parts.js');
  if (own === '' || !existsSync(file))
    throw new SkeinError(
      'BUNDLE_FAILED',
      'This program is bundled, so it cannot compile tasks. Register the task with `skein trigger add FILE` and start it with `trigger`, or keep `skein` and your task files out of the bundle',
      { hint: '' },
    );
  // The build marks this import with `webpackIgnore`.
  return (await import(pathToFileURL(file).href)) as typeof LazyParts;
}
