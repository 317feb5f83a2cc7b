/**
 * Loads the node's code for `skein up`. The build writes it once more as one file, because its
 * cached code can then include the functions that a start calls.
 */
import { fileURLToPath } from 'node:url';
import * as errors from '../errors.ts';
import * as capabilities from '../io/capabilities/capabilities.ts';
import { restoreGcFlags } from '../io/gc-tuning.ts';
import type * as Start from '../io/start.ts';
import { exportsOf } from './bundle-exports.ts';
import { CachedScript } from './cached-script.ts';

/** The build defines this constant. */
declare const SKEIN_BUILT: boolean | undefined;

export interface LoadedNode {
  readonly startNode: typeof Start.startNode;
  /** Must be called once the node is assembled, and before any V8 flag is changed. */
  readonly assembled?: () => void;
}

export async function loadNode(): Promise<LoadedNode> {
  if (typeof SKEIN_BUILT === 'undefined') return import('../io/start.ts');
  const url = new URL('./node-bundle.js', import.meta.url);
  const script = new CachedScript(fileURLToPath(url));
  if (script.hasCode) {
    // The command line recognises errors by their class, and has already begun to detect the
    // capabilities. The file has its own copy of every other module.
    const { startNode } = exportsOf(script.run(), url, { errors, capabilities }) as typeof Start;
    return { startNode, assembled: () => script.save(true) };
  }
  // Parsing so large a file takes 20 MB that the process never returns, so it waits until the exit.
  const { startNode } = await import('../io/start.ts');
  const prepare = (): void => {
    restoreGcFlags();
    script.save(false);
  };
  return { startNode, assembled: () => void process.once('exit', prepare) };
}
