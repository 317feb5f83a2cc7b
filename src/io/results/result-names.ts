/**
 * Chooses file names for the results of a run that are downloaded into one directory. If two
 * results have the same name, each is prefixed with its module's name. This also applies if two
 * modules declare the same file name but only one of them produced the file.
 */
import { intermediateFiles } from '../../core/cell/state/files/copies.ts';
import { filesOf } from '../../core/cell/spec/files/files.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { belowPattern, isVariable } from '../../core/lib/paths/output-pattern.ts';
import type { ResultMaker } from '../artifact-paths.ts';

/** A final output of a run: one that no other module takes as an input. */
export interface ResultOutput {
  /** The index of the module in the run's specification. */
  readonly module: number;
  readonly output: string;
  /** The path or glob of the output's files, relative to the working directory. */
  readonly pattern: string;
}

/** A file that belongs to a final output. */
export interface ResultFile {
  /** The module or `foreach` item that produced the file. */
  readonly maker: ResultMaker;
  readonly output: string;
  /**
   * The file's path in the working directory, without the literal prefix of the output's pattern.
   */
  readonly path: string;
  /** Whether the file stays in its directory if it is renamed. */
  readonly keepsDirectory?: boolean;
}

export function resultOutputs({ modules }: RunSpec): ResultOutput[] {
  const taken = new Set(
    modules.flatMap((module) =>
      intermediateFiles(module).map((input) => `${input.module} ${input.output}`),
    ),
  );
  return modules.flatMap((module, position) =>
    filesOf(module)
      .outputs.filter(({ name }) => !taken.has(`${position} ${name}`))
      .map(({ name, pattern }) => ({ module: position, output: name, pattern })),
  );
}

/** Characters that are replaced when the name of a module or output becomes part of a file name. */
const UNNAMABLE = /[/\\\0]/g;

/** Returns the key for detecting collisions. Some file systems are case-insensitive. */
export function keyOf(path: string): string {
  return path.toLowerCase();
}

export class ResultNames {
  /**
   * Maps each path to the outputs that have a file there. `#folders` maps each path to the outputs
   * that have a directory there.
   */
  readonly #files = new Map<string, Set<string>>();
  readonly #folders = new Map<string, Set<string>>();
  readonly #given = new Set<string>();
  readonly #items: ReadonlyMap<string, number>;

  /** @param views All modules of the run. */
  constructor(
    { modules }: RunSpec,
    views: readonly ResultMaker[],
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
      // Skip outputs whose file name cannot be predicted: globs, and paths that turned out to be
      // directories.
      if (isVariable(pattern) || (found.get(`${name} ${output}`) ?? file) !== file) continue;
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

  /**
   * Assigns a unique path, separated by `/`, to a file. Call it once per file, in pipeline order.
   */
  nameOf({ maker, output, path, keepsDirectory }: ResultFile): string {
    const makers = [...(this.#files.get(keyOf(path)) ?? [])];
    const isTwice = makers.some(
      (other) => other.startsWith(`${maker.name} `) && other !== `${maker.name} ${output}`,
    );
    const module = this.#moduleName(maker);
    const prefix = isTwice ? `${module}-${output.replaceAll(UNNAMABLE, '_')}` : module;
    const isShared = makers.length > 1 || this.#folders.has(keyOf(path)) || this.#isBelowFile(path);
    const at = keepsDirectory === true && !this.#isBelowFile(path) ? path.lastIndexOf('/') + 1 : 0;
    const wanted = isShared ? `${path.slice(0, at)}${prefix}-${path.slice(at)}` : path;
    let name = wanted;
    for (let again = 2; this.#given.has(keyOf(name)); again++) name = `${wanted}~${again}`;
    this.#given.add(keyOf(name));
    return name;
  }

  /**
   * Returns the download path for a directory. Directories of the same name from different modules
   * are merged. If the name collides with a file, the directory is prefixed with its module's name.
   */
  folderOf({ maker, path }: Pick<ResultFile, 'maker' | 'path'>): string {
    const isFile = this.#files.has(keyOf(path)) || this.#isBelowFile(path);
    return isFile ? `${this.#moduleName(maker)}-${path}` : path;
  }

  /**
   * Returns the file name prefix of a module. Item numbers are zero-padded (`encode-07`), so that
   * the names sort in order.
   */
  #moduleName({ name, item }: ResultMaker): string {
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
