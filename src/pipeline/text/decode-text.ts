/** Bytes of whatever people saved, to text. What cannot be told for certain is refused by name, never guessed. */

export type Decoded =
  | { readonly text: string }
  | {
      /** What is wrong, as the rest of a sentence about the file. */
      readonly fault: string;
    };

/**
 * Understands UTF-8 and UTF-16, with a byte-order mark or without. Old code pages look alike, so their letters cannot be
 * told: the fault names the first of them.
 */
export function decodeText(bytes: Uint8Array): Decoded {
  const encoding = encodingOf(bytes);
  if (encoding === 'utf-32') return { fault: 'is UTF-32 text: save it as UTF-8' };
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    // Old Macs ended lines with a carriage return alone.
    return { text: text.includes('\n') ? text : text.replaceAll('\r', '\n') };
  } catch {
    return { fault: encoding === 'utf-8' ? notUtf8(bytes) : 'is broken UTF-16 text' };
  }
}

/** JSON, YAML and code begin with ASCII, whose other half is zero in UTF-16. */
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
  return `is not UTF-8 text (line ${line} has the byte 0x${bytes[at]!.toString(16).toUpperCase()}, perhaps in ${JSON.stringify(perhaps)}): save it as UTF-8`;
}

/** @returns where the longest part from the beginning ends that is UTF-8. */
function firstOdd(bytes: Uint8Array): number {
  let [good, bad] = [0, bytes.length];
  while (bad - good > 1) {
    const middle = (good + bad) >> 1;
    try {
      // A sign may be cut in two there, which is no fault of the text.
      new TextDecoder('utf-8', { fatal: true }).decode(bytes.subarray(0, middle), { stream: true });
      good = middle;
    } catch {
      bad = middle;
    }
  }
  // What follows the beginning of a sign shows that it was none.
  while (good > 0 && bytes[good]! < 0x80) good--;
  return good;
}
