/** Sends a node's calls for HTTP workers to the leader. */
import type { Json, Outcome } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import type { CopyOrder } from '../../../runtime/blobs/copy-order.ts';
import type { Blobs } from '../../../runtime/blobs/blobs.ts';
import type { GatewayDone } from '../../../runtime/client/gateway.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { wait, type Flow } from '../../../runtime/flow.ts';
import { readCall, WORKER_QUERY, type Call, type Replies } from './calls.ts';
import { CALL_TIMEOUT_MS } from './limits.ts';

export interface HttpWorkersInit {
  readonly context: NodeContext;
  readonly blobs: Blobs;
  /** The results that this node is reporting. Their blobs must stay until the log refers to them. */
  readonly reporting: Set<Pick<Outcome, 'files' | 'log'>>;
  /** Sends a strong read to the leader. */
  read(query: string, argument: Json, timeoutMs: number, done: GatewayDone<Json>): void;
  /** Returns the other nodes that appear to be in the same cell. */
  others(): readonly NodeId[];
  readonly inCopyOrder: CopyOrder;
}

export function* callLeader<C extends Call>(
  init: HttpWorkersInit,
  call: C,
): Flow<Replies[C['op']] | SkeinError> {
  const problem = readCall(call);
  if (typeof problem === 'string') return new SkeinError('REQUEST_INVALID', problem);
  const timeoutMs = CALL_TIMEOUT_MS + (call.op === 'poll' ? call.holdMs : 0);
  const answer = yield* wait<Json | SkeinError>((done) =>
    init.read(WORKER_QUERY, call, timeoutMs, (error, value) => done(error ?? value ?? null)),
  );
  return answer as Replies[C['op']] | SkeinError;
}
