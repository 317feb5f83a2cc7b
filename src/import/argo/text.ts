/** Text in which Argo's `{{…}}` tags have been replaced with literals or with expressions. */
import { asTemplate, formatString, literal } from '../../pipeline/expressions/renaming.ts';
import { and, conditionText, not, or, type Condition } from '../conditions/condition.ts';

export type Text = readonly (string | Variable)[];

/** A value that is known only when the pipeline runs. */
export interface Variable {
  readonly expression: string;
  /** Whether it may be a list, which only becomes JSON by itself directly in `${{ }}`. */
  readonly isList?: boolean;
  /** The values that the file gives it: a parameter's default, or the items of a loop. */
  readonly samples?: readonly string[];
  /** Gives up varying it at run time, and returns its value. */
  readonly fix?: () => string;
  /** All its possible values, each with the condition under which it has that value. */
  readonly cases?: readonly (readonly [Condition, string])[];
  /** When it has no value, because the task that sets it did not run. */
  readonly absent?: Condition;
}

/** Returns the text if it contains no variables. */
export function constantOf(text: Text): string | undefined {
  return text.every((part) => typeof part === 'string') ? text.join('') : undefined;
}

/** Returns the text for a place that allows no expressions, if the file gives all its values. */
export function fixedOf(text: Text): string | undefined {
  if (text.some((part) => typeof part !== 'string' && part.fix === undefined)) return undefined;
  return text.map((part) => (typeof part === 'string' ? part : part.fix!())).join('');
}

/** Joins adjacent literals, and drops empty ones. */
export function merged(text: Text): Text {
  const parts: (string | Variable)[] = [];
  for (const part of text) {
    const last = parts.at(-1);
    if (typeof part === 'string' && typeof last === 'string') parts[parts.length - 1] = last + part;
    else if (part !== '') parts.push(part);
  }
  return parts;
}

/** Writes the text as a string with `${{ }}` expressions. */
export function templateOf(text: Text, escape = (part: string): string => part): string {
  return merged(text)
    .map((part) =>
      typeof part === 'string' ? asTemplate(escape(part)) : `\${{ ${part.expression} }}`,
    )
    .join('');
}

export function expressionOf(text: Text): string {
  const constant = constantOf(text);
  if (constant !== undefined) return literal(constant);
  const parts = merged(text);
  const values = parts
    .filter((part) => typeof part !== 'string')
    .map(({ isList, expression }) => (isList === true ? `toJSON(${expression})` : expression));
  return parts.length === 1
    ? values[0]!
    : `format(${literal(formatString(parts))}, ${values.join(', ')})`;
}

export function absenceOf(text: Text): Condition {
  return or(...text.map((part) => typeof part !== 'string' && (part.absent ?? false)));
}

export function choose(condition: Condition, first: Text, second: Text): Text {
  if (typeof condition === 'boolean') return condition ? first : second;
  return [
    {
      expression: `case(${condition.text}, ${expressionOf(first)}, ${expressionOf(second)})`,
      absent: or(and(condition, absenceOf(first)), and(not(condition), absenceOf(second))),
    },
  ];
}

/** Returns text that has the value `fallback` where `text` has none. */
export function withFallback(text: Text, fallback: Text): Text {
  const present = text.map((part) =>
    typeof part === 'string' ? part : { ...part, absent: false },
  );
  return choose(absenceOf(text), fallback, present);
}

/** Returns a variable with the value of the one case that holds. */
export function oneOf(all: readonly (readonly [Condition, string])[]): Text {
  const cases = all.filter(([condition]) => condition !== false);
  const last = cases.at(-1)?.[1] ?? '';
  if (cases.length < 2) return [last];
  const tests = cases
    .slice(0, -1)
    .map(([when, value]) => `${conditionText(when)}, ${literal(value)}`);
  return [{ expression: `case(${tests.join(', ')}, ${literal(last)})`, cases }];
}
