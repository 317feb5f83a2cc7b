/** Bundles a file, and finds the packages that may not work inside that bundle. */
import path from 'node:path';
import type { BuildOptions, Plugin } from 'esbuild';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { currentBoundary, realpathSync } from '../../../disk.ts';
import { isWithin } from '../../links.ts';
import { buildFile, failedFiles, INSPECTED, withPlugin, type Built } from '../build.ts';
import { ImportGraph, type Import } from './import-graph.ts';
import {
  externalNames,
  findPackage,
  importablePackage,
  isDownloaded,
  packageNameOf,
  type Package,
} from './installed.ts';
import { NodeImports } from './node-imports.ts';

/** A module from which the bundler lets any name be imported. */
const ANY_EXPORTS = 'export * from "node:os"; export default 0;';

export interface Survey {
  readonly file: string;
  readonly options: BuildOptions;
  /** It is incomplete if a suspect is `unbundleable`. */
  readonly built: Built;
  /** The imports as the bundler resolves them. */
  readonly graph: ImportGraph;
  /** The imports as Node.js resolves them. */
  readonly node: NodeImports;
  /** The imports of `graph` that name a package. */
  readonly imports: readonly PackageImport[];
  readonly suspects: readonly Suspect[];
}

/** An import that leads into another package. */
export interface PackageImport extends Import, Package {}

export interface Suspect extends Package {
  /** With `own-files-by-path`, the suspicious code is imported only by its path. */
  readonly reason: 'named' | 'unbundleable' | 'own-files' | 'own-files-by-path';
  /** The user's imports of the package. */
  readonly imports: readonly PackageImport[];
  /** The bundled code of the package's own files. */
  readonly code: string;
}

/**
 * Returns only the bundle where no package may be sent.
 * @throws SkeinError BUNDLE_FAILED unless leaving packages out would help.
 */
export async function surveyImports(
  file: string,
  options: BuildOptions,
): Promise<Survey | Pick<Survey, 'built'>> {
  // A node that compiles a commit must not run its code, which choosing packages does.
  if (currentBoundary() !== undefined) return { built: await buildFile(file, options) };
  const base = realpathSync(path.dirname(file));
  const named = externalNames(base);
  const { built, skipped, failure } = await buildSkipping(file, options, base);
  const graph = new ImportGraph(built, base, realpathSync(file), skipped);
  const imports = importsByName(graph, base);

  const suspects = new Map<string, Suspect>();
  // A file that only other skipped files import is no longer part of the build.
  const unexplained = new Set([...skipped].filter(graph.has));
  const direct = imports.filter(({ importer }) => isUsersFile(importer, base));
  for (const [directory, own] of Map.groupBy(direct, (each) => each.directory)) {
    const { name } = own[0]!;
    const { files, code } = graph.partOf(directory, own);
    for (const each of files) unexplained.delete(each);
    const add = (reason: Suspect['reason']): void =>
      void suspects.set(directory, { name, directory, reason, imports: own, code });
    if (named.has(name)) add('named');
    else if (files.some((each) => skipped.has(each))) add('unbundleable');
    else if (isSuspicious(files, graph)) add('own-files');
  }
  if (unexplained.size > 0) throw failure;
  for (const name of named)
    for (const directory of directoriesOf(name, imports, built.code, base))
      if (!suspects.has(directory))
        suspects.set(directory, { name, directory, reason: 'named', imports: [], code: '' });
  for (const suspect of suspectsByPath(graph, base))
    if (!suspects.has(suspect.directory)) suspects.set(suspect.directory, suspect);
  if (suspects.size === 0) return { built };
  const node = new NodeImports(graph);
  return { file, options, built, graph, node, imports, suspects: [...suspects.values()] };
}

/** Only inside the bundle does `skein` lead to the stand-in that knows the tasks. */
function isSuspicious(files: readonly string[], graph: ImportGraph): boolean {
  return files.some(graph.usesOwnFiles) && !files.some(graph.importsSkein);
}

/** Finds the suspicious packages among those that the user's code imports in any way. */
function suspectsByPath(graph: ImportGraph, base: string): Suspect[] {
  const found = new Map<string, Package | undefined>();
  const imports = graph.imports.flatMap((each): PackageImport[] => {
    if (!isUsersFile(each.importer, base)) return [];
    const inner = path.dirname(each.target);
    const owner = getOrCreate(found, inner, () => importablePackage(inner, base));
    if (owner === undefined || owner.name === 'skein') return [];
    const isInner = [base, each.importer].some((place) => isWithin(owner.directory, place));
    return isInner ? [] : [{ ...each, ...owner }];
  });
  return Array.from(Map.groupBy(imports, (each) => each.directory)).flatMap(([directory, own]) => {
    const { files, code } = graph.partOf(directory, own);
    if (!isSuspicious(files, graph)) return [];
    return { name: own[0]!.name, directory, reason: 'own-files-by-path', imports: own, code };
  });
}

/** A named package counts if any file imports it, or has its name in a string, as for a plugin. */
function directoriesOf(
  name: string,
  imports: readonly PackageImport[],
  code: string,
  base: string,
): string[] {
  const isMentioned = [`"${name}"`, `"${name}/`, `\`${name}/`].some((text) => code.includes(text));
  const mentioned = isMentioned ? findPackage(name, base) : undefined;
  const imported = imports.filter((each) => each.name === name).map(({ directory }) => directory);
  return imported.concat(mentioned ?? []);
}

/** The path is taken from `base`, because the user's project may itself be an installed package. */
function isUsersFile(file: string, base: string): boolean {
  return !isDownloaded(path.relative(base, file));
}

/** If the build fails, repeats it without addons and without the packages' files that have errors. */
async function buildSkipping(
  file: string,
  options: BuildOptions,
  base: string,
): Promise<{ built: Built; skipped: ReadonlySet<string>; failure?: unknown }> {
  const skipped = new Set<string>();
  const skipping: Plugin = {
    name: 'skein-skip',
    setup: (bundler) =>
      bundler.onLoad({ filter: /.*/, namespace: 'file' }, ({ path: loaded }) => {
        if (/\.(?:node|wasm)$/.test(loaded)) skipped.add(loaded);
        return skipped.has(loaded) ? { contents: ANY_EXPORTS } : undefined;
      }),
  };
  const lenient = { ...withPlugin(options, skipping), ...INSPECTED };
  let failure: unknown;
  for (;;) {
    try {
      const built = await buildFile(file, failure === undefined ? options : lenient);
      return { built, skipped, failure };
    } catch (error) {
      const more = failedFiles((error as Error).cause)
        .map((each) => path.resolve(base, each))
        .filter((each) => !isUsersFile(each, base) && !skipped.has(each));
      if (more.length === 0 && failure !== undefined) throw error;
      for (const each of more) skipped.add(each);
      failure ??= error;
    }
  }
}

function importsByName(graph: ImportGraph, base: string): PackageImport[] {
  const found = new Map<string, string | undefined>();
  return graph.imports.flatMap((each) => {
    const name = packageNameOf(each.specifier);
    if (name === undefined || name === 'skein') return [];
    const from = path.dirname(each.importer);
    const directory = getOrCreate(found, `${name} ${from}`, () => findPackage(name, from));
    if (directory === undefined || !isWithin(directory, each.target) || isWithin(directory, base))
      return [];
    return [{ ...each, name, directory }];
  });
}
