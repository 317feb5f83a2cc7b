/**
 * Converts module output to lines of coloured text. The output is never interpreted as HTML. This
 * file has no side effects.
 */
import Anser, { type AnserJsonEntry } from 'anser';
import { collapseOverwrites, withOnlyColours } from '../../core/lib/terminal-text.ts';

export interface Span {
  readonly text: string;
  /** CSS class names, separated by spaces. */
  readonly look: string;
}

export type Line = readonly Span[];

/**
 * Splits output into lines of spans. A line that was overwritten, as progress bars do, shows its
 * final content. Colours reset at the end of each line, so the rest of the log stays readable if a
 * program dies without resetting them.
 */
export function linesOf(text: string): Line[] {
  const lines = text.split('\n');
  if (lines.at(-1) === '') lines.pop();
  return lines.map(lineOf);
}

/** Returns the last `count` lines that have content. Blank lines and rules such as `-----` do not. */
export function excerptOf(text: string, count: number): Line[] {
  return linesOf(text)
    .filter((line) => !/^\s*(?:[-=_]{4,}\s*)?$/.test(line.map((span) => span.text).join('')))
    .slice(-count);
}

/** Whether a line begins in red, which is how most tools mark an error. */
export function isErrorLine(line: Line): boolean {
  const first = line.find(({ text }) => text.trim() !== '');
  return first !== undefined && /\bansi-(?:bright-)?red(?: |$)/.test(first.look);
}

function lineOf(line: string): Line {
  const seen = withOnlyColours(collapseOverwrites(line));
  if (!seen.includes('\u001b')) return [{ text: printable(seen), look: '' }];
  return Anser.ansiToJson(seen, { use_classes: true, remove_empty: true }).map((part) => ({
    text: printable(part.content),
    look: lookOf(part),
  }));
}

function lookOf({ fg, bg, decorations }: AnserJsonEntry): string {
  // Only named colours have a CSS class. Other colours are shown as normal text.
  return [fg, bg && `${bg}-behind`, ...decorations]
    .filter(
      (name): name is string => typeof name === 'string' && /^ansi-[a-z-]+$|^[a-z]+$/.test(name),
    )
    .join(' ');
}

/** Replaces the remaining control characters with their visible Unicode symbols. */
function printable(text: string): string {
  // oxlint-disable-next-line no-control-regex -- the pattern must match control characters
  return text.replaceAll(/[\u0000-\u0008\u000b-\u001f\u007f]/g, (sign) =>
    String.fromCodePoint(0x2400 + (sign === '\u007f' ? 0x21 : sign.codePointAt(0)!)),
  );
}
