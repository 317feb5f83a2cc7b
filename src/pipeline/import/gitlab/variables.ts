/**
 * Reads the `variables` of a GitLab job or rule. Each is either a string or a map with a `value`
 * key.
 */
import type { InputNode } from '../../text/input.ts';
import { readEntries, textAt, textOf } from '../yaml-access.ts';

export function variablesOf(node: InputNode | undefined): Map<string, string> {
  return new Map(
    readEntries(node).map(({ key, value }) => [
      key,
      (value.kind === 'map' ? textAt(value, 'value') : textOf(value)) ?? '',
    ]),
  );
}
