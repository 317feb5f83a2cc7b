/**
 * Schemas shared by the responses for runs, nodes and files. Responses hold the views of
 * src/runtime/api.ts, with times as RFC 3339 strings (null means not yet). The schemas generate the
 * OpenAPI document, and tests validate real responses against them.
 */
import * as z from 'zod';
import { time, timeText } from '../../api/view.ts';
import type { Json } from '../../records/json.ts';

export { time, timeText };

export const count = z.int().min(0);
/** Any JSON value. It avoids a recursive schema, which client generators cannot handle. */
export const json = z.custom<Json>(() => true).meta({ description: 'Any JSON value' });
export const itemTitle = z.string().exactOptional().meta({
  description: 'Display name of a `foreach` item, also accepted in place of its name',
});
/** The name of a token or a receiver. */
export const nameSchema = z
  .string()
  .regex(
    /^[A-Za-z0-9][\w.-]{0,62}$/,
    'must be 1 to 63 letters, digits, dots, dashes or underscores, and start with a letter or digit',
  );
export const values = z.record(z.string(), json);

export const pauseSchema = z
  .strictObject({ reason: z.string(), at: time })
  .nullable()
  .meta({ description: 'When and why scheduling was paused; null if it is not paused' });

export const marks = z
  .strictObject({
    mode: count.meta({ description: 'The nine POSIX permission bits' }),
    changedUs: count.meta({ description: 'Modification time in µs since 1970' }),
  })
  .meta({ description: 'File metadata' });

export const problemSchema = z
  .looseObject({
    type: z.string(),
    title: z.string(),
    status: z.int(),
    detail: z.string(),
    code: z.string().optional(),
    /** True if the request was rejected only because the node is busy, so the client should retry it. */
    retryable: z.boolean().optional(),
    /** True if this attempt was certainly not recorded, although its code leaves that open. */
    unrecorded: z.boolean().optional(),
    hint: z.string().optional(),
    problems: z.array(z.unknown()).optional(),
    needs: z
      .unknown()
      .optional()
      .meta({ description: 'With `FILES_NEEDED`: what to add to `local` and `params`' }),
  })
  .meta({ id: 'Problem', description: 'An error response (RFC 9457)' });

export type ProblemJson = z.infer<typeof problemSchema>;

/** The `if` and `continueOnError` of a module, present only if they are set. */
export const conditionFieldsShape = {
  if: z.string().exactOptional().meta({ description: 'The condition of the module, as written' }),
  continueOnError: z
    .boolean()
    .exactOptional()
    .meta({ description: 'Whether the run can succeed if this module fails' }),
};

const warningSchema = z
  .strictObject({
    nodes: z.array(z.strictObject({ nodeId: z.string(), name: z.string() })),
    message: z.string(),
  })
  .meta({
    id: 'PartitionWarning',
    description:
      'Present if unreachable nodes have not received this change and may still be running modules',
  });

export const warningShape = { warning: warningSchema.exactOptional() };

export interface WarningJson {
  readonly warning?: z.infer<typeof warningSchema>;
}

export const triggerProblemShape = {
  code: z.string().meta({ description: 'The kind of problem, such as `missed` or `overdue`' }),
  message: z.string(),
  since: time,
};

export const execCommand = z.string().exactOptional().meta({
  description: 'Present for a retained run of `skein exec`: the last 200 characters of its command',
});
