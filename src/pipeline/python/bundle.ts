/**
 * Bundles a Python file with the neighbouring modules and packages that it imports. Other imports
 * are left to the interpreter on the node.
 */
import { createHash } from 'node:crypto';
import path from 'node:path';
import { grouped } from '../../core/text/count.ts';
import { sizeText } from '../../core/text/size.ts';
import { SkeinError } from '../../errors.ts';
import type { Bundle } from '../files/bundles/bundler-output.ts';
import { toSlashes } from '../files/source/source-filter.ts';
import { BUNDLE_BYTES_MAX, PYTHON_FILES_MAX } from '../limits.ts';
import { decodeText } from '../text/decode-text.ts';
import { quote } from '../text/problems.ts';
import { importOf, outlineOf, type Outline, type PythonImport } from './outline.ts';
import type { PythonFiles } from './python-files.ts';
import { PythonSyntaxError } from './statements.ts';

export interface PythonBundle extends Bundle {
  /** The path of the function's file in `files`. */
  readonly entry: string;
  /** The sources, by their path below the directory from which they are imported. */
  readonly files: Readonly<Record<string, string>>;
  /** See `Outline.names`. `exports` has only the functions among them. */
  readonly names: ReadonlySet<string> | undefined;
}

const INIT = '__init__.py';
/** Matches the declaration of an encoding, which must be on one of the first two lines. */
const CODING = /^(?:[ \t\f]*(?:#.*)?\r?\n)??[ \t\f]*#.*?coding[:=][ \t]*([-\w.]+)/;

/**
 * Paths in the bundle are relative and sorted, so the same files give the same text everywhere.
 * @param file The absolute path of the function's file.
 * @param sourceName The path as written in the pipeline, for messages.
 * @throws SkeinError BUNDLE_FAILED, REQUEST_TOO_LARGE
 */
export function bundlePython(
  file: string,
  sourceName: string,
  files: PythonFiles,
): Promise<PythonBundle> {
  return new Bundler(file, sourceName, files).bundle();
}

class Bundler {
  readonly #entry: string;
  readonly #sourceName: string;
  readonly #files: PythonFiles;
  /** The directory against which absolute imports are resolved. */
  #root: string;
  readonly #listings = new Map<string, ReadonlySet<string>>();
  /** The files to bundle. It grows while `bundle` iterates over it. */
  readonly #wanted = new Set<string>();
  readonly #wholePackages = new Set<string>();
  readonly #sources = new Map<string, string>();
  #bytes = 0;

  constructor(entry: string, sourceName: string, files: PythonFiles) {
    this.#entry = entry;
    this.#sourceName = sourceName;
    this.#files = files;
    this.#root = path.dirname(entry);
  }

  async bundle(): Promise<PythonBundle> {
    const outline = await this.#read(this.#entry);
    this.#root = await this.#rootFor(outline);
    this.#wanted.add(this.#entry);
    await this.#resolve(this.#root, this.#inRoot(this.#entry).split('/').slice(0, -1));
    for (const file of this.#wanted)
      await this.#follow(file, file === this.#entry ? outline : await this.#read(file));
    const sorted = Array.from(this.#sources, ([file, text]) => [this.#inRoot(file), text] as const);
    const files = Object.fromEntries(sorted.sort(([a], [b]) => (a < b ? -1 : 1)));
    const entry = this.#inRoot(this.#entry);
    const source = JSON.stringify({ entry, files });
    const bytes = Buffer.byteLength(source);
    this.#checkSize(bytes);
    const hash = createHash('sha256').update(source).digest('hex');
    const exports = outline.functions.toSorted();
    return { hash, source, bytes, exports, entry, files, names: outline.names };
  }

  /**
   * Returns the file's own directory, as for `python steps.py`. A file in a package that imports
   * from that package, or from beside it, gets the root of `python -m package.steps` instead.
   */
  async #rootFor({ imports }: Outline): Promise<string> {
    let above = this.#root;
    while ((await this.#list(above)).has(INIT) && path.dirname(above) !== above)
      above = path.dirname(above);
    const beside = await this.#list(above);
    const needsPackage = imports.some(
      ({ level, module: [name] }) =>
        level > 0 || beside.has(`${name}/`) || beside.has(`${name}.py`),
    );
    return needsPackage ? above : this.#root;
  }

  async #follow(file: string, { imports, computedImports }: Outline): Promise<void> {
    for (const each of imports) await this.#import(file, each);
    if (computedImports === undefined) return;
    // The names are known only at run time, so take every module that they might refer to.
    if (path.dirname(file) !== this.#root) await this.#addPackage(path.dirname(file));
    for (const name of computedImports) await this.#import(file, importOf(name, ['*']));
  }

  async #import(file: string, { level, module, names }: PythonImport): Promise<void> {
    const depth = this.#inRoot(file).split('/').length - 1;
    // Python refuses a relative import that leaves the outermost package.
    if (level > depth) return;
    // The function's own directory is on `sys.path` even if it is a package.
    const absolute = new Set([this.#root, path.dirname(this.#entry)]);
    for (const base of level === 0 ? absolute : [path.resolve(file, '../'.repeat(level))]) {
      const directory = await this.#resolve(base, module);
      if (directory === undefined || directory === this.#root) continue;
      for (const name of names)
        await (name === '*' ? this.#addPackage(directory) : this.#resolve(directory, [name]));
    }
  }

  /**
   * Adds the files that importing a dotted name runs, and returns its directory if it is a package.
   * As in Python, a regular package wins over a module, and that over a namespace package.
   */
  async #resolve(base: string, parts: readonly string[]): Promise<string | undefined> {
    let directory = base;
    for (const part of parts) {
      const names = await this.#list(directory);
      const inner = path.join(directory, part);
      if (names.has(`${part}/`) && (await this.#list(inner)).has(INIT))
        this.#add(path.join(inner, INIT));
      else if (names.has(`${part}.py`)) {
        this.#add(`${inner}.py`);
        return undefined;
      } else if (!names.has(`${part}/`)) return undefined;
      directory = inner;
    }
    return directory;
  }

  /** Adds all modules of a package and of its regular subpackages. */
  async #addPackage(directory: string): Promise<void> {
    if (this.#wholePackages.has(directory)) return;
    this.#wholePackages.add(directory);
    for (const name of await this.#list(directory)) {
      const inner = path.resolve(directory, name);
      if (name.startsWith('.')) continue;
      if (!name.endsWith('/')) this.#add(inner);
      else if ((await this.#list(inner)).has(INIT)) await this.#addPackage(inner);
    }
  }

  #add(file: string): void {
    this.#wanted.add(file);
    if (this.#wanted.size > PYTHON_FILES_MAX)
      throw this.#tooLarge(`more than ${grouped(PYTHON_FILES_MAX)} files`);
  }

  async #list(directory: string): Promise<ReadonlySet<string>> {
    let names = this.#listings.get(directory);
    if (names === undefined)
      this.#listings.set(directory, (names = new Set(await this.#files.list(directory))));
    return names;
  }

  async #read(file: string): Promise<Outline> {
    const fail = (why: string): SkeinError => {
      const shown = toSlashes(path.relative(path.dirname(this.#entry), file));
      return new SkeinError(
        'BUNDLE_FAILED',
        `${this.#sourceName} could not be bundled\n${shown}${why}`,
      );
    };
    const bytes = await this.#files.read(file).catch((error: NodeJS.ErrnoException) => {
      throw fail(
        ` cannot be read: ${error.code === 'EACCES' ? 'permission denied' : error.message}`,
      );
    });
    this.#checkSize((this.#bytes += bytes.length));
    const decoded = decodeText(bytes);
    if ('fault' in decoded) throw fail(` ${decoded.fault}`);
    const { text } = decoded;
    const coding = CODING.exec(text.slice(0, 1000))?.[1] ?? 'utf-8';
    if (!/^utf[-_]?8/i.test(coding) && Buffer.byteLength(text) !== text.length)
      throw fail(` declares the encoding ${quote(coding)}; save it as UTF-8 and remove that line`);
    this.#sources.set(file, text);
    try {
      return outlineOf(text);
    } catch (error) {
      if (!(error instanceof PythonSyntaxError)) throw error;
      throw fail(`:${error.line} SyntaxError: ${error.message}`);
    }
  }

  #inRoot(file: string): string {
    return toSlashes(path.relative(this.#root, file));
  }

  #checkSize(bytes: number): void {
    if (bytes > BUNDLE_BYTES_MAX) throw this.#tooLarge(`more than ${sizeText(BUNDLE_BYTES_MAX)}`);
  }

  #tooLarge(amount: string): SkeinError {
    return new SkeinError(
      'REQUEST_TOO_LARGE',
      `${quote(this.#sourceName)} and the files that it imports are ${amount}, which is the limit. Install large packages on the nodes, or list them in a PEP 723 block`,
      { file: this.#sourceName },
    );
  }
}
