/** Starts a trigger's run for a client of the API, or for a task. */
import * as z from 'zod';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { paramsAsText } from '../../../pipeline/params/as-text.ts';
import { REF_LENGTH_MAX } from '../../../pipeline/text/ref-names.ts';
import { fireTrigger, triggerToStart } from '../io/fire-trigger.ts';
import { checkStart } from '../../../http/auth/token-scope.ts';
import { jobOptionsShape } from '../../../http/submissions/job-batch.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import type { TriggerToStart } from '../../../runtime/api/triggers.ts';
import { values } from '../../../http/views/common.ts';
import { jobFields } from '../../../pipeline/jobs/job-fields.ts';
import { checkTakesOptions } from '../../../pipeline/jobs/with-job-options.ts';
import type { FireAnswer, FireRequest, TriggerApi } from '../../../runtime/api.ts';
import type { NodeBlobs } from '../../../io/blobs/node-blobs.ts';
import type { SecretReader } from '../../../runtime/secrets/trigger-secrets.ts';
import type { Changes } from '../io/recompile.ts';
import type { Caller } from '../../../http/auth/roles.ts';
import type { RunId } from '../../../core/lib/ids.ts';
import { JOB_INPUT_BYTES_MAX } from '../../../pipeline/limits.ts';
import { mayHaveParamsInInput, paramsInInput } from '../io/pipeline-input.ts';

/** JSON can make an input three times as long, if it escapes all that is not ASCII. */
export const RUN_BODY_BYTES_MAX = 4 * JOB_INPUT_BYTES_MAX;

export const runBodySchema = z
  .strictObject({
    params: values.exactOptional().meta({ description: 'Replace the registered parameters' }),
    ref: z
      .string()
      .min(1)
      .max(REF_LENGTH_MAX)
      .exactOptional()
      .meta({ description: 'The branch, tag or `pull/NUMBER` of a followed repository' }),
    expectedVersion: z.string().min(1).max(64).exactOptional().meta({
      description: 'The `version` that the trigger must have when the run starts',
    }),
    ...jobOptionsShape,
  })
  .nullish()
  .meta({ examples: [{ params: { keep: 30 } }] });

export interface RunServices {
  readonly triggers: TriggerApi;
  readonly blobs: NodeBlobs;
  readonly secretOf?: SecretReader | undefined;
}

interface Started {
  readonly runId: RunId;
  readonly duplicate: boolean;
  readonly task?: string;
}

interface RunRequest extends Pick<Changes, 'plainParams'>, Pick<FireRequest, 'parent'> {
  /** The trigger, or its name or ID. */
  readonly trigger: TriggerToStart | string;
  readonly body: z.infer<typeof runBodySchema>;
  /** It is undefined for the task of a run that no user has started. */
  readonly caller: Caller | undefined;
  readonly requestKey: string;
  readonly isAbandoned: FireRequest['isAbandoned'];
}

export async function runByHand(
  { triggers, blobs, secretOf }: RunServices,
  { trigger: named, body, plainParams, caller, requestKey, isAbandoned, parent }: RunRequest,
): Promise<Started> {
  const trigger = typeof named === 'string' ? await triggerToStart(triggers, named) : named;
  const options = jobFields(body ?? {});
  const sent = body?.params ?? {};
  const members = mayHaveParamsInInput(trigger, sent)
    ? await paramsInInput(trigger, sent, blobs)
    : undefined;
  const given = members ?? sent;
  if (caller !== undefined) checkStart(caller, trigger, given, body?.ref, options);
  checkTakesOptions(trigger.spec, options);
  const occasion = { kind: 'manual', id: requestKey } as const;
  const sender = { ...(caller && { by: caller.actor }), isAbandoned };
  const { expectedVersion, ref } = body ?? {};
  if (ref !== undefined && trigger.on.repository === undefined)
    throw new SkeinError('REQUEST_INVALID', `trigger ${trigger.name} follows no repository`, {
      hint: 'Omit --ref.',
    });
  const answer = trigger.on.repository
    ? await triggers.build({
        trigger: trigger.id,
        ...(expectedVersion && { version: expectedVersion }),
        ...(ref && { ref }),
        params: paramsAsText(given),
        requestKey,
        ...sender,
      })
    : await fireTrigger(
        triggers,
        blobs,
        trigger,
        { occasion, ...sender, expectedVersion, ...(parent !== undefined && { parent }) },
        { params: given, options, plainParams: members ? undefined : plainParams, secretOf },
      );
  const started = startedOf(trigger, answer);
  if (isSkeinError(started)) throw started;
  return started;
}

/** Converts a trigger's answer into the response or error for the client. */
export function startedOf(trigger: TriggerToStart, answer: FireAnswer): Started | SkeinError {
  if (answer.outcome === 'skipped')
    return new SkeinError(
      'REQUEST_INVALID',
      `trigger ${trigger.name} started no run: ${answer.message}`,
      { status: 409 },
    );
  const duplicate = answer.outcome === 'duplicate';
  const task = duplicate ? undefined : submittedTaskOf(trigger.spec)?.name;
  return { runId: answer.runId, duplicate, ...(task !== undefined && { task }) };
}
