/** Finds the Python files that declare their dependencies in a PEP 723 block. */
import type { PythonBundle } from './bundle.ts';
import { usesPackages } from '../../core/cell/cache/scope.ts';
import type { ModuleSpec } from '../../core/cell/spec/types.ts';
import type { Origin } from '../model.ts';
import { NOWHERE, Problems, quote } from '../text/problems.ts';

/** This must agree with the node's skein_runner/dependencies.py. */
export function hasScriptBlock(source: string): boolean {
  let isOpen = false;
  for (const line of source.replace(/^\uFEFF/, '').split(/\r?\n/)) {
    if (isOpen && line === '# ///') return true;
    isOpen = line === '# /// script' || (isOpen && (line === '#' || line.startsWith('# ')));
  }
  return false;
}

/** Returns a warning if a file begins a block that uv would ignore. */
export function ignoredBlockWarnings(bundle: PythonBundle | Pick<PythonBundle, 'hash'>): string[] {
  if (!('entry' in bundle)) return [];
  const { entry, files } = bundle;
  const source = files[entry]!;
  const start = source.split('\n').findIndex((line) => /^#\s*\/{3}\s*script$/.test(line.trim()));
  if (start === -1 || hasScriptBlock(source)) return [];
  return [
    `${entry}:${start + 1}: this PEP 723 block is ignored, so its dependencies are not installed. Start it with \`# /// script\` and end it with \`# ///\`, without trailing spaces or empty lines`,
  ];
}

/** @throws SkeinError PIPELINE_INVALID if a function would need both uv's and conda's Python. */
export function refuseBlocksWithPackages(modules: readonly ModuleSpec[], origin: Origin): void {
  const problems = new Problems(origin.file, origin.text);
  for (const { name } of modules.filter((module) => module.packages && usesPackages(module)))
    problems.add(
      origin.actionSpans.get(name) ?? NOWHERE,
      `module ${quote(name)}: \`packages\` cannot be used with a function that needs uv, as a PEP 723 block does`,
      { hint: "move the block's dependencies to `packages`, or set `packages: []` on the module" },
    );
  problems.throwIfAny();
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
