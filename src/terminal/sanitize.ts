/**
 * Removes the escape sequences and control characters that a terminal would interpret instead of
 * displaying.
 */
import { randomInt } from 'node:crypto';
import { styleText } from 'node:util';

/* oxlint-disable no-control-regex -- this file exists to match control characters */

/** C0 and C1 controls except tab and line feed, Unicode line separators, and bidirectional controls. */
const CONTROL = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u2028\u2029\p{Bidi_Control}]/gu;
/** CSI sequences move the cursor, erase text and select colours. */
const CSI = /(?:\u001b\[|\u009b)[0-?]*[ -/]*[@-~]/;
/**
 * Matches OSC, DCS, SOS, PM and APC control strings. If such a string is not terminated on the same
 * line, this pattern does not match, and only its opening characters are removed.
 */
const CONTROL_STRING =
  /(?:\u001b[\]PX^_]|[\u0090\u0098\u009d-\u009f])[^\n\u0007\u001b\u0080-\u009f]*(?:\u0007|\u001b\\|\u009c)/;
const SHORT_ESCAPE = /\u001b(?:[()][0-~]|[78=>@-_c])/;
/**
 * Matches everything that is removed. `CONTROL` comes last and matches any remaining control
 * character, so a malformed sequence cannot get through.
 */
const UNSAFE = new RegExp(
  [CSI, CONTROL_STRING, SHORT_ESCAPE, CONTROL].map(({ source }) => source).join('|'),
  'gu',
);
const COLOUR = /^\u001b\[[\d;:]*m$/;
const REDRAW = /^(?:\r|\u001b\[[012]?K)$/;
const UNFINISHED =
  /(?:(?:\u001b\[|\u009b)[0-?]*[ -/]*|(?:\u001b\]|\u009d)[^\n\u0007\u001b\u0080-\u009f]*\u001b?|\u001b[()]?)$/;

/**
 * The prefix that marks Skein's own colour sequences. It is random, so untrusted text cannot
 * imitate it. It is shaped like a colour sequence, so that string width calculations ignore it.
 */
const OWN_STYLE = `\u001b[${Array.from({ length: 5 }, () => randomInt(1000, 10_000)).join(';')};`;

export type Style = Parameters<typeof styleText>[0];

/** Marks text with a style that survives sanitising. The result must be written through a `TerminalOutput`. */
export function styled(style: Style, text: string): string {
  const [open, close] = styleText(style, '|', { validateStream: false })
    .replaceAll('\u001b[', OWN_STYLE)
    .split('|');
  return `${open}${text}${close}`;
}

/**
 * Removes escape sequences and control characters. Tabs, line feeds and the style markers added by
 * `styled` are kept.
 */
export function sanitize(text: string): string {
  return text.replaceAll(UNSAFE, (found) => (found.startsWith(OWN_STYLE) ? found : ''));
}

/** Sanitises text and turns the style markers added by `styled` into real colour sequences. */
export function render(text: string): string {
  return sanitize(text).replaceAll(OWN_STYLE, '\u001b[');
}

export interface LogAllowance {
  /** Whether the module's own colours are kept. */
  readonly colours: boolean;
  /** Whether the module may redraw its current line, as progress bars do. */
  readonly redraw: boolean;
}

/** Sanitises a module's output, except for what `allowed` permits. */
export function sanitizeLog(text: string, allowed: LogAllowance): string {
  return text.replaceAll(UNSAFE, (found) =>
    (allowed.colours && COLOUR.test(found)) || (allowed.redraw && REDRAW.test(found)) ? found : '',
  );
}

/** Returns the incomplete escape sequence at the end of the text, or '' if there is none. */
export function unfinishedSequence(text: string): string {
  return UNFINISHED.exec(text)?.[0] ?? '';
}

export function hasControls(text: string): boolean {
  return text.search(CONTROL) !== -1;
}

/** Writes control characters as `\uXXXX`. Within JSON strings and double-quoted YAML strings this preserves the value. */
export function escapeControls(text: string): string {
  return text.replaceAll(
    CONTROL,
    (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

export function oneLine(text: string): string {
  return sanitize(text).replaceAll(/\s+/g, ' ').trim();
}
