/**
 * Loads the node's code for `skein up`. The build writes it once more as one file, because its
 * cached code can then include the functions that a start calls.
 */
import { fileURLToPath } from 'node:url';
import * as errors from '../errors.ts';
import * as capabilities from '../io/capabilities/capabilities.ts';
import type * as Start from '../io/start.ts';
import { loadCachedScript, type LoadedScript } from './cached-script.ts';
import { exportsOf } from './command-bundle.ts';

/** The build defines this constant. */
declare const SKEIN_BUILT: boolean | undefined;

export interface LoadedNode {
  readonly startNode: typeof Start.startNode;
  readonly save?: LoadedScript['save'];
}

export async function loadNode(): Promise<LoadedNode> {
  if (typeof SKEIN_BUILT === 'undefined') return import('../io/start.ts');
  const url = new URL('./node-bundle.js', import.meta.url);
  const { value, save } = loadCachedScript(fileURLToPath(url));
  // The command line recognises errors by their class, and has already begun to detect the
  // capabilities. The file has its own copy of every other module.
  const { startNode } = exportsOf(value, url, { errors, capabilities }) as typeof Start;
  return { startNode, save };
}
