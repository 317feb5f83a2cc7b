/** Reads `deadline`, the time limit of a whole run. */
import { DEADLINE_MS_MAX, DEADLINE_MS_MIN } from '../../../records/limits.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';

export interface RunDeadline {
  /** The time after its submission at which an unfinished run fails. */
  readonly deadlineMs?: number;
}

export const deadlineField = definePipelineField({
  keys: {
    deadline: {
      type: types.duration,
      description:
        'Fails a run that has not finished this long after its submission. Unlike a `timeout`, it includes all waiting.',
      reference: 'src/pipeline/fields/pipeline/deadline.md',
      default: 'no limit',
    },
  },
  read(fields): RunDeadline {
    const deadlineMs = fields.duration('deadline', { min: DEADLINE_MS_MIN, max: DEADLINE_MS_MAX });
    return deadlineMs === undefined ? {} : { deadlineMs };
  },
  compile: ({ deadlineMs }) => (deadlineMs === undefined ? {} : { deadlineMs }),
  toJson: ({ deadlineMs }) => (deadlineMs === undefined ? {} : { deadline: `${deadlineMs}ms` }),
});
