/** Tells a package's build output from the other files that git ignores. */
import path from 'node:path';
import { isScript, manifestOf } from '../installed.ts';

const COMPILED = /\.(?:node|wasm|so(?:\.\d+)*|dylib|dll)$/;
/** Matches the files that a compiler writes beside their source. */
const EMITTED = /\.(?:[cm]?js(?:\.map)?|d\.[cm]?ts)$/;
/** Matches the files from which such a script can be generated. */
const SOURCE = /\.(?:[cm]?ts|[jt]sx|coffee|res|pegjs|peggy|jison|ne|proto|vue|svelte)$/;

export class BuildOutput {
  /** The imported code, and the directories above it. */
  readonly #code: ReadonlySet<string>;
  /** The scripts that the manifest names, and the directories above them. */
  readonly #exported: ReadonlySet<string>;
  /** The public source files, without their extensions. */
  readonly #sources: ReadonlySet<string>;
  readonly #isAllPrivate: boolean;

  /** All names are relative to the package's directory. */
  constructor(directory: string, imported: readonly string[], publicNames: readonly string[]) {
    const { main = 'index.js', exports, imports, bin } = manifestOf(directory);
    const targets = textsIn([main, exports, imports, bin]).map((each) =>
      path.posix.normalize(each),
    );
    // `main` may omit the extension.
    const scripts = targets.map((each) => (path.posix.extname(each) === '' ? `${each}.js` : each));
    const code = imported.filter((name) => isScript(name) || COMPILED.test(name));
    this.#exported = new Set(scripts.filter(isScript).flatMap(pathsTo));
    this.#code = new Set(code.flatMap(pathsTo));
    const sources = publicNames.filter((name) => SOURCE.test(name));
    this.#sources = new Set(sources.map((name) => name.replace(SOURCE, '')));
    this.#isAllPrivate = publicNames.length === 0;
  }

  /** @param part The shortest beginning of the name under which all files are private. */
  includes(name: string, part: string): boolean {
    if (COMPILED.test(name) || this.#exported.has(part)) return true;
    if (EMITTED.test(name) && this.#sources.has(name.replace(EMITTED, ''))) return true;
    // A single ignored script, such as `config.local.js`, may be anything.
    return this.#code.has(part) && !isHidden(part) && (part !== name || this.#isAllPrivate);
  }
}

/** Returns `a`, `a/b` and `a/b/c` for `a/b/c`. */
export function pathsTo(name: string): string[] {
  const parts = name.split('/');
  return parts.map((_, depth) => parts.slice(0, depth + 1).join('/'));
}

export function isHidden(name: string): boolean {
  return name.split('/').some((part) => part.startsWith('.'));
}

function textsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : [];
}
