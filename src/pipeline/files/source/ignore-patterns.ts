/** Reads and rewrites patterns in the syntax of `.gitignore`. The web UI uses this file too. */
import { REPLACED_DIRECTORY } from '../../../core/lib/paths/system-files.ts';
import { SkeinError } from '../../../errors.ts';
import { decodeText } from '../../text/decode-text.ts';

/**
 * Files that are ignored by default because they may contain secrets or replaced results. They are
 * uploaded only if git tracks them or `source` names them explicitly.
 */
export const IGNORED_BY_DEFAULT = ['.git', '.env', REPLACED_DIRECTORY];
const LINE_FEED = 0x0a;

/**
 * Decodes an ignore file. Windows PowerShell writes UTF-16, which counts only for `.skeinignore`,
 * because Git's own files must mean what they mean to Git.
 * @throws SkeinError PIPELINE_INVALID if a `.skeinignore` is not valid text, since a pattern that
 * matches nothing would let its files be uploaded.
 */
export function ignoreFileText(file: string, bytes: Uint8Array): string {
  if (!/(?:^|[\\/])\.skeinignore$/.test(file)) return new TextDecoder().decode(bytes);
  const decoded = hasAppendedUtf8(bytes)
    ? { fault: 'is partly in UTF-16; save all of it as UTF-8' }
    : decodeText(bytes);
  if ('fault' in decoded) throw new SkeinError('PIPELINE_INVALID', `${file} ${decoded.fault}`);
  return decoded.text;
}

/** Lines in UTF-8 that were appended to UTF-16 can be valid UTF-16, with other characters. */
function hasAppendedUtf8(bytes: Uint8Array): boolean {
  // In UTF-16, a zero byte stands beside each line feed.
  return bytes.includes(0) && bytes.at(-1) === LINE_FEED && bytes.at(-2) !== 0;
}

/** Returns the patterns of an ignore file in `folder`, relative to the top directory. */
export function patternsIn(text: string, folder: string): string[] {
  return text
    .replace(/^\ufeff/, '')
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '' && !line.startsWith('#'))
    .map((line) => rebased(line, folder));
}

/**
 * Rewrites a pattern from an ignore file in `folder` so that it is relative to the top directory.
 */
export function rebased(line: string, folder: string): string {
  if (folder === '') return line;
  const isNegative = line.startsWith('!');
  const pattern = isNegative ? line.slice(1) : line;
  // A slash anywhere but at the end anchors a pattern to its directory.
  const isBound = /\/(?!\s*$)/.test(pattern);
  const rest = isBound ? pattern.replace(/^\//, '') : `**/${pattern}`;
  return `${isNegative ? '!' : ''}/${literal(folder)}/${rest}`;
}

/** Escapes a path so that, as a pattern, it matches only itself. */
export function literal(where: string): string {
  return where.replaceAll(/[\\*?[\]!# ]/g, String.raw`\$&`);
}
