/**
 * The calls that a node makes to the leader for HTTP workers. They travel as the argument of the
 * query `WORKER_QUERY`, so the gateway follows the leader and retries them. Each is safe to repeat.
 */
import * as z from 'zod';
import type { ResultItem } from '../../../core/cell/spec/types.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { Execution } from '../../../ports/executor.ts';
import { change, type Change } from '../../../records/access.ts';
import { WORKER_SLOTS_MAX, workerValue } from '../../../records/http-workers.ts';
import { schemaOf } from '../../../records/json-schema.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import type { ValueOf } from '../../../core/cell/tables/values.ts';
import type { ClaimFiles } from '../../../runtime/worker/claim-files.ts';
import type { ClaimSummary, ProgressReply, ResultReply, WorkerView } from './api.ts';
import { LOG_LENGTH_PER_CALL_MAX, POLL_HOLD_MS } from './limits.ts';

export const WORKER_QUERY = 'httpWorkers';

function callSchema() {
  const name = z
    .string()
    .max(NAME_LENGTH_MAX)
    .refine((text) => text.isWellFormed());
  const call = <Op extends string, Fields extends z.ZodRawShape>(op: Op, fields: Fields) =>
    z.object({ op: z.literal(op), owner: name, ...fields });
  const poll = { worker: name, key: name, poll: name };
  const report = { claim: name, report: name, log: z.string().max(LOG_LENGTH_PER_CALL_MAX) };
  const audit = (schemaOf(change, z.json()) as z.ZodType<Change>).exactOptional();
  // The calling node draws the write ID, so that a resent call counts once.
  const write = name.exactOptional();
  return z.discriminatedUnion('op', [
    call('register', {
      worker: name,
      value: schemaOf(workerValue, z.json()) as z.ZodType<ValueOf<'workers'>>,
      write,
      audit,
    }),
    call('heartbeat', { worker: name }),
    call('get', { worker: name }),
    call('list', {}),
    call('remove', { worker: name, write, audit }),
    call('poll', {
      ...poll,
      via: name,
      holdMs: z.number().min(0).max(POLL_HOLD_MS),
      holding: z.array(name).max(WORKER_SLOTS_MAX).nullable(),
    }),
    call('abandon', poll),
    /** `poll` names the poll whose reply will carry the claim, or is ''. */
    call('assignment', { claim: name, poll: name }),
    call('progress', {
      ...report,
      fraction: z.number().min(0).max(1).nullable(),
      message: name.nullable(),
    }),
    call('prepare', { ...report, ok: z.boolean() }),
    call('outputs', { claim: name }),
    call('finishing', { claim: name }),
    /** `item` is a result in the form of `encodeResult`. */
    call('result', { claim: name, item: z.string() }),
    call('find', { worker: name, run: z.string(), module: z.string() }),
    call('log', { fence: z.int().min(0), offset: z.int().min(0) }),
  ]);
}

export type Call = z.infer<ReturnType<typeof callSchema>>;
export type CallOf<Op> = Extract<Call, { readonly op: Op }>;

let schema: ReturnType<typeof callSchema> | undefined;

/** Returns the call, or a description of what is invalid in it. */
export function readCall(value: unknown): Call | string {
  const result = (schema ??= callSchema()).safeParse(value);
  if (result.success) return result.data;
  const { path, message } = result.error.issues[0]!;
  return `${path
    .filter((part) => part !== 'value')
    .map(String)
    .join('.')}: ${message}`;
}

/** A claim as JSON, before its file lists are read. */
export interface Assignment extends ClaimSummary {
  readonly worker: string;
  readonly silenceMs: number;
  readonly execution: Omit<Execution, 'bundle'>;
  readonly files: Omit<ClaimFiles, 'gathered'> & { readonly gathered: readonly number[] };
}

/** The part of a log that is still known: `text` follows `cut` bytes that are not. */
export interface KeptLog {
  readonly cut: number;
  readonly text: string;
}

/** What a node needs to build the result of a claim that has none yet. */
export interface Preparation {
  readonly item: Omit<ResultItem, 'outcome'>;
  /** False if the claim has ended, although its result would still count. */
  readonly isLive: boolean;
  readonly startedAt: number;
  readonly durationMs: number;
  readonly log: KeptLog;
  /** The outputs that a `foreach` iterates over, and all declared outputs. */
  readonly listed: readonly string[];
  readonly outputs: NonNullable<Execution['spec']['files']>['outputs'];
  readonly copies: number;
  /** The cell's level. It decides the form of the result, which every later leader must read too. */
  readonly level: number;
}

/** The nodes that could store the further copy that a result needs. */
export interface NeedCopies {
  readonly nodes: readonly NodeId[];
}

/** A recorded result, with a digest of its values and files if the state still has them. */
export interface Recorded extends ResultReply {
  readonly digest: string;
}

export interface Replies {
  readonly register: WorkerView;
  readonly heartbeat: WorkerView;
  readonly get: WorkerView;
  readonly list: readonly WorkerView[];
  readonly remove: null;
  /** The ID of a claim, if there is one. */
  readonly poll: string | null;
  readonly abandon: null;
  readonly assignment: Assignment;
  readonly progress: ProgressReply;
  readonly prepare: Preparation | Recorded;
  readonly outputs: Preparation['outputs'];
  readonly finishing: null;
  readonly result: NeedCopies | Recorded;
  readonly find: string;
  /** Null if the execution is not running. */
  readonly log: KeptLog | null;
}
