/**
 * Orders those keys in the maps of a literal list that its `fields` omit. The log has shorter keys
 * first and a snapshot sorts them, so the names of such items would differ between replicas.
 */
import { isRecord } from '../../../../records/json.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { utf8Length } from '../../../lib/json-text.ts';
import type { ForeachSpec } from '../../spec/lists/foreach-spec.ts';
import type { Json } from '../../spec/types.ts';

const hasUnlistedKeys = new WeakMap<ForeachSpec, boolean>();

/** Whether the items of a list are named after `inLogOrder` of their values. */
export function needsLogOrder(foreach: ForeachSpec): boolean {
  const { source } = foreach;
  if (source.type !== 'list') return false;
  return getOrCreate(hasUnlistedKeys, foreach, () => {
    const listed = new Set(source.fields);
    // A single such key always comes first.
    return source.values.some(
      (value) => isRecord(value) && Object.keys(value).filter((key) => !listed.has(key)).length > 1,
    );
  });
}

export function inLogOrder(value: Json): Json {
  if (!isRecord(value)) return value;
  const entries = Object.entries(value);
  entries.sort(([a], [b]) => utf8Length(a) - utf8Length(b) || (a < b ? -1 : 1));
  return Object.fromEntries(entries);
}
