/** Turns a client's request into the log commands that record it. */
import { supports } from '../../core/cell/spec/level.ts';
import type { Command } from '../../core/cell/spec/types.ts';
import { decodeStoredRun } from '../../core/cell/occasions/stored-run.ts';
import { hasDelay } from '../../core/cell/waits/due-time.ts';
import type { SessionId } from '../../core/lib/ids.ts';
import type { JobSettings } from '../../records/automation/job-settings.ts';
import { requestRow } from '../../protocol/client-request.ts';
import { SUBMIT_WHOLE_BYTES_MAX } from '../../protocol/limits.ts';
import type { ClientRequest } from '../../protocol/messages.ts';
import { decodeSpec } from '../../protocol/spec-codec.ts';
import type { Leader } from '../leader/leader.ts';
import { partsOf } from '../../protocol/command-codec.ts';
import { withoutLeadingMarks } from '../../core/lib/byte-order-mark.ts';

/**
 * Returns the commands for a request. A large submission becomes several parts, and the last one
 * creates the run.
 * @param staleSession See the command `adopt`.
 */
export function commandsOf(
  given: ClientRequest,
  bytes: Uint8Array,
  leader: Leader,
  staleSession?: SessionId,
): Command[] {
  const request = withStableKey(requestAtLevel(given, leader.level));
  const now = leader.stamp();
  switch (request.type) {
    case 'build':
      return [{ ...request, now, wall: leader.wall(), ...keyScheme(leader) }];
    case 'revisions':
    case 'trigger':
    case 'triggerMark':
      return [{ ...request, now, wall: leader.wall() }];
    case 'fire': {
      const { fileTimes: _, push: _push, ...released } = request;
      const fields = supports(leader.level, 'fileTimes') ? request : released;
      const mayBeDelayed =
        request.kind === 'manual' && (request.spec !== '' || request.job?.delayMs !== undefined);
      const clock = mayBeDelayed && agreedWallField(leader);
      const { row, name, by } = request;
      const job = request.job && withAgreedDelay(request.job, leader.agreedClock.now());
      const limit = job && {
        job,
        storeFrom: leader.duties.named.promoter.storeFrom(row, name, job, by),
      };
      return [{ ...fields, now, wall: leader.wall(), ...keyScheme(leader), ...clock, ...limit }];
    }
    case 'closed':
      return [{ ...request, type: 'rival', now, to: 'over' }];
    case 'removeRun':
      return [
        supports(leader.level, 'runRemoval')
          ? { ...request, type: 'remove', now }
          : { type: 'retire', now, runs: [request.run] },
      ];
    case 'rerun':
      return [{ ...request, now, ...keyScheme(leader) }];
    case 'submit': {
      const common = { ...request, now, ...keyScheme(leader) };
      const clock = agreedWallField(leader);
      if (bytes.length > SUBMIT_WHOLE_BYTES_MAX)
        return partsOf(bytes).map((part) => ({ ...common, type: 'submitPart', ...part, ...clock }));
      const spec = decodeSpec(bytes);
      return [{ ...common, spec, ...(hasDelay(spec) && clock) }];
    }
    case 'adopt':
      return partsOf(bytes).map((part) => ({
        ...request,
        now,
        ...part,
        ...(staleSession && { staleSession }),
      }));
    default:
      return [{ ...request, type: requestRow(request).command, now } as Command];
  }
}

/**
 * Measures the delay of a job that was given a time again. The node that received the job may have a
 * clock that is ahead, and a stored job without any delay would be due at once.
 */
function withAgreedDelay(job: JobSettings, agreedWall: number | undefined): JobSettings {
  if (job.dueAt === undefined || agreedWall === undefined) return job;
  return { ...job, delayMs: Math.max(0, job.dueAt - agreedWall) };
}

/** Whether a request is a delayed job whose due time the leader cannot tell yet. */
export function awaitsClock(request: ClientRequest, bytes: Uint8Array, leader: Leader): boolean {
  if (request.type !== 'fire' && request.type !== 'submit') return false;
  if (!supports(leader.level, 'wallDelays') || leader.agreedClock.now() !== undefined) return false;
  if (request.type === 'fire') {
    const spec = request.spec === '' ? undefined : decodeStoredRun(request.spec);
    return request.job?.delayMs !== undefined || (spec !== undefined && hasDelay(spec));
  }
  // Decoding a large run would take longer than a turn may.
  return bytes.length > SUBMIT_WHOLE_BYTES_MAX || hasDelay(decodeSpec(bytes));
}

function agreedWallField(leader: Leader): { readonly agreedWall?: number } {
  const agreedWall = supports(leader.level, 'wallDelays') ? leader.agreedClock.now() : undefined;
  return agreedWall === undefined ? {} : { agreedWall };
}

/**
 * Removes byte order marks from the start of the key that identifies a run, at every level.
 * Otherwise a request that is repeated after an upgrade would start a second run.
 */
function withStableKey(request: ClientRequest): ClientRequest {
  if ('requestKey' in request)
    return { ...request, requestKey: withoutLeadingMarks(request.requestKey) };
  if (request.type === 'upload') return { ...request, key: withoutLeadingMarks(request.key) };
  if ('occasion' in request) return { ...request, occasion: withoutLeadingMarks(request.occasion) };
  return request;
}

/** Removes the fields that say who made a request, as far as `level` cannot record them. */
export function requestAtLevel(request: ClientRequest, level: number): ClientRequest {
  if ('audit' in request && !supports(level, 'auditedWrites')) {
    const { audit: _audit, ...rest } = request;
    return requestAtLevel(rest, level);
  }
  if (request.type === 'answer' && !supports(level, 'tokenLimits')) {
    const { token: _token, ...known } = request;
    return known;
  }
  if (supports(level, 'access') || (request.type !== 'submit' && request.type !== 'rerun'))
    return request;
  const { by: _by, ...rest } = request;
  return rest;
}

/**
 * Selects the old format of idempotency keys while any worker runs an older version. All
 * executions of a module must get the same key, whichever node runs them.
 */
function keyScheme(leader: Leader): { readonly legacyKeys?: true } {
  return supports(leader.level, 'requestIdempotency') && leader.hasOlderWorker
    ? { legacyKeys: true }
    : {};
}
