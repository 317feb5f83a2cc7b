/** Reads `failed-values`, which chooses whether a module gets the values of failures. */
import * as types from '../../value-types.ts';
import { defineField } from '../field.ts';

const KEY = 'failed-values';
const choices = ['include', 'omit'] as const;

export interface FailedValues {
  /** Whether the module gets the output values of dependencies and items that did not succeed. */
  readonly failedValues?: (typeof choices)[number];
}

export const failedValuesField = defineField({
  keys: {
    [KEY]: {
      type: types.choice(choices),
      description:
        'Whether the module gets the output values that a dependency, or an item of one, had set before it failed or was cancelled.',
      reference: 'src/pipeline/fields/module/items/failed-values.md',
      default:
        '`omit` for a list of items or a dependency whose artifacts the module takes, except in a cleanup module and with `failed-files: include`; otherwise `include`',
    },
  },
  read(fields): FailedValues {
    const text = fields.text(KEY);
    const failedValues = choices.find((choice) => choice === text);
    if (text !== undefined && failedValues === undefined)
      fields.wrong(fields.get(KEY)!, KEY, 'is not a known choice', { allowed: choices.join(', ') });
    return failedValues === undefined ? {} : { failedValues };
  },
  compile: ({ failedValues }) => (failedValues === undefined ? {} : { failedValues }),
  toJson: ({ failedValues }) => (failedValues === undefined ? {} : { [KEY]: failedValues }),
});
