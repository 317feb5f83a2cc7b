/** Makes a bundle load packages from their files instead of containing them. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type { OnResolveResult, Plugin, PluginBuild } from 'esbuild';
import type { PackageImport, Survey } from './survey.ts';

const NAMESPACE = 'skein-package';

/**
 * @param placeOf Returns where a package is at run time, as an absolute path or relative to the
 * bundle. It returns undefined for a package that is bundled.
 */
export function externalPlugin(
  { imports }: Survey,
  placeOf: (directory: string) => string | undefined,
): Plugin {
  const setup: Plugin['setup'] = (bundler) => {
    bundler.onResolve({ filter: /.*/, namespace: NAMESPACE }, ({ path: file }) => ({
      path: file,
      external: true,
    }));
    // Node.js finds only some named exports of a CommonJS file. Through this module, all work.
    bundler.onLoad({ filter: /.*/, namespace: NAMESPACE }, ({ path: file }) => ({
      contents: `module.exports = require(${JSON.stringify(file)});`,
    }));
    onPackageImport(bundler, imports, ({ directory, target, isEsModule, kind }) => {
      const place = placeOf(directory);
      if (place === undefined) return undefined;
      const file = [place, ...path.relative(directory, target).split(path.sep)].join('/');
      if (!isEsModule || kind === 'require-call') return { path: file, namespace: NAMESPACE };
      const url = path.isAbsolute(file) ? pathToFileURL(file).href : encodeURI(file);
      return { path: url, external: true };
    });
  };
  return { name: NAMESPACE, setup };
}

/** Lets `resolve` decide each of these imports. */
export function onPackageImport(
  bundler: PluginBuild,
  imports: readonly PackageImport[],
  resolve: (found: PackageImport) => OnResolveResult | undefined,
): void {
  const known = new Map(
    imports.map((each) => [`${each.kind} ${each.specifier} ${each.importer}`, each]),
  );
  bundler.onResolve({ filter: /^[^.]/ }, ({ kind, path: specifier, importer }) => {
    const found = known.get(`${kind} ${specifier} ${importer}`);
    return found && resolve(found);
  });
}
