/** Carries a result inside a JSON call, in the wire form that is validated like a node's result. */
import { LEVEL } from '../../core/cell/spec/level.ts';
import type { ResultItem } from '../../core/cell/spec/types.ts';
import type { CellId } from '../../core/lib/ids.ts';
import { isSkeinError } from '../../errors.ts';
import { decodeWork, encodeWork } from '../../protocol/work-codec.ts';

export function encodeResult(item: ResultItem): string {
  const bytes = encodeWork({ type: 'results', cell: '' as CellId, id: 0, items: [item] }, LEVEL);
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Returns undefined if the text is not an encoded result. */
export function decodeResult(text: string): ResultItem | undefined {
  const bytes = Uint8Array.from({ length: text.length >> 1 }, (_, at) =>
    Number.parseInt(text.slice(2 * at, 2 * at + 2), 16),
  );
  try {
    const message = decodeWork(bytes);
    return message.type === 'results' ? message.items[0] : undefined;
  } catch (error) {
    if (isSkeinError(error)) return undefined;
    throw error;
  }
}
