/** Reads the `env` map of a pipeline, a module or a step. */
import { ENV_WRITTEN_MAX, KEY_LENGTH_MAX, VALUE_BYTES_MAX } from '../../limits.ts';
import { describe, isReserved, valueFault, type Fields } from '../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../text/problems.ts';
import type { WrittenValues } from '../references.ts';
import * as types from '../value-types.ts';

const envNamePattern = /^[A-Za-z_][A-Za-z0-9_]*$/;

export const envType = types.mapOf(
  types.variableName,
  types.anyOf(
    types.text({ maxLength: VALUE_BYTES_MAX }),
    types.number(),
    types.boolean,
    types.nothing,
  ),
  { maxProperties: ENV_WRITTEN_MAX },
);

export function readEnv(fields: Fields, problems: Problems): WrittenValues {
  const draft = new Map<string, { value: string; span: Span }>();
  const map = fields.map('env');
  if (map === undefined) return draft;
  const label = fields.label('env');
  if (map.entries.length > ENV_WRITTEN_MAX)
    problems.add(map.span, `${label} has ${map.entries.length} variables`, {
      allowed: `at most ${ENV_WRITTEN_MAX}`,
    });
  for (const { key, keySpan, value } of map.entries.slice(0, ENV_WRITTEN_MAX)) {
    if (key.startsWith('SKEIN_'))
      problems.add(keySpan, `${label}: names that start with SKEIN_ are reserved`, {
        found: quote(key),
      });
    else if (!envNamePattern.test(key) || key.length > KEY_LENGTH_MAX || isReserved(key)) {
      problems.add(keySpan, `${label}: ${quote(key)} is not a valid environment variable name`, {
        allowed: `letters, digits and _, not starting with a digit, at most ${KEY_LENGTH_MAX} characters`,
      });
    }
    if (value.kind !== 'scalar') {
      problems.add(value.span, `${label}: the value of ${quote(key)} must be a string`, {
        found: describe(value),
        allowed: 'a string, a number or a boolean',
      });
      continue;
    }
    const fault = valueFault(value.source);
    if (fault !== undefined)
      problems.add(value.span, `${label}: the value of ${quote(key)} ${fault}`);
    draft.set(key, { value: value.value === null ? '' : value.source, span: value.span });
  }
  return draft;
}
