/** Gathers the facts by which the files of one package are sent or withheld. */
import path from 'node:path';
import { getOrCreate } from '../../../../../core/lib/collections/get-or-create.ts';
import { existsSync } from '../../../../disk.ts';
import { IgnoreRules } from '../../../source/ignore-rules.ts';
import { toSlashes } from '../../../source/source-filter.ts';
import { isDownloaded, isScript, type PackageFile } from '../installed.ts';
import { BuildOutput, isHidden, pathsTo } from './build-output.ts';
import { isTopSettingsFile, looksLikeCredential } from './credentials.ts';
import { namesPath, runningCode } from './named-files.ts';
import type { PrivatePaths } from './private-paths.ts';
import { sendOrWithhold, type FileFacts } from './send-or-withhold.ts';

export interface JudgedFile extends FileFacts {
  readonly file: PackageFile;
  /** The path that a rule in `.skeinignore` should name: the file, or its ignored directory. */
  readonly part: string;
}

export class PackagePolicy {
  readonly #directory: string;
  readonly #origin: string | undefined;
  readonly #privatePaths: PrivatePaths;
  readonly #rules: IgnoreRules;
  readonly #routes: readonly string[];
  /** The imported files, relative to the package. */
  readonly #imported: ReadonlySet<string>;
  /** The imported scripts and the directories above them. */
  readonly #codePaths: ReadonlySet<string>;

  /** @param origin Where the user edits the package, or undefined for a published one. */
  constructor(
    directory: string,
    origin: string | undefined,
    routes: readonly string[],
    privatePaths: PrivatePaths,
  ) {
    const home = origin ?? directory;
    const names = routes.map((file) => toSlashes(path.relative(directory, file)));
    this.#directory = directory;
    this.#origin = origin;
    this.#privatePaths = privatePaths;
    this.#rules = ownRulesOf(home);
    this.#routes = routes;
    this.#imported = new Set(names);
    this.#codePaths = new Set(names.filter(isScript).flatMap(pathsTo));
  }

  /** Whether a hidden file or directory is considered at all. */
  keepsHidden(name: string): boolean {
    if (this.#origin !== undefined && path.posix.basename(name) === '.git') return false;
    if (isDownloaded(this.#directory) || isTopSettingsFile(name)) return true;
    const isImported = [...this.#imported].some((each) => `${each}/`.startsWith(`${name}/`));
    return isImported || this.#rules.asksFor(name) || this.#rules.asksFor(`${name}/`);
  }

  /** @param files All files of the package, since a directory is private if all its files are. */
  async factsOf(files: readonly PackageFile[]): Promise<JudgedFile[]> {
    const privateFiles = new Set<PackageFile>();
    for (const file of files) if (await this.#isPrivate(file)) privateFiles.add(file);
    const publicNames = files.filter((file) => !privateFiles.has(file)).map(({ name }) => name);
    const publicPaths = new Set(publicNames.filter((name) => !isHidden(name)).flatMap(pathsTo));
    const output = new BuildOutput(this.#directory, [...this.#imported], publicNames);
    const judged = files.map((file): JudgedFile => {
      const { name } = file;
      const isPrivate = privateFiles.has(file);
      const isCredential = isPrivate && looksLikeCredential(file);
      const part = isPrivate ? pathsTo(name).find((each) => !publicPaths.has(each))! : name;
      return {
        file,
        part,
        rule: this.#ruleFor(name),
        isPrivate,
        isCredential,
        use: this.#imported.has(name) ? 'imported' : undefined,
        isBuildOutput: isPrivate && output.includes(name, part),
      };
    });
    return this.#withNamed(judged);
  }

  async #isPrivate(file: PackageFile): Promise<boolean> {
    if (isTopSettingsFile(file.name)) return true;
    if (this.#origin === undefined) return false;
    if (this.#privatePaths.isStray(this.#origin) && looksLikeCredential(file)) return true;
    return this.#privatePaths.has(this.#origin, file.name);
  }

  /** Marks the files that would stay here, although the code names them. */
  async #withNamed(files: JudgedFile[]): Promise<JudgedFile[]> {
    const isOpen = (each: JudgedFile): boolean =>
      each.use === undefined && each.rule !== 'omit' && sendOrWithhold(each) !== 'send';
    if (!files.some(isOpen)) return files;
    const sent = files.filter((each) => sendOrWithhold(each) === 'send');
    const code = await runningCode(
      this.#routes,
      sent.map(({ file }) => file.source),
    );
    const named = new Map<string, boolean>();
    return files.map((each) => {
      const { name } = each.file;
      // A workspace package that loads its `.env` gets the values from the module's environment.
      if (!isOpen(each) || (isTopSettingsFile(name) && !isDownloaded(this.#directory))) return each;
      // A credential in a directory that is sent needs a rule of its own.
      const part = sendOrWithhold(each) === 'withhold' ? name : each.part;
      if (!getOrCreate(named, part, () => namesPath(code, part))) return { ...each, part };
      // What a published package reads is as public as its other files.
      return { ...each, part, use: 'named', isPrivate: this.#origin !== undefined };
    });
  }

  #ruleFor(name: string): FileFacts['rule'] {
    if (this.#rules.asksFor(name)) return 'send';
    // What the author of a published package excludes from `source` is still part of the package.
    if (this.#origin === undefined) return undefined;
    if (this.#isNeededManifest(name)) return 'send';
    if (this.#rules.ignoredBy(name, false, 'tracked') !== undefined) return 'omit';
    const isAskedFor = pathsTo(name)
      .slice(0, -1)
      .some((each) => this.#rules.asksFor(`${each}/`));
    return isAskedFor ? 'send-directory' : undefined;
  }

  /** Node.js reads a package.json to resolve and load the code below it. */
  #isNeededManifest(name: string): boolean {
    const { dir, base } = path.posix.parse(name);
    return base === 'package.json' && (dir === '' || this.#codePaths.has(dir));
  }
}

/** Returns the rules of the `.skeinignore` in a directory. */
export function ownRulesOf(directory: string): IgnoreRules {
  const files = ['.skeinignore'].filter((name) => existsSync(path.join(directory, name)));
  return IgnoreRules.startingAt('').in(directory, '', new Set(files));
}
