/** The files of a bundle and their imports, as the bundler has resolved them. */
import path from 'node:path';
import { realOf } from '../../../git/run-git.ts';
import { isWithin } from '../../links.ts';
import { patternFrom } from '../../source/ignore-rules.ts';
import { toSlashes } from '../../source/source-filter.ts';
import type { Built } from '../build.ts';
import { codeByInput, USES_OWN_FILES } from './bundled-code.ts';
import { isDeclaredEsModule, isDownloaded } from './installed.ts';

/** Paths are real and absolute. */
export interface Import {
  readonly importer: string;
  readonly specifier: string;
  readonly kind: string;
  readonly target: string;
  readonly isEsModule: boolean;
  /** Whether the file only matches a computed path, such as `./locales/${name}.js`. */
  readonly isComputed?: boolean;
}

export function isRelative(specifier: string): boolean {
  return /^\.\.?(?:\/|$)/.test(specifier);
}

/** Identifies an import, however it is resolved. */
export function importKey(each: Pick<Import, 'importer' | 'specifier' | 'kind'>): string {
  return `${each.kind}\0${each.specifier}\0${each.importer}`;
}

export class ImportGraph {
  /** The real path of the function's file. */
  readonly entryPoint: string;
  readonly imports: readonly Import[];
  readonly #imports = new Map<string, readonly Import[]>();
  readonly #formats = new Map<string, 'cjs' | 'esm' | undefined>();
  readonly #skeinImporters = new Set<string>();
  readonly #code = new Map<string, string>();

  /** @param skipped The files whose content the build has replaced. */
  constructor(built: Built, base: string, entryPoint: string, skipped: ReadonlySet<string>) {
    const sections = codeByInput(built);
    // The bundler appends the attributes of an import to a file's name, if they differ among imports.
    const fileOf = (input: string): string =>
      path.resolve(base, input.replace(/ with \{.*\}$/, ''));
    const inputs = new Map(Object.keys(built.inputs).map((input) => [fileOf(input), input]));
    const isEsModule = (input: string): boolean =>
      skipped.has(fileOf(input))
        ? isDeclaredEsModule(fileOf(input))
        : built.inputs[input]?.format === 'esm';
    for (const [input, { imports, format }] of Object.entries(built.inputs)) {
      const importer = fileOf(input);
      const bundled = imports.flatMap(({ original, kind, path: imported, external }): Import[] => {
        if (external !== true)
          return [
            {
              importer,
              specifier: original ?? imported,
              kind,
              target: fileOf(imported),
              isEsModule: isEsModule(imported),
            },
          ];
        return matchesOf(imported, importer, inputs.keys()).map((match) => ({
          ...match,
          importer,
          kind: format === 'esm' ? 'dynamic-import' : 'require-call',
          isEsModule: isEsModule(inputs.get(match.target)!),
          isComputed: true,
        }));
      });
      this.#imports.set(importer, bundled);
      if (!skipped.has(importer)) this.#formats.set(importer, format);
      if (imports.some((each) => /^skein(?:\/tasks)?$/.test(each.original ?? each.path)))
        this.#skeinImporters.add(importer);
      this.#code.set(importer, sections.get(input) ?? '');
    }
    this.entryPoint = entryPoint;
    this.imports = [...this.#imports.values()].flat();
  }

  readonly has = (file: string): boolean => this.#imports.has(file);
  readonly importsOf = (file: string): readonly Import[] => this.#imports.get(file) ?? [];
  readonly formatOf = (file: string): 'cjs' | 'esm' | undefined => this.#formats.get(file);
  readonly codeOf = (file: string): string => this.#code.get(file) ?? '';
  readonly usesOwnFiles = (file: string): boolean => USES_OWN_FILES.test(this.codeOf(file));
  readonly importsSkein = (file: string): boolean => this.#skeinImporters.has(file);

  /** Returns these files and all that they reach through the imports that `follows` accepts. */
  reachedFrom(files: readonly string[], follows: (each: Import) => boolean = () => true): string[] {
    const reached = new Set(files);
    for (const file of reached)
      for (const each of this.importsOf(file)) if (follows(each)) reached.add(each.target);
    return [...reached];
  }

  /** Returns the files by which a package is judged, and the bundled code of its own files. */
  partOf(directory: string, imports: readonly Import[]): { files: string[]; code: string } {
    const reached = this.reachedFrom(imports.map(({ target }) => target));
    const inside = reached.filter((file) => isWithin(directory, file));
    // A path inside the package that leads out of it has passed through a symlink.
    const linked = inside
      .flatMap(this.importsOf)
      .filter(
        ({ importer, specifier }) =>
          isRelative(specifier) && isWithin(directory, path.resolve(importer, '..', specifier)),
      )
      .map(({ target }) => target)
      .filter((target) => !isWithin(directory, target));
    const own = [...inside, ...this.reachedFrom(linked, ({ specifier }) => isRelative(specifier))];
    // A workspace package is the user's code, so the packages that it imports count separately.
    return {
      files: isDownloaded(directory) ? reached : own,
      code: own.map(this.codeOf).join('\n'),
    };
  }
}

/** For a computed path, the bundler reports only a pattern. Returns the files that it has matched. */
function matchesOf(
  pattern: string,
  importer: string,
  files: Iterable<string>,
): Pick<Import, 'specifier' | 'target'>[] {
  if (!isRelative(pattern) || !pattern.includes('*')) return [];
  const fixed = pattern.slice(0, pattern.lastIndexOf('/', pattern.indexOf('*')) + 1);
  const directory = realOf(path.resolve(importer, '..', fixed));
  if (directory === undefined) return [];
  const matches = patternFrom(pattern.slice(fixed.length), '');
  return [...files].flatMap((target) => {
    const name = isWithin(directory, target) && toSlashes(path.relative(directory, target));
    return name && matches(name) ? { specifier: fixed + name, target } : [];
  });
}
