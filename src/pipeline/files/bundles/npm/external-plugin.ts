/** Makes a bundle load sent files instead of containing them. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type { OnResolveResult, Plugin, PluginBuild } from 'esbuild';
import type { Entry } from './bundled-or-sent.ts';
import { importKey, type Import } from './import-graph.ts';

/** A module in this namespace requires one sent file. */
const NAMESPACE = 'skein-package';
/** A module in this namespace presents a required file as an ES module. */
const ESM_NAMESPACE = 'skein-esm-package';
const STAND_IN_ENDING = '?required';

/** @param placeOf Returns where a file is at run time, as an absolute path or relative to the bundle. */
export function externalPlugin(
  entries: readonly Entry[],
  placeOf: (file: string) => string,
): Plugin {
  const load = (entry: Entry): OnResolveResult => {
    const { target, isEsModule, kind, isBundledAsEsModule, isRequired } = entry;
    const file = placeOf(target);
    // The bundler would take the stand-in for an ES module if it had the name of one.
    const standIn = /\.m[jt]s$/.test(file) ? file + STAND_IN_ENDING : file;
    if (kind === 'require-call') return { path: standIn, namespace: NAMESPACE };
    if (isRequired === true) return { path: standIn, namespace: ESM_NAMESPACE };
    // The importer gets the same default export as from the package's build for bundlers.
    if (!isEsModule)
      return { path: file, namespace: isBundledAsEsModule ? ESM_NAMESPACE : NAMESPACE };
    const url = path.isAbsolute(file) ? pathToFileURL(file).href : encodeURI(file);
    return { path: url, external: true };
  };
  // The bundler resolves a computed path without plugins, so its files are replaced as they load.
  const matches = new Map(
    entries.filter(({ isComputed }) => isComputed).map((each) => [each.target, each]),
  );
  const setup: Plugin['setup'] = (bundler) => {
    bundler.onResolve({ filter: /.*/, namespace: NAMESPACE }, ({ path: file }) => ({
      path: file,
      external: true,
    }));
    // Node.js finds only some named exports of a CommonJS file. Through this module, all work.
    bundler.onLoad({ filter: /.*/, namespace: NAMESPACE }, ({ path: file }) => ({
      contents: requiring(file.replace(STAND_IN_ENDING, '')),
    }));
    bundler.onResolve({ filter: /.*/, namespace: ESM_NAMESPACE }, ({ path: file }) => ({
      path: file,
      namespace: NAMESPACE,
    }));
    bundler.onLoad({ filter: /.*/, namespace: ESM_NAMESPACE }, ({ path: file }) => ({
      contents: reexporting(file),
    }));
    onImport(bundler, entries, load);
    if (matches.size === 0) return;
    bundler.onLoad({ filter: /.*/, namespace: 'file' }, ({ path: file }) => {
      const entry = matches.get(file);
      const standIn = entry?.isEsModule === true ? reexporting : requiring;
      return entry && { contents: standIn(file) };
    });
    bundler.onResolve({ filter: /.*/ }, ({ importer }) => {
      const entry = matches.get(importer);
      return entry && load(entry);
    });
  };
  return { name: NAMESPACE, setup };
}

function requiring(file: string): string {
  return `module.exports = require(${JSON.stringify(file)});`;
}

function reexporting(file: string): string {
  const quoted = JSON.stringify(file);
  return `export * from ${quoted}; import * as all from ${quoted}; export default all.default;`;
}

/** Lets `resolve` decide each of these imports. */
export function onImport<Known extends Import>(
  bundler: PluginBuild,
  imports: readonly Known[],
  resolve: (found: Known) => OnResolveResult | undefined,
): void {
  const known = new Map(imports.map((each) => [importKey(each), each]));
  bundler.onResolve({ filter: /.*/ }, ({ kind, path: specifier, importer }) => {
    const found = known.get(importKey({ kind, specifier, importer }));
    return found && resolve(found);
  });
}
