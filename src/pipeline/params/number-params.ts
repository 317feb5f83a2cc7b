/**
 * Parameters of type `number` as they were written: `3.10` computes as 3.1, and is `3.10` in a command. What the run carries
 * of them is numbers, so expressions that name such a one get its text in place of the name.
 */
import type { Json } from '../../core/cell/spec/types.ts';
import { isAsWritten } from '../../core/lib/spelled-numbers.ts';
import {
  hasExpression,
  parseCacheKey,
  parseTemplate,
  referencesOf,
  type TemplatePart,
} from '../expressions/syntax.ts';
import type { ParamSpec } from './spec.ts';

type Texts = ReadonlyMap<string, string>;

/** @param given as for `resolveParams`. @returns by name, without those that look as JavaScript writes them. */
export function writtenNumbers(
  params: Readonly<Record<string, ParamSpec>>,
  given: Readonly<Record<string, Json>>,
): Texts {
  const texts = new Map<string, string>();
  for (const [name, { type, written }] of Object.entries(params)) {
    if (type !== 'number') continue;
    const value = (Object.hasOwn(given, name) ? given[name] : undefined) ?? written;
    const text = typeof value === 'string' ? value.trim() : '';
    // Other forms, such as 1e3, are for computers: commands get them as digits.
    if (/^-?(?:0|[1-9]\d*)\.\d+$/.test(text) && !isAsWritten(text)) texts.set(name, text);
  }
  return texts;
}

/** The same record where no template names one of them. */
export function withWrittenNumbers(
  templates: Readonly<Record<string, string>>,
  texts: Texts,
): Readonly<Record<string, string>> {
  if (texts.size === 0 || !Object.values(templates).some(hasExpression)) return templates;
  return Object.fromEntries(
    Object.entries(templates).map(([name, template]) => [
      name,
      hasExpression(template)
        ? parseTemplate(template)
            .map((part) => withTexts(part, texts))
            .join('')
        : template,
    ]),
  );
}

function withTexts(part: TemplatePart, texts: Texts): string {
  if (part.kind === 'literal') return part.text;
  let { text } = part;
  const named = referencesOf(parseCacheKey(text), text)
    .filter(({ context, path }) => context === 'params' && path.length === 1)
    .toSorted((a, b) => b.offset - a.offset);
  for (const { path, offset } of named) {
    const number = texts.get(path[0] ?? '');
    const name = /params\s*(?:\.\s*[\w-]+|\[\s*'[^']*'\s*\])/y;
    name.lastIndex = offset;
    const length = name.exec(text)?.[0].length;
    if (number === undefined || length === undefined) continue;
    text = `${text.slice(0, offset)}fromJSON('${number}')${text.slice(offset + length)}`;
  }
  return `\${{${text}}}`;
}
