/** Reads `independent-rows`, with which each row of a table moves through its stages by itself. */
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';
import { runPolicyField } from './policy.ts';

export interface IndependentRows {
  /** Whether an item over a table parameter depends only on its own rows of the earlier stages. */
  readonly independentRows?: boolean;
}

export const independentRowsField = definePipelineField({
  keys: {
    'independent-rows': {
      type: types.boolean,
      description:
        'Lets each row of a table parameter start its next module without waiting for the other rows. A failed row skips only its own later items, and still fails the run.',
      reference: 'src/pipeline/fields/pipeline/independent-rows.md',
      default: '`false`',
    },
  },
  dependsOn: [runPolicyField],
  read(fields, problems, { pipeline }): IndependentRows {
    if (fields.flag('independent-rows') !== true) return {};
    if (pipeline.policy.barrier === 'wave')
      problems.add(
        fields.keySpan('independent-rows'),
        '`independent-rows` cannot be used with `barrier: wave`',
        { hint: 'to make all rows wait at one point, put a module without `foreach` there' },
      );
    return { independentRows: true };
  },
  toJson: ({ independentRows }) => (independentRows === true ? { 'independent-rows': true } : {}),
});
