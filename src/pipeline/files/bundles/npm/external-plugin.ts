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
/** A module in this namespace requires a sent ES module, and has the exports that `import` would see. */
const EXPORTS_NAMESPACE = 'skein-package-exports';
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
    if (isRequired === true) return { path: standIn, namespace: ESM_NAMESPACE, pluginData: entry };
    // The importer gets the same default export as from the package's build for bundlers.
    if (!isEsModule)
      return {
        path: file,
        namespace: isBundledAsEsModule ? ESM_NAMESPACE : NAMESPACE,
        pluginData: entry,
      };
    const url = path.isAbsolute(file) ? pathToFileURL(file).href : encodeURI(file);
    return { path: url, external: true };
  };
  // The bundler resolves a computed path without plugins, so its files are replaced as they load.
  const matches = new Map(
    entries.filter(({ isComputed }) => isComputed).map((each) => [each.target, each]),
  );
  const setup: Plugin['setup'] = (bundler) => {
    for (const namespace of [NAMESPACE, EXPORTS_NAMESPACE])
      bundler.onResolve({ filter: /.*/, namespace }, ({ path: file }) => ({
        path: file,
        external: true,
      }));
    // Node.js finds only some named exports of a CommonJS file. Through this module, all work.
    bundler.onLoad({ filter: /.*/, namespace: NAMESPACE }, ({ path: file }) => ({
      contents: requiring(file.replace(STAND_IN_ENDING, '')),
    }));
    bundler.onLoad({ filter: /.*/, namespace: EXPORTS_NAMESPACE }, ({ path: file }) => ({
      contents: forwardingExports(file.replace(STAND_IN_ENDING, '')),
    }));
    bundler.onResolve({ filter: /.*/, namespace: ESM_NAMESPACE }, ({ path: file, pluginData }) => ({
      path: file,
      namespace: (pluginData as Entry).isEsModule ? EXPORTS_NAMESPACE : NAMESPACE,
    }));
    bundler.onLoad({ filter: /.*/, namespace: ESM_NAMESPACE }, ({ path: file, pluginData }) => ({
      contents: reexporting(file, pluginData as Entry),
      pluginData: pluginData as Entry,
    }));
    onImport(bundler, entries, load);
    if (matches.size === 0) return;
    bundler.onLoad({ filter: /.*/, namespace: 'file' }, ({ path: file }) => {
      const entry = matches.get(file);
      return entry && { contents: entry.isEsModule ? reexporting(file, entry) : requiring(file) };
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

/** `require` adds `__esModule` to the exports of an ES module, where `Object.keys` would list it. */
function forwardingExports(file: string): string {
  return `const all = require(${JSON.stringify(file)});
    Object.defineProperty(exports, "__esModule", { value: true });
    for (const name of Object.keys(all))
      if (name !== "__esModule") Object.defineProperty(exports, name, { enumerable: true, get: () => all[name] });`;
}

function reexporting(file: string, { hasDefault }: Entry): string {
  const quoted = JSON.stringify(file);
  const named = `export * from ${quoted};`;
  if (hasDefault === undefined)
    return `${named} import * as all from ${quoted}; export default all.default;`;
  return hasDefault ? `${named} export { default } from ${quoted};` : named;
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
