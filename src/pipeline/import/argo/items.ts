/** Translates Argo's `withItems`, `withParam` and `withSequence` into `foreach` lists. */
import { hasExpression } from '../../expressions/syntax.ts';
import type { InputNode } from '../../text/input.ts';
import { at, yamlValueOf, textAt, subtreeText, type YamlValue } from '../yaml-access.ts';

const SEQUENCE_MAX = 10_000;

/**
 * Returns the items that a task loops over: a list, or an expression that yields one. Returns
 * undefined if the task has no loop, and `'unknown'` for a sequence that cannot be computed at
 * import time.
 * @param textOf Converts Argo tags to expressions.
 * @param defaults Default values of the workflow parameters, which may supply a sequence's bounds.
 */
export function itemsIn(
  node: InputNode,
  textOf: (written: string) => string,
  defaults: ReadonlyMap<string, string>,
): YamlValue | undefined {
  const list = at(node, 'withItems');
  if (list !== undefined)
    return list.kind === 'list' ? yamlValueOf(list) : listOf(textOf(subtreeText(list)));
  const written = textAt(node, 'withParam');
  if (written !== undefined) return listOf(textOf(written));
  const sequence = at(node, 'withSequence');
  return sequence === undefined
    ? undefined
    : sequenceOf(sequence, (written) =>
        textOf(written).replaceAll(
          /\$\{\{ params\.([\w-]+) \}\}/g,
          (whole, name: string) => defaults.get(name) ?? whole,
        ),
      );
}

function listOf(text: string): YamlValue {
  if (hasExpression(text)) return text;
  try {
    return JSON.parse(text) as YamlValue;
  } catch {
    return [text];
  }
}

function sequenceOf(node: InputNode, textOf: (written: string) => string): YamlValue {
  const numberAt = (key: string): number | undefined => {
    const written = textAt(node, key);
    return written === undefined ? undefined : Number(textOf(written));
  };
  const start = numberAt('start') ?? 0;
  const end = numberAt('end') ?? start + (numberAt('count') ?? NaN) - 1;
  const format = textAt(node, 'format') ?? '%d';
  const isKnown =
    Number.isInteger(start) && Number.isInteger(end) && Math.abs(end - start) < SEQUENCE_MAX;
  if (isKnown && /^[^%]*%0?\d*[dxX][^%]*$/.test(format))
    return Array.from({ length: Math.abs(end - start) + 1 }, (_, index) =>
      formatted(format, start + Math.sign(end - start) * index),
    );
  return 'unknown';
}

/** Formats a number with a printf format such as `%02d` or `item-%04X`. */
function formatted(format: string, value: number): string {
  return format.replace(
    /%(0?)(\d*)([dxX])/,
    (_whole, zero: string, width: string, kind: string) => {
      const digits = value.toString(kind === 'd' ? 10 : 16);
      const text = kind === 'X' ? digits.toUpperCase() : digits;
      return text.padStart(Number(width || 0), zero === '' ? ' ' : '0');
    },
  );
}
