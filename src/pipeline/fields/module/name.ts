import { NAME_LENGTH_MAX } from '../../limits.ts';
import { isReserved } from '../../text/map-reader.ts';
import { quote } from '../../text/problems.ts';
import * as types from '../value-types.ts';
import { defineField } from './field.ts';

export interface Names {
  readonly name: string;
  /** The name that a stored run may have for this module of a reusable pipeline, if it differs. */
  readonly legacyName?: string;
}

export const nameField = defineField({
  keys: {
    name: {
      type: types.nonEmptyText(NAME_LENGTH_MAX),
      description: 'The name of the module. It is required when `modules` is a list.',
      default: 'its key in `modules`',
    },
  },
  read(fields, problems, { module: { name }, keySpan }): Names {
    const given = fields.text('name');
    if (given !== undefined && given !== name)
      problems.add(
        fields.get('name')?.span ?? keySpan,
        `${fields.label('name')} differs from the module's key`,
        {
          found: quote(given),
          hint: `rename the key, or remove \`name\``,
        },
      );
    return { name };
  },
  compile: ({ name, legacyName }) => ({ name, ...(legacyName !== undefined && { legacyName }) }),
  toJson: ({ name }) => ({ name }),
});

/**
 * The characters allowed in a module name. They are restricted because names appear in directory
 * names, URLs and Prometheus labels.
 */
const namePattern = /^[A-Za-z0-9_@][A-Za-z0-9_@.:+/-]*$/;

/**
 * Matches the ` (eu)` in a name such as `deploy (eu)/push`. Such names arise when a reusable
 * pipeline is included once per `foreach` item.
 */
const itemPattern = / \([^()`\p{Cc}]+\)(?=\/|$)/gu;

export function isModuleName(name: string): boolean {
  const own = name.replaceAll(itemPattern, '');
  return (
    name.length <= NAME_LENGTH_MAX &&
    namePattern.test(own) &&
    !own.includes('..') &&
    !isReserved(name)
  );
}
