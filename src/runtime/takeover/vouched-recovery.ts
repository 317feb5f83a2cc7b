/** Implements `skein cluster recover --vouch`: a recovery, followed by manual fencing. */
import { absentNodes } from '../../core/cell/rules/partitions/diverged-cells.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { SkeinError } from '../../errors.ts';
import type { WriteRequest } from '../../protocol/messages.ts';
import type { WriteOptions } from '../api/requests.ts';
import { audited } from '../client/audited.ts';
import { acceptedWrites, writeId } from '../client/write-ids.ts';
import { wait, type Flow } from '../flow.ts';
import type { NodeRuntime } from '../node-runtime.ts';

type Problem = SkeinError | undefined;

/** The operation that is recorded last, and so marks a request as complete. */
export const VOUCHED_RECOVERY = ['recover', 'vouched'];

/**
 * Continues all runs and schedules, and confirms that the unreachable nodes are off.
 * @param key The client's request key.
 * @param by Who confirms it.
 */
export function* recoverAndVouch(
  runtime: NodeRuntime,
  key: string,
  by: string,
  options: WriteOptions = {},
): Flow<Problem> {
  const send = (request: WriteRequest): Flow<Problem> =>
    wait<Problem>((done) => runtime.write(request, done, options.isAbandoned));
  // Deleting a row that does not exist only records the write ID.
  const record = (write: string, given: WriteOptions = {}): Flow<Problem> =>
    send(audited({ type: 'delete', table: 'pauses', key: '', row: '', write }, given));
  if (runtime.replica === undefined && runtime.host.restorable === undefined && !runtime.host.busy)
    return withoutLog();
  if (runtime.host.upgradeGate.forbidsTakeover) return runtime.host.upgradeGate.refusal();
  // A request that was completed in an earlier outage says nothing about the nodes in this one.
  const completion = writeId(key, VOUCHED_RECOVERY);
  if (isRecorded(runtime, completion)) return undefined;
  const recovery = writeId(key, ['recover']);
  // The audit entry stands for success, so only the last write carries it.
  const refusal = yield* recover(runtime, recovery, { ...options, audit: undefined });
  // After an earlier takeover there is nothing to recover, but there may be nodes to confirm.
  if (refusal !== undefined && refusal.code !== 'REQUEST_INVALID') return refusal;
  // A takeover has only begun. This write waits until the new cell has a leader.
  const problem = refusal === undefined ? yield* record(recovery) : undefined;
  // Another attempt of this request may have stored a refusal under the same write ID.
  if (problem !== undefined && problem.code !== 'REQUEST_INVALID') return problem;
  if (runtime.current === undefined) return withoutLog();
  // A node that had just restarted has only now applied its whole log.
  if (isRecorded(runtime, completion)) return undefined;
  const nodes = absentNodes(runtime.current.state).filter((node) => !isRunning(runtime, node));
  // An interrupted attempt may have confirmed every node, which leaves nothing for its retry.
  const start = writeId(key, ['recover', 'vouching']);
  const isRetry =
    isRecorded(runtime, start) && !mutant(runtime.context.init, 'repeated-vouch-refused');
  if (refusal !== undefined && !isRetry) {
    const error = nodes.length === 0 ? refusal : yield* record(start);
    if (error !== undefined) return error;
  }
  for (const node of nodes) {
    const error = yield* send({ type: 'vouch', node, by, write: writeId(key, ['vouch', node]) });
    // The node may have joined in the meantime.
    if (error !== undefined && error.code !== 'NODE_NOT_FOUND') return error;
  }
  return yield* record(completion, options);
}

function isRecorded({ shown }: NodeRuntime, write: string): boolean {
  return shown !== undefined && (acceptedWrites(shown.state, write) ?? []).length > 0;
}

function* recover(runtime: NodeRuntime, write: string, options: WriteOptions): Flow<Problem> {
  const { host, cutOff } = runtime;
  if (!cutOff.isWaiting || host.busy || host.restorable !== undefined || host.hasLiveLeader())
    return yield* wait<Problem>((done) => runtime.recoverCluster(done, write, options));
  // A cell that yielded at first could merge into a neighbour's before the nodes are confirmed.
  host.takeOver(false);
  return undefined;
}

/** A node that is running joins by itself, and brings the results that only its log has. */
function isRunning({ context, beacons }: NodeRuntime, node: NodeId): boolean {
  if (mutant(context.init, 'reachable-node-vouched')) return false;
  const known = beacons.node(node);
  return context.isConnected(node) || (known !== undefined && beacons.isFresh(known));
}

function withoutLog(): SkeinError {
  return new SkeinError(
    'NO_QUORUM',
    'this node has no copy of the log; run the command on a voter',
  );
}
