/** Reads `on.jobs`, which maps scenarios and job types of the compatible HTTP APIs to a pipeline. */
import { JOB_TYPES_MAX } from '../../../../records/automation/trigger-limits.ts';
import type { Json } from '../../../../records/json.ts';
import { NAME_LENGTH_MAX } from '../../../../records/limits.ts';
import { quote } from '../../../text/problems.ts';
import * as types from '../../value-types.ts';
import { defineTriggerKind } from './kind.ts';

export interface JobsTrigger {
  readonly jobs?: readonly string[];
}

export const jobsKind = defineTriggerKind<JobsTrigger>({
  keys: {
    jobs: {
      type: types.oneOrList(types.nonEmptyText(NAME_LENGTH_MAX), {
        minItems: 1,
        maxItems: JOB_TYPES_MAX,
      }),
      description:
        'The scenarios and job types of the [compatible APIs](docs/reference/api/job-queue.md) that run this pipeline instead of going to HTTP workers.',
      reference: 'src/pipeline/fields/pipeline/on/jobs.md',
    },
  },
  read(on, problems): JobsTrigger {
    const entries = on.texts('jobs', JOB_TYPES_MAX);
    if (entries === undefined) return {};
    if (entries.length === 0)
      problems.add(on.keySpan('jobs'), `${on.label('jobs')} is empty`, {
        hint: 'list scenarios or job types, or remove the key',
      });
    for (const { text, span } of entries)
      if (text === '' || text.length > NAME_LENGTH_MAX || /[*\p{Cc}\p{Cs}]/u.test(text))
        problems.add(span, `${on.label('jobs')} has an invalid entry`, {
          found: quote(text),
          allowed: `exact names of 1 to ${NAME_LENGTH_MAX} characters, without wildcards`,
        });
    return { jobs: entries.map(({ text }) => text) };
  },
  toJson: ({ jobs }): Record<string, Json> => (jobs === undefined ? {} : { jobs }),
  recompiles: ({ jobs }) => jobs !== undefined,
});
