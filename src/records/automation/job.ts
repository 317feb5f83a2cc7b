/** Declares what the compatible HTTP APIs store. See docs/reference/api/job-queue.md. */
import { NAME_LENGTH_MAX } from '../limits.ts';
import { struct, text, values, type Infer } from '../shape.ts';
import { JOB_PARAMETERS_LENGTH_MAX, JOB_TYPES_MAX } from './trigger-limits.ts';

/** The scenarios and job types that a trigger's pipeline handles. */
export const jobTypes = values(text(NAME_LENGTH_MAX, 1), JOB_TYPES_MAX);

/** The request with which a run was submitted through the job queue API. */
export const runJob = struct({
  scenario: text(NAME_LENGTH_MAX, 1),
  confidence: text(NAME_LENGTH_MAX),
  /** A JSON object as text. */
  parameters: text(JOB_PARAMETERS_LENGTH_MAX, 1),
});
export type RunJob = Infer<typeof runJob>;
