/** The result of applying a command: its reply and its events. */
import type { ErrorCode } from '../../../errors.ts';
import { skipReasons } from '../../../records/automation/trigger.ts';
import {
  choice,
  flag,
  list,
  prose,
  struct,
  text,
  union,
  values,
  whole,
  type Infer,
} from '../../../records/shape.ts';
import { CLAIMS_PER_BATCH_MAX, type RunId } from '../../lib/ids.ts';
import { ITEMS_PER_ENTRY_MAX, JOBS_PER_BATCH_MAX, NAME_LENGTH_MAX } from './limits.ts';
import type { CellEvent, RunPhase } from './events.ts';

/** The maximum length of an error message sent to another node. */
const MESSAGE_LENGTH_MAX = 4096;

const count = whole(0, Number.MAX_SAFE_INTEGER);

/**
 * The reducer's verdict on a result.
 * - `accepted`: the result was recorded.
 * - `duplicate`: an earlier result was recorded, and stands.
 * - `stale`: the result was rejected, because its claim or generation has been superseded.
 * - `unknown`: the run does not exist.
 * - `needCopies`: the result must be sent again once more nodes have its files.
 */
export const resultVerdict = choice('accepted', 'duplicate', 'stale', 'unknown', 'needCopies');

const runReply = struct({ run: count, runId: text<RunId>(NAME_LENGTH_MAX), duplicate: flag });
const errorReply = struct({ code: text(NAME_LENGTH_MAX), message: prose(MESSAGE_LENGTH_MAX) });
/** An occasion of a trigger started no run. */
const skippedReply = struct({
  reason: choice('changed', 'removed', ...skipReasons),
  detail: prose(MESSAGE_LENGTH_MAX),
});
const jobReply = union({ run: runReply, error: errorReply, skipped: skippedReply });

/** The reply to a command, which is returned to its proposer. */
export const replyShape = union({
  ok: struct({}),
  session: struct({ session: count }),
  run: runReply,
  /** One verdict for each item of a `results` command, in its order. */
  results: struct({ verdicts: values(resultVerdict, ITEMS_PER_ENTRY_MAX) }),
  /**
   * One fence for each claim, in order. It is 0 for a refused claim, for example if the module is
   * already claimed, the session has closed or the node is full.
   */
  claims: struct({ fences: values(count, CLAIMS_PER_BATCH_MAX) }),
  error: errorReply,
  skipped: skippedReply,
  /** One reply for each job of a batch, in its order. */
  jobs: struct({ replies: list(jobReply, JOBS_PER_BATCH_MAX) }),
  /** How many jobs a `cancelJobs` has cancelled. Below level 11, its reply is `ok`. */
  cancelled: struct({ count }),
});

export type JobReply = Infer<typeof jobReply>;
export type ResultVerdict = Infer<typeof resultVerdict>;
export type Reply = Infer<typeof replyShape>;

export type Refusal = Extract<Reply, { type: 'error' }>;

export interface Applied {
  readonly reply: Reply;
  readonly events: CellEvent[];
}

export const ok: Reply = { type: 'ok' };

export function refuse(code: ErrorCode, message: string): Refusal {
  return { type: 'error', code, message };
}

/** Returns the result of a command that is refused and changes nothing. */
export function rejected(code: ErrorCode, message: string): Applied {
  return { reply: refuse(code, message), events: [] };
}

/** Rejects a command because its run has finished. */
export function rejectedAsFinal(run: { shortId: string; phase: RunPhase }): Applied {
  const end = run.phase === 'cancelled' ? 'been cancelled' : run.phase;
  return rejected('RUN_FINAL', `run ${run.shortId} has already ${end}`);
}
