/** Routes that approve or reject a module, and that send an event to a run. */
import * as z from 'zod';
import { isSkeinError, SkeinError } from '../../errors.ts';
import {
  ANSWER_VALUE_LENGTH_MAX,
  ANSWER_VALUES_MAX,
} from '../../records/automation/wait-limits.ts';
import type { NodeApi } from '../../runtime/api.ts';
import type { AnswerRequest } from '../../runtime/waits/api.ts';
import { callerOf } from '../auth/guard.ts';
import type { Call } from '../server/route.ts';
import { warningShape } from '../views/common.ts';
import { operation } from '../server/operation.ts';
import type { View } from '../../api/view.ts';

const value = z.string().max(ANSWER_VALUE_LENGTH_MAX);
const commentBodySchema = z.strictObject({ comment: value.optional() }).optional();
const eventBodySchema = z
  .strictObject({
    values: z
      .record(z.string(), value)
      .optional()
      .meta({ description: `At most ${ANSWER_VALUES_MAX} values, which become outputs` }),
  })
  .optional();

const answerSchema = z
  .strictObject({
    runId: z.string(),
    shortId: z.string(),
    answer: z.enum(['approved', 'rejected', 'received']),
    by: z.string().meta({ description: 'Who gave the first answer' }),
    at: z.string(),
    values: z.record(z.string(), z.string()),
    isKept: z.boolean().meta({ description: 'Whether the event came before its wait' }),
    changed: z.boolean().meta({ description: 'False if the same answer had already been given' }),
    ...warningShape,
  })
  .meta({ id: 'Answer' });
export type AnswerJson = z.infer<typeof answerSchema>;

const common = {
  role: 'runner',
  description:
    'The first answer counts. Repeating it changes nothing, and a different answer gets 409 with the name of the user who answered first.',
  isWrite: true,
  answer: answerSchema,
} as const;

export const answerOperations = [
  operation('POST /api/v1/runs/{run}/modules/{module}:approve', {
    ...common,
    summary: 'Approve a waiting module',
    scoped: 'approve',
    action: 'runs.approve',
    body: commentBodySchema,
    handle: ({ api }, call) =>
      send(api, call, 'approve', call.params.module, { comment: call.body?.comment ?? '' }),
  }),
  operation('POST /api/v1/runs/{run}/modules/{module}:reject', {
    ...common,
    summary: 'Reject a waiting module',
    scoped: 'approve',
    action: 'runs.reject',
    body: commentBodySchema,
    handle: ({ api }, call) =>
      send(api, call, 'reject', call.params.module, { comment: call.body?.comment ?? '' }),
  }),
  operation('POST /api/v1/runs/{run}/events/{event}:signal', {
    ...common,
    summary: 'Send an event to a run',
    action: 'runs.signal',
    body: eventBodySchema,
    handle: ({ api }, call) =>
      send(api, call, 'signal', call.params.event, call.body?.values ?? {}),
  }),
];

function send(
  api: NodeApi,
  { params, request, write }: Call<'{run}'>,
  verb: AnswerRequest['verb'],
  name: string,
  values: Readonly<Record<string, string>>,
): Promise<View<typeof answerSchema>> {
  const { actor, tokenId: id, limits } = callerOf(request);
  const token = id !== undefined && { token: { id, hasScope: limits?.scope !== undefined } };
  return api
    .answer(params.run, { verb, name, values, by: actor.name, ...token }, write)
    .catch((error: unknown) => {
      if (!isSkeinError(error, 'UNAUTHORISED')) throw error;
      // The usual hint recommends the node's own token, which is no approver either.
      throw new SkeinError(error.code, error.message, {
        hint: "Answer with an approver's token, which the CLI reads from SKEIN_HTTP_TOKEN if it connects with --api.",
      });
    });
}
