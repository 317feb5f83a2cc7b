/** Finds and changes the texts that begin with a byte order mark (U+FEFF), anywhere in plain data. */

const MARK = 0xfeff;

/** Removes the marks at the start of every text and key. Data without one is returned as it is. */
export function withoutLeadingMarks<T>(data: T): T {
  return changeMarkedTexts(data, (text) => text.replace(/^\uFEFF+/, ''));
}

/**
 * Applies `change` to each text and key that begins with a mark. A map keeps its keys if two of
 * them would become equal.
 */
export function changeMarkedTexts<T>(data: T, change: (text: string) => string): T {
  if (!hasLeadingMark(data)) return data;
  if (typeof data === 'string') return change(data) as T;
  if (Array.isArray(data)) return data.map((item) => changeMarkedTexts(item, change)) as T;
  const keys = Object.keys(data as object);
  const changedKeys = changeMarkedTexts(keys, change);
  const names = new Set(changedKeys).size === keys.length ? changedKeys : keys;
  const values = changeMarkedTexts(Object.values(data as object), change);
  return Object.fromEntries(names.map((name, at) => [name, values[at]])) as T;
}

/** Whether any text or key begins with a mark. Bytes and `OpaqueJson` never do. */
export function hasLeadingMark(data: unknown): boolean {
  if (typeof data === 'string') return data.charCodeAt(0) === MARK;
  if (typeof data !== 'object' || data === null) return false;
  if (Array.isArray(data)) {
    // Every message is scanned, and most of its fields are numbers.
    for (const item of data) if (typeof item !== 'number' && hasLeadingMark(item)) return true;
    return false;
  }
  if (ArrayBuffer.isView(data)) return false;
  for (const key in data)
    if (hasLeadingMark(key) || hasLeadingMark((data as Record<string, unknown>)[key])) return true;
  return false;
}

/** Whether the UTF-8 form of a mark occurs anywhere in these bytes. */
export function containsMarkBytes(bytes: Uint8Array): boolean {
  for (let at = bytes.indexOf(0xef); at !== -1; at = bytes.indexOf(0xef, at + 1))
    if (bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf) return true;
  return false;
}
