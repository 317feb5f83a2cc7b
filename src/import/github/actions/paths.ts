/** Reads the paths and patterns that actions take, and writes them as shell words. */
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { ExpressionProblem, parseTemplate } from '../../../pipeline/expressions/syntax.ts';
import { attempt } from '../../untranslatable.ts';

export const WILDCARD = /[*?[]/;

/** Splits a template into literal text at even positions and `${{ … }}` at odd ones. */
function piecesOf(template: string): string[] {
  const parts = attempt(() => parseTemplate(template), ExpressionProblem);
  // The translation of the template reports the error.
  if (parts === undefined) return [template];
  const pieces = [''];
  for (const { kind, text } of parts) {
    if (kind === 'literal') pieces[pieces.length - 1] += text;
    else pieces.push(`\${{ ${text.trim()} }}`, '');
  }
  return pieces;
}

/** Returns a template with `mask` in place of each expression. */
export function masked(template: string, mask: string): string {
  return piecesOf(template)
    .map((piece, at) => (at % 2 === 0 ? piece : mask))
    .join('');
}

/**
 * Splits a path at the slashes outside expressions, and drops `.` and a leading workspace. The
 * first segment of an absolute path is empty.
 */
export function segmentsOf(path: string): string[] {
  const relative = path.replace(/^\$\{\{\s*github\.workspace\s*\}\}(?=\/|$)/i, '.');
  const segments = [''];
  for (const [at, piece] of piecesOf(relative).entries()) {
    const [first, ...more] = at % 2 === 0 ? piece.split('/') : [piece];
    segments[segments.length - 1] += first!;
    for (const segment of more) segments.push(segment);
  }
  return segments.filter((segment, at) => segment !== '.' && (segment !== '' || at === 0));
}

export function pathOf(segments: readonly string[]): string {
  return segments.length === 0 ? '.' : segments.join('/') || '/';
}

/**
 * Returns a translated template as one shell word, in which a leading `~` is the home directory.
 * @param wildcards Matches the characters that the shell should expand, in one capturing group.
 */
export function shellWord(template: string, wildcards?: RegExp): string {
  const home = /^~(?:\/|$)/.exec(template)?.[0] ?? '';
  const quoted = (text: string): string =>
    (wildcards === undefined ? [text] : text.split(wildcards))
      .map((part, at) => (at % 2 === 1 || part === '' ? part : shellQuote(part)))
      .join('');
  const pieces = piecesOf(template.slice(home.length).replace(/^-/, './-'));
  return home + pieces.map((piece, at) => (at % 2 === 0 ? quoted(piece) : `"${piece}"`)).join('');
}

/** The wildcards of a file pattern, for `shellWord`. */
export const GLOB = /([*?]+|\[[!^]?[\w.-]+\])/;

/** Whether `shellWord` with `GLOB` gives the pattern the meaning that it has for an action. */
export function isPlainGlob(pattern: string): boolean {
  return !/[[\]\\]/.test(masked(pattern, 'x').replaceAll(new RegExp(GLOB, 'g'), ''));
}

/** Returns an extended regular expression for the paths that a pattern matches or contains. */
export function regexOf(segments: readonly string[]): string {
  const parts = segments.map((segment) =>
    segment === '**'
      ? '([^/]*/)*'
      : `${segment
          .split(GLOB)
          .map((part, at) => {
            if (at % 2 === 0) return part.replaceAll(/[.+(){}|^$#]/g, String.raw`\$&`);
            if (part.startsWith('[')) return part.replace('[!', '[^');
            return part.replaceAll('?', '[^/]').replaceAll(/\*+/g, '[^/]*');
          })
          .join('')}/`,
  );
  return String.raw`^(\./)?${parts.join('').replace(/\/$/, '(/|$)')}`;
}
