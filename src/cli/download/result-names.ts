/**
 * How the results of a run are called when all of them go into one folder. A file keeps its name. Where two results have the
 * same one, each has its module in front; so it is too when only one of them was made, as far as the pipeline tells.
 */
import { takenFiles } from '../../core/cell/state/copies.ts';
import { filesOf } from '../../core/cell/spec/files.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import type { ModuleJson } from '../../io/http/views/runs.ts';

/** An output that no other module takes: the run gives it to whoever submitted it. */
export interface ResultOutput {
  /** Position of its module. */
  readonly module: number;
  readonly output: string;
  /** Of its files, relative to the work folder. */
  readonly pattern: string;
}

/** A file that was made. */
export interface ResultFile {
  /** The module or the item that made it. */
  readonly maker: ModuleJson;
  readonly output: string;
  /** As it lies in the work folder, below what its pattern names for certain. */
  readonly path: string;
}

export function resultOutputs({ modules }: RunSpec): ResultOutput[] {
  const taken = new Set(
    modules.flatMap((module) =>
      takenFiles(module).map((input) => `${input.module} ${input.output}`),
    ),
  );
  return modules.flatMap((module, position) =>
    filesOf(module)
      .outputs.filter(({ name }) => !taken.has(`${position} ${name}`))
      .map(({ name, pattern }) => ({ module: position, output: name, pattern })),
  );
}

const GLOB = /[*?[\]{}]|[!@+]\(/;

/** `out/*.jpg` names `out` for certain: what is in there is `a.jpg`, and not `out/a.jpg`. */
export function belowPattern(file: string, pattern: string): string {
  const { named, hasGlob } = certainOf(pattern);
  if (named !== '' && file.startsWith(`${named}/`)) return file.slice(named.length + 1);
  return hasGlob ? file : file.slice(file.lastIndexOf('/') + 1);
}

/** The same of a folder; '' when the pattern names it, or one in it: what it holds lies directly among the results. */
export function folderBelowPattern(folder: string, pattern: string): string {
  return `${certainOf(pattern).named}/`.startsWith(`${folder}/`)
    ? ''
    : belowPattern(folder, pattern);
}

function certainOf(pattern: string): { readonly named: string; readonly hasGlob: boolean } {
  const parts = pattern.split('/').filter((part) => part !== '' && part !== '.');
  const glob = parts.findIndex((part) => GLOB.test(part));
  return { named: (glob === -1 ? parts : parts.slice(0, glob)).join('/'), hasGlob: glob !== -1 };
}

/** In the name of a module or an output, which becomes a part of a file's. */
const UNNAMABLE = /[/\\\0]/g;

/** On some file systems names that differ in case are one. */
function keyOf(path: string): string {
  return path.toLowerCase();
}

export class ResultNames {
  /** Who leaves a file of this name, or a folder. */
  readonly #files = new Map<string, Set<string>>();
  readonly #folders = new Map<string, Set<string>>();
  readonly #given = new Set<string>();
  readonly #items: ReadonlyMap<string, number>;

  /** @param views all modules of the run. */
  constructor(
    { modules }: RunSpec,
    views: readonly ModuleJson[],
    outputs: readonly ResultOutput[],
    files: readonly ResultFile[],
  ) {
    this.#items = new Map(views.map(({ name, items }) => [name, items ?? 0]));
    for (const { maker, output, path } of files) this.#add(path, `${maker.name} ${output}`);
    const found = new Map(
      files.map(({ maker, output, path }) => [`${maker.item?.of ?? maker.name} ${output}`, path]),
    );
    for (const { module, output, pattern } of outputs) {
      const { name, foreach } = modules[module]!;
      const file = belowPattern(pattern, pattern);
      // What it is called is not known before, or it turned out to be a folder.
      if (GLOB.test(pattern) || (found.get(`${name} ${output}`) ?? file) !== file) continue;
      const items = Array.from({ length: this.#items.get(name) ?? 0 }, (_, at) => `${name}[${at}]`);
      for (const maker of foreach === undefined ? [name] : items)
        this.#add(file, `${maker} ${output}`);
    }
  }

  #add(path: string, maker: string): void {
    note(this.#files, path, maker);
    for (let end = path.lastIndexOf('/'); end !== -1; end = path.lastIndexOf('/', end - 1))
      note(this.#folders, path.slice(0, end), maker);
  }

  /** Once for each file, in the order of the pipeline. @returns with `/`. */
  nameOf({ maker, output, path }: ResultFile): string {
    const makers = [...(this.#files.get(keyOf(path)) ?? [])];
    const isTwice = makers.some(
      (other) => other.startsWith(`${maker.name} `) && other !== `${maker.name} ${output}`,
    );
    const module = this.#moduleName(maker);
    const prefix = isTwice ? `${module}-${output.replaceAll(UNNAMABLE, '_')}` : module;
    const isShared = makers.length > 1 || this.#folders.has(keyOf(path)) || this.#isBelowFile(path);
    const wanted = isShared ? `${prefix}-${path}` : path;
    let name = wanted;
    for (let again = 2; this.#given.has(keyOf(name)); again++) name = `${wanted}~${again}`;
    this.#given.add(keyOf(name));
    return name;
  }

  /** Modules share folders. Where a file has the name of one, it goes where the files in it go. */
  folderOf({ maker, path }: Pick<ResultFile, 'maker' | 'path'>): string {
    const isFile = this.#files.has(keyOf(path)) || this.#isBelowFile(path);
    return isFile ? `${this.#moduleName(maker)}-${path}` : path;
  }

  /** `encode-07` for an item: as many digits as the last one has, so that they are in order. */
  #moduleName({ name, item }: ModuleJson): string {
    if (item === null) return name.replaceAll(UNNAMABLE, '_');
    const digits = String(Math.max(0, (this.#items.get(item.of) ?? 0) - 1)).length;
    return `${item.of.replaceAll(UNNAMABLE, '_')}-${String(item.index).padStart(digits, '0')}`;
  }

  #isBelowFile(path: string): boolean {
    for (let end = path.lastIndexOf('/'); end !== -1; end = path.lastIndexOf('/', end - 1))
      if (this.#files.has(keyOf(path.slice(0, end)))) return true;
    return false;
  }
}

function note(makers: Map<string, Set<string>>, path: string, maker: string): void {
  const key = keyOf(path);
  makers.set(key, (makers.get(key) ?? new Set()).add(maker));
}
