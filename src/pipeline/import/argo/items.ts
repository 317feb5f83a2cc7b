/** `withItems`, `withParam` and `withSequence`: lists for `foreach`. */
import { hasExpression } from '../../expressions/syntax.ts';
import type { InputNode } from '../../text/input.ts';
import { at, plainOf, textAt, textBelow, type Plain } from '../node.ts';

const SEQUENCE_MAX = 10_000;

/**
 * @param textOf gives text with expressions. @param defaults of parameters, which numbers may come from.
 * @returns a list, or one expression for it; undefined: once; `unknown` for numbers that only a run has.
 */
export function itemsIn(
  node: InputNode,
  textOf: (written: string) => string,
  defaults: ReadonlyMap<string, string>,
): Plain | undefined {
  const list = at(node, 'withItems');
  if (list !== undefined)
    return list.kind === 'list' ? plainOf(list) : listOf(textOf(textBelow(list)));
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

function listOf(text: string): Plain {
  if (hasExpression(text)) return text;
  try {
    return JSON.parse(text) as Plain;
  } catch {
    return [text];
  }
}

function sequenceOf(node: InputNode, textOf: (written: string) => string): Plain {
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

/** `%02d`, `%04X`, with text around it. */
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
