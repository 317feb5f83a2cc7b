/** Carries a result inside a JSON call, in the wire form that is validated like a node's result. */
import type { ResultItem } from '../../../core/cell/spec/types.ts';
import type { CellId } from '../../../core/lib/ids.ts';
import { isSkeinError } from '../../../errors.ts';
import { decodeWork, encodeWork } from '../../../protocol/work-codec.ts';
import { storableResult } from '../../../protocol/read-back.ts';

/** The multibase prefix of base64 without padding. */
const BASE64_PREFIX = 'm';
/** The number of bytes that are passed to one function call. */
const CHUNK_BYTES = 8192;

/** Encodes a result as base64. */
export function encodeResult(item: ResultItem, cellLevel: number): string {
  const items = [storableResult(item)];
  const bytes = encodeWork({ type: 'results', cell: '' as CellId, id: 0, items }, cellLevel);
  return BASE64_PREFIX + base64Of(bytes);
}

/** Returns undefined if the text is not an encoded result. */
export function decodeResult(text: string): ResultItem | undefined {
  try {
    const message = decodeWork(bytesOf(text));
    return message.type === 'results' ? message.items[0] : undefined;
  } catch (error) {
    if (isSkeinError(error) || error instanceof DOMException) return undefined;
    throw error;
  }
}

function base64Of(bytes: Uint8Array): string {
  let binary = '';
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES)
    binary += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + CHUNK_BYTES));
  return btoa(binary).slice(0, Math.ceil((4 * bytes.length) / 3));
}

function bytesOf(text: string): Uint8Array {
  const binary = atob(text.slice(BASE64_PREFIX.length));
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}
