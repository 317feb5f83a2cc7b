/** `variables` of a job or a rule: text, or a map with a `value`. */
import type { InputNode } from '../../text/input.ts';
import { namedIn, textAt, textOf } from '../node.ts';

export function variablesOf(node: InputNode | undefined): Map<string, string> {
  return new Map(
    namedIn(node).map(({ key, value }) => [
      key,
      (value.kind === 'map' ? textAt(value, 'value') : textOf(value)) ?? '',
    ]),
  );
}
