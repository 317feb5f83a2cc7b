import { TIMEOUT_MS_MAX } from '../../limits.ts';
import type { Fields } from '../../text/map-reader.ts';
import type { Problems } from '../../text/problems.ts';
import type { ValueType } from '../value-types.ts';
import * as types from '../value-types.ts';
import { defineField } from './field.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../core/cell/spec/policy.ts';

export interface Timeout {
  /** The time limit of one attempt, or 0 for no limit. */
  readonly timeoutMs: number;
}

const zero: ValueType = { names: ['`0`'], schema: { type: 'number', const: 0 } };

export const timeoutField = defineField({
  keys: {
    timeout: {
      type: types.anyOf(types.duration, zero),
      description: 'The time limit of one attempt. `0` means no limit.',
      reference: [
        'With `timeout: 2h`, a module that runs for longer is stopped, and fails with `MODULE_TIMEOUT`. The time includes fetching its inputs, image and packages, but not waiting in the queue.',
      ],
      default: '`30m`, or no limit with `wait`',
    },
    'timeout-minutes': {
      type: types.anyOf(types.number({ minimum: 0 }), types.expression),
      description:
        'The time limit in minutes, as in GitHub Actions. It cannot be combined with `timeout`. An expression may use `params`.',
      expressions: true,
    },
  },
  read: (fields, problems): Timeout => ({ timeoutMs: checkTimeout(fields, problems) }),
  compile: ({ timeoutMs }) => ({ timeoutMs }),
  toJson: ({ timeoutMs }) => ({ timeout: `${timeoutMs}ms` }),
});

function checkTimeout(fields: Fields, problems: Problems): number {
  const minutes = fields.number('timeout-minutes', { min: 0, max: TIMEOUT_MS_MAX / 60_000 });
  const node = fields.get('timeout');
  if (node !== undefined && fields.get('timeout-minutes') !== undefined) {
    problems.add(
      fields.keySpan('timeout-minutes'),
      `${fields.label('timeout-minutes')} and \`timeout\` cannot be used together`,
      { hint: 'keep `timeout`' },
    );
  }
  if (node?.kind === 'scalar' && node.value === 0) return 0;
  const defaultMs = fields.get('wait') === undefined ? DEFAULT_TIMEOUT_MS : 0;
  return (
    fields.duration('timeout', { min: 0, max: TIMEOUT_MS_MAX }) ??
    (minutes === undefined ? defaultMs : Math.round(minutes * 60_000))
  );
}
