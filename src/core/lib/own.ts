/**
 * Looks up an own property by a user-supplied name. Use it for names from pipelines, such as output
 * names, because a direct lookup would also find inherited properties like `constructor`.
 */
export function own<T>(
  record: Readonly<Record<string, T>> | undefined,
  name: string,
): T | undefined {
  return record !== undefined && Object.hasOwn(record, name) ? record[name] : undefined;
}
