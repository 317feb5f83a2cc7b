/** What a module printed, as lines with colours. Pure: never markup, whatever was printed. */
import Anser, { type AnserJsonEntry } from 'anser';
import { lastWritten } from '../../core/lib/seen-text.ts';

export interface Span {
  readonly text: string;
  /** Names of classes. */
  readonly look: string;
}

export type Line = readonly Span[];

/**
 * A line that was written over (progress bars do) is what stood there last. Colours end with the line: programs that die in the
 * middle of a colour leave the rest readable.
 */
export function linesOf(text: string): Line[] {
  const lines = text.split('\n');
  if (lines.at(-1) === '') lines.pop();
  return lines.map(lineOf);
}

function lineOf(line: string): Line {
  const seen = lastWritten(line);
  if (!seen.includes('\u001b')) return [{ text: printable(seen), look: '' }];
  return Anser.ansiToJson(seen, { use_classes: true, remove_empty: true }).map((part) => ({
    text: printable(part.content),
    look: lookOf(part),
  }));
}

function lookOf({ fg, bg, decorations }: AnserJsonEntry): string {
  // Only colours that have a name have a class; all others are text as usual.
  return [fg, bg && `${bg}-behind`, ...decorations]
    .filter(
      (name): name is string => typeof name === 'string' && /^ansi-[a-z-]+$|^[a-z]+$/.test(name),
    )
    .join(' ');
}

/** Other control characters are shown, not obeyed. */
function printable(text: string): string {
  // oxlint-disable-next-line no-control-regex -- these are what it is about
  return text.replaceAll(/[\u0000-\u0008\u000b-\u001f\u007f]/g, (sign) =>
    String.fromCodePoint(0x2400 + (sign === '\u007f' ? 0x21 : sign.codePointAt(0)!)),
  );
}
