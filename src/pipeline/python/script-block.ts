/** Finds the Python files that declare their dependencies in a PEP 723 block. */
import type { PythonBundle } from './bundle.ts';

/** This must agree with the node's skein_runner/dependencies.py. */
export function hasScriptBlock(source: string): boolean {
  let isOpen = false;
  for (const line of source.replace(/^\uFEFF/, '').split(/\r?\n/)) {
    if (isOpen && line === '# ///') return true;
    isOpen = line === '# /// script' || (isOpen && (line === '#' || line.startsWith('# ')));
  }
  return false;
}

/**
 * Returns the names of the bundles that can run only on a node with uv.
 * @param stored The name of each bundle in the run. Both maps have the same keys.
 */
export function bundlesNeedingUv(
  bundles: ReadonlyMap<string, PythonBundle | Pick<PythonBundle, 'hash'>>,
  stored: ReadonlyMap<string, { readonly name: string }>,
): string[] {
  return [...bundles]
    .filter(([, bundle]) => 'entry' in bundle && hasScriptBlock(bundle.files[bundle.entry]!))
    .map(([file]) => stored.get(file)!.name);
}
