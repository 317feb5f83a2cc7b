/** Bundles a file, and finds the packages that may not work inside that bundle. */
import path from 'node:path';
import type { BuildOptions, Plugin } from 'esbuild';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { currentBoundary, realpathSync } from '../../../disk.ts';
import { buildFile, failedFiles, INSPECTED, withPlugin, type Built } from '../build.ts';
import { codeByInput, USES_OWN_FILES } from './bundled-code.ts';
import {
  externalNames,
  findPackage,
  isDeclaredEsModule,
  isDownloaded,
  packageNameOf,
} from './installed.ts';

/** A module from which the bundler lets any name be imported. */
const ANY_EXPORTS = 'export * from "node:os"; export default 0;';

export interface Survey {
  readonly file: string;
  readonly options: BuildOptions;
  /** It is incomplete if a suspect is `unbundleable`. */
  readonly built: Built;
  readonly imports: readonly PackageImport[];
  readonly suspects: readonly Suspect[];
}

/** An import that leads into another package. Paths are real and absolute. */
export interface PackageImport {
  readonly importer: string;
  readonly specifier: string;
  readonly kind: string;
  readonly target: string;
  readonly isEsModule: boolean;
  readonly name: string;
  readonly directory: string;
}

export interface Suspect {
  readonly name: string;
  readonly directory: string;
  readonly reason: 'named' | 'unbundleable' | 'own-files';
  /** The user's imports of the package. */
  readonly imports: readonly PackageImport[];
  /** The bundled code of the package's own files. */
  readonly code: string;
}

/** @throws SkeinError BUNDLE_FAILED unless leaving packages out would help. */
export async function surveyImports(file: string, options: BuildOptions): Promise<Survey> {
  const plain = { file, options, imports: [], suspects: [] };
  // A node that compiles a commit must not run its code, which choosing packages does.
  if (currentBoundary() !== undefined) return { ...plain, built: await buildFile(file, options) };
  const base = realpathSync(path.dirname(file));
  const named = externalNames(base);
  const { built, skipped, failure } = await buildSkipping(file, options, base);
  const imports = packageImports(built, base, skipped);
  if (imports.length + named.size === 0 && failure === undefined) return { ...plain, built };

  const graph = new ImportGraph(built, base);
  const suspects = new Map<string, Suspect>();
  // A file that only other skipped files import is no longer part of the build.
  const unexplained = new Set([...skipped].filter(graph.has));
  const direct = imports.filter(({ importer }) => isUsersFile(importer, base));
  for (const [directory, own] of Map.groupBy(direct, (each) => each.directory)) {
    const { name } = own[0]!;
    const isOwn = (each: string): boolean => isInside(each, directory);
    // A workspace package is the user's code, so the packages that it imports count separately.
    const files = graph.reachedFrom(own).filter((each) => isDownloaded(directory) || isOwn(each));
    for (const each of files) unexplained.delete(each);
    const code = files.filter(isOwn).map(graph.codeOf).join('\n');
    const add = (reason: Suspect['reason']): void =>
      void suspects.set(directory, { name, directory, reason, imports: own, code });
    if (named.has(name)) add('named');
    else if (files.some((each) => skipped.has(each))) add('unbundleable');
    // Only inside the bundle does `skein` lead to the stand-in that knows the tasks.
    else if (files.some(graph.usesOwnFiles) && !files.some(graph.importsSkein)) add('own-files');
  }
  if (unexplained.size > 0) throw failure;
  for (const name of named)
    for (const directory of directoriesOf(name, imports, built.code, base))
      if (!suspects.has(directory))
        suspects.set(directory, { name, directory, reason: 'named', imports: [], code: '' });
  return { file, options, built, imports, suspects: [...suspects.values()] };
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

function isInside(file: string, directory: string): boolean {
  return (file + path.sep).startsWith(directory + path.sep);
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

function packageImports(
  { inputs }: Built,
  base: string,
  skipped: ReadonlySet<string>,
): PackageImport[] {
  const found = new Map<string, string | undefined>();
  return Object.entries(inputs).flatMap(([input, { imports }]) =>
    imports.flatMap(({ original: specifier = '', kind, path: imported, external }) => {
      const name = packageNameOf(specifier);
      if (name === undefined || name === 'skein' || external === true) return [];
      const [importer, target] = [path.resolve(base, input), path.resolve(base, imported)];
      const from = path.dirname(importer);
      const directory = getOrCreate(found, `${name} ${from}`, () => findPackage(name, from));
      if (directory === undefined || !isInside(target, directory) || isInside(base, directory))
        return [];
      const isEsModule = skipped.has(target)
        ? isDeclaredEsModule(target)
        : inputs[imported]?.format === 'esm';
      return [{ importer, specifier, kind, target, isEsModule, name, directory }];
    }),
  );
}

class ImportGraph {
  readonly #imports = new Map<string, readonly string[]>();
  readonly #skeinImporters = new Set<string>();
  readonly #code = new Map<string, string>();

  constructor(built: Built, base: string) {
    const sections = codeByInput(built);
    for (const [input, { imports }] of Object.entries(built.inputs)) {
      const file = path.resolve(base, input);
      const bundled = imports.filter(({ external }) => external !== true);
      this.#imports.set(
        file,
        bundled.map((each) => path.resolve(base, each.path)),
      );
      if (imports.some((each) => /^skein(?:\/tasks)?$/.test(each.original ?? each.path)))
        this.#skeinImporters.add(file);
      this.#code.set(file, sections.get(input) ?? '');
    }
  }

  readonly has = (file: string): boolean => this.#imports.has(file);
  readonly codeOf = (file: string): string => this.#code.get(file) ?? '';
  readonly usesOwnFiles = (file: string): boolean => USES_OWN_FILES.test(this.codeOf(file));
  readonly importsSkein = (file: string): boolean => this.#skeinImporters.has(file);

  reachedFrom(imports: readonly PackageImport[]): string[] {
    const reached = new Set(imports.map(({ target }) => target));
    for (const file of reached) for (const next of this.#imports.get(file) ?? []) reached.add(next);
    return [...reached];
  }
}
