/**
 * Checks that a cell which has forgotten an effect does not repeat it once it could know better.
 * Until it has met the other nodes, it cannot, which excuses an overlap (S20).
 *
 * @invariant S226 After a fork, an effectful module whose success survived the restore does not
 *   start under a leader that is connected to a node with that success.
 */
import { findRun, moduleName } from '../../../src/core/cell/state/accessors.ts';
import type { CellState } from '../../../src/core/cell/state/state.ts';
import type { ExecutionRecord, LedgerWatcher } from '../../ledger.ts';
import type { Network } from '../../ports/network.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Checker, Report } from '../checker.ts';
import type { RestoreChecker } from '../merge/restores.ts';

interface Cluster {
  readonly nodes: readonly SimNode[];
  readonly network: Network;
  readonly checkers: { readonly restores: RestoreChecker };
  readonly report: Report;
}

interface Start {
  readonly leader: SimNode | undefined;
  /** The nodes that the leader had not met since it was restored. */
  readonly unmet: readonly SimNode[];
}

export class RestoredEffectChecker implements Checker, LedgerWatcher {
  readonly #cluster: Cluster;
  /** The nodes that each restored node has not been connected to since. */
  readonly #unmet = new Map<SimNode, Set<SimNode>>();
  readonly #starts = new WeakMap<ExecutionRecord, Start>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  restored(node: SimNode): void {
    this.#unmet.set(node, new Set(this.#cluster.nodes.filter((other) => other !== node)));
  }

  applied(): void {
    for (const [node, unmet] of this.#unmet)
      for (const other of unmet) if (this.#areConnected(node, other)) unmet.delete(other);
  }

  /** Whether one execution started under a restored leader that had not met that of the other. */
  wereUnaware(first: ExecutionRecord, second: ExecutionRecord): boolean {
    const [a, b] = [this.#startOf(first), this.#startOf(second)];
    return a.unmet.some((one) => one === b.leader) || b.unmet.some((one) => one === a.leader);
  }

  #startOf(execution: ExecutionRecord): Start {
    const known = this.#starts.get(execution);
    if (known !== undefined) return known;
    const { nodes } = this.#cluster;
    const leaderId = nodes.find(({ id }) => id === execution.node)?.runtime?.leaderHint().node;
    const leader = nodes.find(({ id }) => id === leaderId);
    const start = { leader, unmet: [...((leader && this.#unmet.get(leader)) ?? [])] };
    this.#starts.set(execution, start);
    return start;
  }

  opened(execution: ExecutionRecord): void {
    const { effectful, runId, name } = execution;
    if (!effectful) return;
    const { leader } = this.#startOf(execution);
    const { nodes, checkers } = this.#cluster;
    const { hasForked, survivors } = checkers.restores;
    if (!hasForked) return;
    const key = leader?.replica && findRun(leader.replica.state, runId)?.requestKey;
    if (leader === undefined || key === undefined) return;
    // The two branches may have given one ID to different runs.
    const hasSuccess = (state: CellState): boolean => {
      const run = findRun(state, runId);
      return (
        run?.requestKey === key &&
        run.modules.some((module) => module.phase === 'succeeded' && moduleName(module) === name)
      );
    };
    if (!survivors.some(hasSuccess)) return;
    const witness = nodes.find(
      (other) =>
        other.replica !== undefined &&
        hasSuccess(other.replica.state) &&
        this.#areConnected(leader, other),
    );
    if (witness !== undefined)
      this.#cluster.report(
        'S226',
        `effectful module ${name} of ${runId} started under ${leader.name}, although ${witness.name} has its success`,
      );
  }

  closed(): void {}

  /** A connection may stay open for a while although nothing can be sent over it. */
  #areConnected(leader: SimNode, other: SimNode): boolean {
    if (leader === other) return true;
    const { network } = this.#cluster;
    const [here, there] = [network.host(leader.id), network.host(other.id)];
    return (
      other.state === 'up' &&
      leader.runtime?.context.isConnected(other.id) === true &&
      !network.isBlocked(here, there) &&
      !network.isBlocked(there, here)
    );
  }
}
