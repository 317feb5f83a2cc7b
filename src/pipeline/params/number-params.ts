/**
 * Preserves the spelling of `number` parameters: `3.10` equals 3.1 in comparisons but stays `3.10`
 * in a command. A run stores only the number, so references to such a parameter are replaced with
 * its original text.
 */
import type { Json } from '../../core/cell/spec/types.ts';
import { isAsWritten, isLargeInteger } from '../../core/lib/spelled-numbers.ts';
import {
  hasExpression,
  parseStepCondition,
  parseTemplate,
  referencesOf,
  type TemplatePart,
} from '../expressions/syntax.ts';
import type { ParamSpec } from './spec.ts';
import { typeOfNumber } from '../../core/lib/value-types.ts';

type Texts = ReadonlyMap<string, string>;

/**
 * Returns the original spelling of each number parameter that parsing would change, such as `3.10`,
 * by parameter name.
 * @param given The parameter values as the user gave them.
 */
export function writtenNumbers(
  params: Readonly<Record<string, ParamSpec>>,
  given: Readonly<Record<string, Json>>,
): Texts {
  const texts = new Map<string, string>();
  for (const [name, { type, written }] of Object.entries(params)) {
    if (type !== 'number') continue;
    const value = (Object.hasOwn(given, name) ? given[name] : undefined) ?? written;
    const text = typeof value === 'string' ? value.trim() : '';
    // Only plain decimals such as `3.10` and large integers keep their spelling. Other forms are
    // normalised, so `1e3` becomes `1000`.
    if (/^-?(?:(?:0|[1-9]\d*)\.\d+|[1-9]\d{15,99})$/.test(text) && !isAsWritten(text))
      texts.set(name, text);
  }
  return texts;
}

/** Returns the text of each parameter that is a whole float, such as `1.0`, or a large integer. */
export function typedParams(
  params: Readonly<Record<string, ParamSpec>>,
  given: Readonly<Record<string, Json>>,
): Record<string, string> {
  const texts: Record<string, string> = {};
  for (const [name, spec] of Object.entries(params)) {
    const value =
      (Object.hasOwn(given, name) ? given[name] : undefined) ?? spec.written ?? spec.default;
    if (typeof value !== 'string') continue;
    const text = value.trim();
    if (
      spec.type === 'number'
        ? typeOfNumber(text) !== 0
        : spec.type === 'integer' && isLargeInteger(text)
    )
      texts[name] = text;
  }
  return texts;
}

/**
 * Replaces references to the number parameters in `texts` with their original spelling, such as
 * `3.10`.
 */
export function withWrittenNumbers(
  templates: Readonly<Record<string, string>>,
  texts: Texts,
): Readonly<Record<string, string>> {
  if (texts.size === 0 || !Object.values(templates).some(hasExpression)) return templates;
  return Object.fromEntries(
    Object.entries(templates).map(([name, template]) => [
      name,
      templateWithWrittenNumbers(template, texts),
    ]),
  );
}

/** Does the same as `withWrittenNumbers` for one template. */
export function templateWithWrittenNumbers(template: string, texts: Texts): string {
  if (texts.size === 0 || !hasExpression(template)) return template;
  return parseTemplate(template)
    .map((part) => withTexts(part, texts))
    .join('');
}

function withTexts(part: TemplatePart, texts: Texts): string {
  if (part.kind === 'literal') return part.text;
  let { text } = part;
  const named = referencesOf(parseStepCondition(text), text)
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
