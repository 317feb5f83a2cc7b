/** Writes the entry of a pipeline key in Markdown. */
import { moduleKeys } from '../../../../pipeline/fields/module/registry.ts';
import { acceptsExpressions, type Key } from '../../../../pipeline/fields/value-types.ts';
import { detailsUnder, joinBlocks, tableOf } from './markdown.ts';

/** Returns the keys below a key at any depth, with their paths. */
export function nestedIn(path: string, { type }: Key): (readonly [string, Key])[] {
  const prefix = 'propertyNames' in type.schema ? `${path}.NAME` : path;
  return Object.entries(type.keys ?? {}).flatMap(([name, key]) => [
    [`${prefix}.${name}`, key] as const,
    ...nestedIn(`${prefix}.${name}`, key),
  ]);
}

function expressionsText(key: Key): string {
  if (key.expressions) return 'yes';
  return acceptsExpressions(key) ? 'in nested keys' : 'no';
}

export function keyEntry(name: string, key: Key): string {
  const facts = [
    `**Type**: ${key.type.names.join(', ')}`,
    ...(key.required ? ['**Required**'] : []),
    ...(key.default === undefined ? [] : [`**Default**: ${key.default}`]),
    `**Expressions**: ${expressionsText(key)}`,
  ];
  const nested = nestedIn(name, key);
  const rows = nested.map(([path, each]) => [
    `\`${path}\``,
    each.type.names.join(', '),
    each.required ? 'required' : (each.default ?? ''),
    expressionsText(each),
    each.description,
  ]);
  // `defaults` and `steps` reuse the keys of a module, whose details are shown only once.
  const elsewhere = new Set(Object.values<Key>(moduleKeys).map(({ reference }) => reference));
  const details = nested.flatMap(([path, { reference }]) =>
    reference === undefined || elsewhere.has(reference)
      ? []
      : [`### \`${path}\``, detailsUnder('###', reference)],
  );
  return joinBlocks([
    `## \`${name}\``,
    facts.join(' · '),
    key.description,
    rows.length === 0
      ? ''
      : tableOf(['Key', 'Type', 'Default', 'Expressions', 'Description'], rows),
    detailsUnder('##', key.reference),
    ...details,
  ]);
}
