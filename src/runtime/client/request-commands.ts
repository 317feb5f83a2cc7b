/** Turns a client's request into the log commands that record it. */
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
  const request = withStableKey(given);
  const now = leader.stamp();
  switch (request.type) {
    case 'build':
    case 'revisions':
    case 'trigger':
    case 'triggerMark':
      return [{ ...request, now, wall: leader.wall() }];
    case 'fire': {
      const mayBeDelayed =
        request.kind === 'manual' && (request.spec !== '' || request.job?.delayMs !== undefined);
      const clock = mayBeDelayed && agreedWallField(leader);
      const { row, name, by } = request;
      const job = request.job && withAgreedDelay(request.job, leader.agreedClock.now());
      const limit = job && {
        job,
        storeFrom: leader.duties.named.promoter.storeFrom(row, name, job, by),
      };
      return [{ ...request, now, wall: leader.wall(), ...clock, ...limit }];
    }
    case 'fireJobs': {
      const { row, name, by } = request;
      const agreedWall = leader.agreedClock.now();
      const jobs = request.jobs.map(({ occasion, job: given }) => {
        const job = withAgreedDelay(given, agreedWall);
        const storeFrom = leader.duties.named.promoter.storeFrom(row, name, job, by);
        return { occasion: withoutLeadingMarks(occasion), job, storeFrom };
      });
      return [{ ...request, jobs, now, wall: leader.wall(), ...agreedWallField(leader) }];
    }
    case 'submitJobs': {
      const jobs = request.jobs.map(({ requestKey, job }) => ({
        requestKey: withoutLeadingMarks(requestKey),
        job,
      }));
      return [{ ...request, jobs, now, spec: decodeSpec(bytes), ...agreedWallField(leader) }];
    }
    case 'closed':
      return [{ ...request, type: 'rival', now, to: 'over' }];
    case 'removeRun':
      return [{ ...request, type: 'remove', now }];
    case 'rerun':
      return [{ ...request, now }];
    case 'submit': {
      const common = { ...request, now };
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
  if (leader.agreedClock.now() !== undefined) return false;
  if (request.type === 'fireJobs' || request.type === 'submitJobs')
    return request.jobs.some(({ job }) => job.delayMs !== undefined);
  if (request.type !== 'fire' && request.type !== 'submit') return false;
  if (request.type === 'fire') {
    const spec = request.spec === '' ? undefined : decodeStoredRun(request.spec);
    return request.job?.delayMs !== undefined || (spec !== undefined && hasDelay(spec));
  }
  // Decoding a large run would take longer than a turn may.
  return bytes.length > SUBMIT_WHOLE_BYTES_MAX || hasDelay(decodeSpec(bytes));
}

function agreedWallField(leader: Leader): { readonly agreedWall?: number } {
  const agreedWall = leader.agreedClock.now();
  return agreedWall === undefined ? {} : { agreedWall };
}

/**
 * Removes byte order marks from the start of the key that identifies a run. Stored keys have
 * none, so a repeated request would otherwise start a second run.
 */
function withStableKey(request: ClientRequest): ClientRequest {
  if ('requestKey' in request)
    return { ...request, requestKey: withoutLeadingMarks(request.requestKey) };
  if (request.type === 'upload') return { ...request, key: withoutLeadingMarks(request.key) };
  if ('occasion' in request) return { ...request, occasion: withoutLeadingMarks(request.occasion) };
  return request;
}
