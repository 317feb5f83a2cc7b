/**
 * Bounds a map or set by deleting its oldest eighth whenever it exceeds `sizeMax`. Deleting one key
 * at a time would take time proportional to the size, because each new iterator in V8 first skips
 * all the deleted keys.
 */
export function trimOldest<K>(collection: Map<K, unknown> | Set<K>, sizeMax: number): void {
  if (collection.size <= sizeMax) return;
  const kept = sizeMax - Math.floor(sizeMax / 8);
  for (const key of collection.keys()) {
    if (collection.size <= kept) return;
    collection.delete(key);
  }
}
