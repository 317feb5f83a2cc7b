import { GRACE_MS_MAX } from '../../../core/cell/spec/limits.ts';
import * as types from '../value-types.ts';
import { actionField, kindOfAction } from './action/action.ts';
import { defineField } from './field.ts';

export interface Grace {
  /** The time from SIGTERM to SIGKILL, or null for the default. */
  readonly graceMs: number | null;
}

export const graceField = defineField({
  keys: {
    grace: {
      type: types.duration,
      description:
        'The time between SIGTERM and SIGKILL when the module is cancelled, times out or is requeued. At most `10m`. Not allowed with `call`.',
      reference: 'src/pipeline/fields/module/grace.md',
      default: '`5s`',
    },
  },
  dependsOn: [actionField],
  read(fields, problems, { module }): Grace {
    const graceMs = fields.duration('grace', { min: 0, max: GRACE_MS_MAX }) ?? null;
    if (fields.get('grace') !== undefined && !kindOfAction(module.action).killable)
      problems.add(
        fields.keySpan('grace'),
        `${fields.label('grace')} is not supported for registered functions`,
        {
          hint: 'they are stopped immediately; use `run` or `uses: ./file.ts#function`',
        },
      );
    return { graceMs };
  },
  compile: ({ graceMs }) => (graceMs === null ? {} : { graceMs }),
  toJson: ({ graceMs }) => (graceMs === null ? {} : { grace: `${graceMs}ms` }),
});
