/** Decodes a user's file to text. An ambiguous encoding is reported and never guessed. */

export type Decoded =
  | { readonly text: string }
  | {
      /** The error as a phrase to append to the file name, such as "is not valid UTF-16 text". */
      readonly fault: string;
    };

/**
 * Decodes UTF-8 or UTF-16, with or without a byte-order mark. Legacy encodings such as Latin-1
 * cannot be detected reliably, so they give an error that names the first invalid byte.
 */
export function decodeText(bytes: Uint8Array): Decoded {
  const encoding = encodingOf(bytes);
  if (encoding === 'utf-32') return { fault: 'is UTF-32 text; save it as UTF-8' };
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    // Classic Mac OS ended lines with a carriage return alone.
    return { text: text.includes('\n') ? text : text.replaceAll('\r', '\n') };
  } catch {
    return { fault: encoding === 'utf-8' ? notUtf8(bytes) : 'is not valid UTF-16 text' };
  }
}

/**
 * Decodes UTF-8 or UTF-16, and replaces invalid bytes. It is for files that must not be refused,
 * and for secrets that are validated afterwards, because the errors of `decodeText` quote the text.
 */
export function lenientText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  return new TextDecoder(encoding === 'utf-32' ? 'utf-8' : encoding).decode(bytes);
}

/**
 * Detects the encoding. JSON, YAML and code start with an ASCII character, which has a zero byte in
 * UTF-16.
 */
function encodingOf(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32' {
  const [first, second, third, fourth] = bytes;
  if (first === 0xff && second === 0xfe) return third === 0 && fourth === 0 ? 'utf-32' : 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  if (first === 0 && second === 0) return 'utf-32';
  if (first === 0 && second !== undefined) return 'utf-16be';
  return second === 0 && bytes.length % 2 === 0 ? 'utf-16le' : 'utf-8';
}

function notUtf8(bytes: Uint8Array): string {
  const at = firstOdd(bytes);
  const line = bytes.subarray(0, at).reduce((count, byte) => count + (byte === 0x0a ? 1 : 0), 1);
  const start = Math.max(bytes.lastIndexOf(0x0a, at) + 1, at - 20);
  const end = bytes.indexOf(0x0a, at);
  const near = bytes.subarray(start, Math.min(end === -1 ? bytes.length : end, at + 20));
  const perhaps = new TextDecoder('windows-1252').decode(near).trim();
  return `is not UTF-8 text (line ${line} has the byte 0x${bytes[at]!.toString(16).toUpperCase()}, perhaps in ${JSON.stringify(perhaps)}); save it as UTF-8`;
}

/** Returns the offset at which the longest valid UTF-8 prefix ends. */
function firstOdd(bytes: Uint8Array): number {
  let [good, bad] = [0, bytes.length];
  while (bad - good > 1) {
    const middle = (good + bad) >> 1;
    try {
      // Streaming mode tolerates a character that is split at the end of the prefix.
      new TextDecoder('utf-8', { fatal: true }).decode(bytes.subarray(0, middle), { stream: true });
      good = middle;
    } catch {
      bad = middle;
    }
  }
  // The decoder fails at the ASCII byte after an incomplete sequence, so step back to that
  // sequence.
  while (good > 0 && bytes[good]! < 0x80) good--;
  return good;
}
