/**
 * Checks each node at the moment at which it is asked to sleep.
 *
 * @invariant S98 A node that is asked to sleep has no vote in the committed configuration of its
 *   cell.
 * @invariant S99 A node that is asked to sleep does not hold the only copy of a module's files,
 *   unless they have expired.
 * @invariant S100 A node that is asked to sleep has no work, and starts none until it has slept or
 *   stayed awake for 4 × `stalledMs` (a minute by default).
 */
import { nodeOfMember, type CellId, type Cid, type RunId } from '../../../src/core/lib/ids.ts';
import { isFinal, isRunFinal } from '../../../src/core/cell/state/state.ts';
import type { ModuleRecord, RunRecord } from '../../../src/core/cell/state/state.ts';
import { blobsOf } from '../../../src/core/cell/spec/files/files.ts';
import { blobsOfLog } from '../../../src/core/cell/state/files/execution-log.ts';
import type { Cluster } from '../../cluster.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Applied, Checker, NodeView, ReplicaView } from '../checker.ts';
import { firstThatApplies } from '../exemptions.ts';

export class SleepChecker implements Checker {
  readonly #cluster: Cluster;
  /** For each node that was asked to sleep, whether that still applies. */
  readonly #told = new Map<NodeView, () => boolean>();
  /** The replica that was the first to apply the latest entry of each cell. */
  readonly #newest = new Map<CellId, ReplicaView>();
  /** When each run last ended, in virtual ms. */
  readonly #endedAt = new Map<RunId, number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  applied({ node, cell, first, events }: Applied): void {
    for (const event of first ? events : [])
      if (event.type === 'runFinal') this.#endedAt.set(event.runId, this.#cluster.kernel.now);
    if (first && node.replica !== undefined) this.#newest.set(cell, node.replica);
  }

  started(node: NodeView): void {
    if (this.#told.get(node)?.() === true)
      this.#cluster.report('S100', `${node.name} started a module after it was asked to sleep`);
  }

  /** @param applies Returns false once the machine has woken or restarted, or failed to sleep. */
  told(node: SimNode, applies: () => boolean): void {
    const cluster = this.#cluster;
    this.#told.set(node, applies);
    if (node.incarnation!.executor.running().length > 0)
      cluster.report('S100', `${node.name} was asked to sleep while it was running a module`);
    const replica = this.#newest.get(node.runtime!.cell as CellId);
    if (replica === undefined) return;
    const { voters, outgoing } = replica.raft.config;
    if ([...voters, ...outgoing].some((voter) => nodeOfMember(voter) === node.id))
      cluster.report('S98', `${node.name} was asked to sleep while it was a voter`);
    const hasLostDisk = cluster.nodes.some(({ lostMembers }) => lostMembers.size > 0);
    const others = cluster.nodes.filter((other) => this.#told.get(other)?.() !== true);
    for (const run of replica.state.runs.values())
      for (const module of this.#hasExpired(run) ? [] : run.modules)
        for (const { cid } of module.holders.includes(node.id) ? filesOf(module) : [])
          if (node.blobs.whole.has(cid) && !others.some(({ blobs }) => blobs.whole.has(cid)))
            cluster.report(
              'S99',
              `${node.name} was asked to sleep with the only copy of ${cid}`,
              firstThatApplies({
                'lost-disk': hasLostDisk,
                'damaged-copy': others.some(({ blobs }) => blobs.harmed.has(cid)),
              }),
            );
  }

  /** Whether the run ended so long ago that nodes may delete its files. */
  #hasExpired({ runId, phase }: RunRecord): boolean {
    const { kernel, init } = this.#cluster;
    const ageMs = kernel.now - (this.#endedAt.get(runId) ?? kernel.now);
    return isRunFinal(phase) && ageMs >= (init.blobRetentionMs ?? Infinity);
  }
}

/** Returns the blobs of a module's artifacts and logs, and of the checkpoint that a rerun needs. */
function filesOf({
  phase,
  outcome,
  executions,
  checkpoint,
}: ModuleRecord): { readonly cid: Cid }[] {
  const files = Object.values(outcome?.files ?? {});
  if (checkpoint !== null && isFinal(phase)) files.push(checkpoint.files);
  const logs = [outcome, ...executions].flatMap((one) => one?.log ?? []);
  return [...files.flatMap((ref) => [...blobsOf(ref)]), ...logs.flatMap((log) => blobsOfLog(log))];
}
