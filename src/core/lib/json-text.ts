/**
 * Canonical JSON: each value has exactly one text, regardless of the key order that a codec
 * produced. Used for hashes, snapshots and size limits.
 */
import { isOpaque, opaqueFormOf } from './values/opaque-json.ts';

export const JSON_DEPTH_MAX = 64;

const NOT_ASCII = /[\u0080-\uffff]/;

/** Length in UTF-8 bytes of a well-formed string. */
export function utf8Length(text: string): number {
  let bytes = text.length;
  // The search is several times faster than the loop.
  if (!NOT_ASCII.test(text)) return bytes;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) continue;
    // A surrogate pair is two code units and four bytes, so each half counts as two bytes.
    bytes += unit < 0x800 || (unit >= 0xd800 && unit < 0xe000) ? 1 : 2;
  }
  return bytes;
}

/**
 * Returns why a value cannot be stored as JSON, or undefined if it can. Strings must be
 * well-formed, or they would change on the wire. The reducer may store these messages in its state,
 * so they must not be reworded.
 */
export function jsonProblem(value: unknown, depthMax: number = JSON_DEPTH_MAX): string | undefined {
  if (value === null || typeof value === 'boolean') return undefined;
  if (typeof value === 'number')
    return Number.isFinite(value) ? undefined : `${value} is not a JSON number`;
  if (typeof value === 'string')
    return value.isWellFormed() ? undefined : 'text with half of a surrogate pair';
  if (typeof value !== 'object') return `${typeof value} is not JSON`;
  if (isOpaque(value)) return undefined;
  if (depthMax <= 0) return `nested deeper than ${JSON_DEPTH_MAX}`;
  if (Array.isArray(value)) {
    for (const item of value) {
      const problem = jsonProblem(item, depthMax - 1);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }
  if (value instanceof Uint8Array) return 'bytes are not JSON';
  for (const [key, item] of Object.entries(value)) {
    if (!key.isWellFormed()) return 'a key with half of a surrogate pair';
    const problem = jsonProblem(item, depthMax - 1);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** Returns JSON text with sorted keys. The value must have passed `jsonProblem`. */
export function jsonText(value: unknown): string {
  if (value === null || typeof value !== 'object') return JSON.stringify(value);
  const opaque = opaqueFormOf(value);
  if (opaque !== undefined) return opaque.sorted;
  let text = '';
  if (Array.isArray(value)) {
    for (const item of value) text += text === '' ? jsonText(item) : `,${jsonText(item)}`;
    return `[${text}]`;
  }
  const record = value as Record<string, unknown>;
  const keys = Object.keys(record);
  if (keys.length > 1) keys.sort();
  for (const key of keys)
    text += `${text === '' ? '' : ','}${JSON.stringify(key)}:${jsonText(record[key])}`;
  return `{${text}}`;
}
