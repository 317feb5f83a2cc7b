/** Decodes a user's file to text. No encoding is guessed, and no invalid byte is replaced. */

export type Decoded =
  | { readonly text: string }
  | {
      /** The error and its remedy, as a phrase to append to the file name. It quotes no text. */
      readonly fault: string;
    };

const BYTE_ORDER_MARKS: Readonly<Record<string, readonly number[]>> = {
  'utf-8': [0xef, 0xbb, 0xbf],
  'utf-16le': [0xff, 0xfe],
  'utf-16be': [0xfe, 0xff],
};

/**
 * Decodes bytes in the encoding of their byte order mark, or else in the declared one.
 * @param declared A label that `TextDecoder` knows.
 */
export function decodeBytes(bytes: Uint8Array, declared = 'utf-8'): Decoded {
  const [encoding = declared] =
    Object.entries(BYTE_ORDER_MARKS).find(([, mark]) =>
      mark.every((byte, at) => bytes[at] === byte),
    ) ?? [];
  const decoder = new TextDecoder(encoding, { fatal: true });
  try {
    // Without `stream`, some versions of Node.js read windows-1252 as Latin-1.
    return { text: decoder.decode(bytes, { stream: true }) + decoder.decode() };
  } catch {
    const line = firstInvalidLine(bytes, encoding);
    return { fault: `is not ${encoding.toUpperCase()} text (see line ${line}); save it as UTF-8` };
  }
}

/** Is like `decodeBytes`, for a file that consists of lines of text. */
export function decodeText(bytes: Uint8Array, declared?: string): Decoded {
  const decoded = decodeBytes(bytes, declared);
  if ('fault' in decoded) return decoded;
  const { text } = decoded;
  if (text.includes('\0'))
    return { fault: 'has NUL bytes, like UTF-16 without a byte order mark; save it as UTF-8' };
  // Classic Mac OS ended lines with a carriage return alone.
  return { text: text.includes('\n') ? text : text.replaceAll('\r', '\n') };
}

function firstInvalidLine(bytes: Uint8Array, encoding: string): number {
  const [valid = ''] = new TextDecoder(encoding).decode(bytes).split('\ufffd', 1);
  return valid.split('\n').length;
}
