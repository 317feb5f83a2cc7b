/** Gathers the facts by which the files of one package are sent or withheld. */
import path from 'node:path';
import { existsSync } from '../../../../disk.ts';
import { IgnoreRules } from '../../../source/ignore-rules.ts';
import { toSlashes } from '../../../source/source-filter.ts';
import { isDownloaded, isScript, type PackageFile } from '../installed.ts';
import { isTopSettingsFile, looksLikeCredential } from './credentials.ts';
import { namesFile, runningCode } from './named-files.ts';
import type { PrivatePaths } from './private-paths.ts';
import type { FileFacts } from './send-or-withhold.ts';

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
  #code: Promise<string> | undefined;

  /** @param origin Where the user edits the package, or undefined for a published one. */
  constructor(
    directory: string,
    origin: string | undefined,
    routes: readonly string[],
    privatePaths: PrivatePaths,
  ) {
    const home = origin ?? directory;
    const ignoreFiles = ['.skeinignore'].filter((name) => existsSync(path.join(home, name)));
    const names = routes.map((file) => toSlashes(path.relative(directory, file)));
    this.#directory = directory;
    this.#origin = origin;
    this.#privatePaths = privatePaths;
    this.#rules = IgnoreRules.startingAt('').in(home, '', new Set(ignoreFiles));
    this.#routes = routes;
    this.#imported = new Set(names);
    this.#codePaths = new Set(
      names.filter(isScript).flatMap((name) => [name, ...directoriesAbove(name)]),
    );
  }

  /** Whether a hidden file or directory is considered at all. */
  keepsHidden(name: string): boolean {
    if (this.#origin !== undefined && path.posix.basename(name) === '.git') return false;
    if (isDownloaded(this.#directory) || isTopSettingsFile(name)) return true;
    const isImported = [...this.#imported].some((each) => `${each}/`.startsWith(`${name}/`));
    return isImported || this.#rules.asksFor(name) || this.#rules.asksFor(`${name}/`);
  }

  async factsOf(
    file: PackageFile,
  ): Promise<FileFacts & { readonly privatePart: string | undefined }> {
    const { name } = file;
    const privatePart = await this.#privatePart(name);
    const isPrivate = privatePart !== undefined;
    const isCredential = isPrivate && looksLikeCredential(file);
    const isNamed = isCredential && (await this.#isNamed(name));
    return {
      rule: this.#ruleFor(name),
      privatePart,
      isPrivate,
      isCredential,
      use: this.#imported.has(name) ? 'imported' : isNamed ? 'named' : undefined,
      isBuildOutput: isPrivate && this.#codePaths.has(privatePart) && !isHidden(privatePart),
    };
  }

  async #privatePart(name: string): Promise<string | undefined> {
    if (isTopSettingsFile(name)) return name;
    return this.#origin && this.#privatePaths.privatePart(this.#origin, name);
  }

  #ruleFor(name: string): FileFacts['rule'] {
    if (this.#rules.asksFor(name)) return 'send';
    // What the author of a published package excludes from `source` is still part of the package.
    if (this.#origin === undefined) return undefined;
    if (this.#rules.ignoredBy(name, false, 'tracked') !== undefined)
      return this.#isNeededManifest(name) ? 'send' : 'omit';
    const isAskedFor = directoriesAbove(name).some((each) => this.#rules.asksFor(`${each}/`));
    return isAskedFor ? 'send-directory' : undefined;
  }

  /** Node.js reads a package.json to resolve and load the code below it. */
  #isNeededManifest(name: string): boolean {
    const { dir, base } = path.posix.parse(name);
    return base === 'package.json' && (dir === '' || this.#codePaths.has(dir));
  }

  async #isNamed(name: string): Promise<boolean> {
    // A workspace package that loads its `.env` gets the values from the module's environment.
    if (isTopSettingsFile(name) && !isDownloaded(this.#directory)) return false;
    this.#code ??= runningCode(this.#directory, this.#routes);
    return namesFile(await this.#code, name);
  }
}

/** Returns `a` and `a/b` for `a/b/c`. */
function directoriesAbove(name: string): string[] {
  const parts = name.split('/');
  return parts.slice(1).map((_, depth) => parts.slice(0, depth + 1).join('/'));
}

function isHidden(name: string): boolean {
  return name.split('/').some((part) => part.startsWith('.'));
}
