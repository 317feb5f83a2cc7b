/**
 * Starts a job for a task, as if the submitter of the task's run had called the API. The rights come
 * from that run's record, and never from the task's process.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { isSkeinError, SkeinError, type ErrorCode } from '../../../errors.ts';
import { actorOf } from '../../../http/auth/authenticator.ts';
import { mayCall, type Identity } from '../../../http/auth/roles.ts';
import { hasExpired } from '../../../http/auth/token-checker.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import { ClusterClient, STRONG } from '../../../runtime/client/cluster-client.ts';
import type { NodeRuntime } from '../../../runtime/node-runtime.ts';
import type { RunStarter } from '../runtime/run-starter.ts';
import { runBodySchema, runByHand, type RunServices } from './run-by-hand.ts';
import { unreachable } from '../../../core/lib/assert.ts';

/** These errors pass with a failover or a merge, which must not cost the task an attempt. */
const TRANSIENT_ERRORS: ReadonlySet<ErrorCode> = new Set([
  'NO_LEADER',
  'NO_QUORUM',
  'NODE_STOPPING',
  'CELL_CLOSED',
]);
const RESEND_MS = 250;

const childJobSchema = z.strictObject({
  trigger: z.string().min(1).max(NAME_LENGTH_MAX),
  key: z.string().min(1).max(NAME_LENGTH_MAX),
  body: runBodySchema,
});

interface Services extends RunServices {
  readonly runtime: NodeRuntime;
  /** The name of this node. */
  readonly node: string;
}

/** See `StartChildJob`. */
export async function startChildJob(
  services: Services,
  parentRunId: string,
  job: unknown,
  hasEnded: () => boolean,
): Promise<string> {
  const parsed = childJobSchema.safeParse(job);
  if (!parsed.success)
    throw new SkeinError(
      'REQUEST_INVALID',
      `the job is not valid: ${z.prettifyError(parsed.error)}`,
    );
  const { trigger, key: requestKey, body } = parsed.data;
  const client = new ClusterClient(services.runtime);
  for (;;) {
    try {
      const identity = identityOf(await client.read('runStarter', parentRunId, STRONG));
      const caller = identity && {
        ...identity,
        actor: actorOf(identity, `run ${parentRunId}`, services.node),
      };
      const request = {
        trigger,
        body,
        caller,
        requestKey,
        isAbandoned: hasEnded,
        parent: parentRunId,
      };
      return (await runByHand(services, request)).runId;
    } catch (error) {
      if (!isSkeinError(error) || !isWorthRepeating(error)) throw error;
      await sleep(RESEND_MS, undefined, { ref: false });
      if (hasEnded()) throw error;
    }
  }
}

function isWorthRepeating({ code, data }: SkeinError): boolean {
  return TRANSIENT_ERRORS.has(code) || data['retryable'] === true;
}

/**
 * Returns undefined for a run that no user has started. It has no limits, because only an admin or
 * an unlimited runner can register a trigger.
 * @throws SkeinError UNAUTHORISED
 */
export function identityOf(starter: RunStarter): Identity | undefined {
  switch (starter.kind) {
    case 'cluster':
      return undefined;
    case 'owner':
      return { name: starter.name, role: 'admin' };
    case 'token':
      if (hasExpired(starter)) throw tokenError(starter.name, 'has expired');
      if (!mayCall(starter.role, 'runner')) throw tokenError(starter.name, 'is no longer a runner');
      return starter;
    case 'unknown-token':
      throw tokenError(starter.name, 'was revoked, or shares its name with another');
    case 'repository':
      throw new SkeinError('UNAUTHORISED', 'A run of a followed repository cannot start jobs', {
        hint: 'Put the work into the same run, with `needs`.',
      });
    default:
      return unreachable(starter);
  }
}

function tokenError(name: string, problem: string): SkeinError {
  return new SkeinError(
    'UNAUTHORISED',
    `This run cannot start jobs, because its token ${name} ${problem}`,
    { hint: 'Repeat it in your own name with `skein runs rerun`.' },
  );
}
