/** Detects source files that are probably not what the user expects. */
import { commaList } from '../../../core/text/list.ts';
import { printable, quote } from '../../text/problems.ts';
import { readFileSync } from '../../disk.ts';

/** The maximum number of files that a message lists. */
const NAMED_MAX = 3;
const CHANGES_NAMED_MAX = 10;

/** A Git LFS pointer has a version, a hash and a size, so only files of this size are read. */
const POINTER_BYTES_MIN = 120;
const POINTER_BYTES_MAX = 200;
const POINTER = /^version https:\/\/git-lfs\.github\.com\/spec\/v1\r?\noid sha256:/;

export function listOfPaths(names: readonly string[]): string {
  return commaList(names.map(quote), NAMED_MAX);
}

/** Lists paths that the user has to decide about, so more of them, and in full. */
export function listOfChanges(names: readonly string[]): string {
  const quoted = names.map((name) => `\`${printable(name)}\``);
  return commaList(quoted, CHANGES_NAMED_MAX);
}

export function isLfsPointer(file: string, size: number): boolean {
  if (size < POINTER_BYTES_MIN || size > POINTER_BYTES_MAX) return false;
  try {
    return POINTER.test(readFileSync(file, 'latin1'));
  } catch {
    // The search reports unreadable files, and skips deleted ones.
    return false;
  }
}

export function contentWarnings(
  pointers: readonly string[],
  emptySubmodules: readonly string[],
): string[] {
  const warnings: string[] = [];
  if (pointers.length > 0)
    warnings.push(
      `includes Git LFS pointers instead of their content: ${listOfPaths(pointers)}; run \`git lfs pull\``,
    );
  if (emptySubmodules.length > 0)
    warnings.push(
      `includes empty submodules: ${listOfPaths(emptySubmodules)}; run \`git submodule update --init --recursive\``,
    );
  return warnings;
}

export function conversionWarnings(
  files: readonly { readonly path: string; readonly isConverted?: boolean }[],
): string[] {
  const scripts = files.filter(({ isConverted }) => isConverted).map(({ path }) => path);
  if (scripts.length === 0) return [];
  return [
    `includes scripts with Windows line endings (CRLF), which modules receive with LF: ${listOfPaths(scripts)}; save them with LF, and give them \`eol=lf\` in .gitattributes`,
  ];
}
