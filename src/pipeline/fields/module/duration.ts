import { TIMEOUT_MS_MAX } from '../../limits.ts';
import * as types from '../value-types.ts';
import { defineField } from './field.ts';

export interface Estimate {
  /** The declared estimate of the running time, or 0 if there is none. */
  readonly durationMs: number;
}

export const durationField = defineField({
  keys: {
    duration: {
      type: types.duration,
      description:
        'An estimate of the running time. The scheduler uses it to start the critical path first, until it has measured the module.',
      reference: [
        'For example, `duration: 5m`. To place a module without it, the scheduler uses its time in earlier runs, or else the average of this run.',
      ],
    },
  },
  read: (fields): Estimate => ({
    durationMs: fields.duration('duration', { min: 0, max: TIMEOUT_MS_MAX }) ?? 0,
  }),
  compile: ({ durationMs }) => ({ durationMs }),
  toJson: ({ durationMs }) => ({ duration: `${durationMs}ms` }),
});
