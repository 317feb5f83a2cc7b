/** Routes that approve or reject a module, and that send an event to a run. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import {
  ANSWER_VALUE_LENGTH_MAX,
  ANSWER_VALUES_MAX,
} from '../../records/automation/wait-limits.ts';
import type { NodeApi, WriteOptions } from '../../runtime/api.ts';
import type { AnswerRequest } from '../../runtime/waits/api.ts';
import { callerOf } from '../auth/guard.ts';
import { verbs } from '../server/route.ts';
import { keyHeader, writeOf, withWarning } from '../server/writes.ts';
import { warningShape } from '../views/common.ts';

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
    'The first answer counts. Repeating it changes nothing, and a different answer gets 409 with the name of whoever was first.',
  headers: keyHeader,
  answer: answerSchema,
} as const;

export function answerRoutes(app: FastifyInstance, api: NodeApi): void {
  const send = async (
    request: FastifyRequest,
    run: string,
    given: Omit<AnswerRequest, 'by'>,
    options: WriteOptions,
  ): Promise<AnswerJson> => {
    if (api.answer === undefined)
      throw new SkeinError('REQUEST_INVALID', 'This node does not take answers', { status: 501 });
    const by = callerOf(request).actor.name;
    return withWarning(api, await api.answer(run, { ...given, by }, options));
  };
  const ofModule = verbs(app, '/api/v1/runs/:run/modules/:module');
  const summaries = { approve: 'Approve a waiting module', reject: 'Reject a waiting module' };
  for (const verb of ['approve', 'reject'] as const)
    ofModule(
      verb,
      { ...common, summary: summaries[verb], action: `runs.${verb}`, body: commentBodySchema },
      ({ params: { run, module }, headers, body, request }) => {
        const values = { comment: body?.comment ?? '' };
        return send(request, run, { verb, name: module, values }, writeOf(headers, request));
      },
    );
  verbs(app, '/api/v1/runs/:run/events/:event')(
    'signal',
    { ...common, summary: 'Send an event to a run', action: 'runs.signal', body: eventBodySchema },
    ({ params: { run, event }, headers, body, request }) =>
      send(
        request,
        run,
        { verb: 'signal', name: event, values: body?.values ?? {} },
        writeOf(headers, request),
      ),
  );
}
