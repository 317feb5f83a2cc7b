/** Carries a result inside a JSON call, in the wire form that is validated like a node's result. */
import { base64 } from 'multiformats/bases/base64';
import { LEVEL } from '../../../core/cell/spec/level.ts';
import type { ResultItem } from '../../../core/cell/spec/types.ts';
import type { CellId } from '../../../core/lib/ids.ts';
import { isSkeinError } from '../../../errors.ts';
import { ENTRY_DATA_BYTES_MAX } from '../../../protocol/limits.ts';
import { decodeWork, encodeWork } from '../../../protocol/work-codec.ts';

/**
 * Leaders below level 6 read only hexadecimal digits. The denser base64, whose prefix is no such
 * digit, is used for results that are too large for their log anyway.
 */
export function encodeResult(item: ResultItem): string {
  const bytes = encodeWork({ type: 'results', cell: '' as CellId, id: 0, items: [item] }, LEVEL);
  if (bytes.length > ENTRY_DATA_BYTES_MAX) return base64.encode(bytes);
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Returns undefined if the text is not an encoded result. */
export function decodeResult(text: string): ResultItem | undefined {
  try {
    const message = decodeWork(bytesOf(text));
    return message.type === 'results' ? message.items[0] : undefined;
  } catch (error) {
    if (isSkeinError(error) || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function bytesOf(text: string): Uint8Array {
  if (text.startsWith(base64.prefix)) return base64.decode(text);
  return Uint8Array.from({ length: text.length >> 1 }, (_, at) =>
    Number.parseInt(text.slice(2 * at, 2 * at + 2), 16),
  );
}
