/** Decodes a table's bytes. Excel's plain "CSV" is Windows-1252 in Western Europe and the Americas. */
import { decodeText } from '../../text/decode-text.ts';
import { quote } from '../../text/problems.ts';
import { TableProblem, type SheetText } from './table.ts';

/** The characters that a notice shows on each side of the first one that is not ASCII. */
const CONTEXT_LENGTH = 20;

/** Signs that a file is not Windows-1252, in its bytes read as Latin-1. */
const OTHER_ENCODINGS: readonly RegExp[] = [
  // Windows-1252 leaves these bytes undefined.
  /[\x81\x8d\x8f\x90\x9d]/,
  // A part of the file is UTF-8, as when two sheets were joined.
  /[\xc2-\xc5\xcc\xce-\xd1][\x80-\xbf]|[\xe1-\xe8\xea-\xf0][\x80-\xbf]{2}/,
  // Western words have few accented letters in a row, unlike Cyrillic, Greek or Chinese ones.
  /[\xc0-\xff]{5}/,
];

/** @param encoding Applies only if the bytes are neither UTF-8 nor UTF-16. */
export function decodeTable(bytes: Uint8Array, encoding: string | undefined): SheetText {
  const decoded = decodeText(bytes);
  if ('text' in decoded) return { text: decoded.text, warnings: [] };
  if (encoding !== undefined) return { text: decodeAs(bytes, encoding), warnings: [] };
  const latin1 = Buffer.from(bytes).toString('latin1');
  if (bytes.includes(0) || OTHER_ENCODINGS.some((sign) => sign.test(latin1)))
    throw new TableProblem(
      `${decoded.fault}, or set \`encoding\` if the whole file has another one`,
    );
  const text = decodeAs(bytes, 'windows-1252');
  const notice = `is not UTF-8, so it is read as Windows-1252, which gives ${quote(firstNonAsciiValue(text))}; set \`encoding\` to windows-1252 if that is right, or else to the file's encoding`;
  return { text, warnings: [notice] };
}

function decodeAs(bytes: Uint8Array, encoding: string): string {
  try {
    // Without `stream`, some versions of Node.js read windows-1252 as Latin-1.
    const decoder = new TextDecoder(encoding, { fatal: true });
    return decoder.decode(bytes, { stream: true }) + decoder.decode();
  } catch {
    throw new TableProblem(`cannot be read as UTF-8 or as ${quote(encoding)}`);
  }
}

function firstNonAsciiValue(text: string): string {
  // A no-break space would show nothing of the encoding.
  const visible = text.search(/[^\p{ASCII}\s]/u);
  const at = visible === -1 ? text.search(/\P{ASCII}/u) : visible;
  const border = /[,;\t\r\n"]/;
  const before = text
    .slice(Math.max(0, at - CONTEXT_LENGTH), at)
    .split(border)
    .at(-1)!;
  const after = text.slice(at, at + CONTEXT_LENGTH).split(border)[0]!;
  return (before + after).trim();
}
