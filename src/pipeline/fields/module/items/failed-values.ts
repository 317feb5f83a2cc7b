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
      reference: [
        'With `omit`, the values are those of the successes, in the same order as their artifacts.',
        [
          '```yaml',
          '# checked.yaml',
          'modules:',
          '  check:',
          '    foreach: [harbour, broken, lake]',
          '    continue-on-error: true',
          '    run: |',
          '      echo "name=${{ item }}" >> "$SKEIN_OUTPUT"',
          '      test "${{ item }}" != broken',
          '  publish:',
          '    needs: check',
          '    failed-values: omit',
          '    run: echo "${{ join(needs.check.outputs.name, \' and \') }}"',
          '```',
        ].join('\n'),
        "This prints `harbour and lake`. With `omit`, `${{ needs.NAME.outputs.x || 'fallback' }}` gives the fallback if the module `NAME` failed. If the choice makes a difference and the module has not made it, the run warns, and so does the module's note.",
      ],
      default:
        '`omit` for a dependency whose items or artifacts the module processes, unless it is a cleanup module; otherwise `include`',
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
