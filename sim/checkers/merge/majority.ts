/**
 * Checks that a majority does not wait for an absent node. This runs before a `--parting` seed
 * heals everything, so the other nodes stay away in whatever state the faults have left them.
 *
 * @invariant L12 A majority starts triggered runs while the other nodes stay away, even in the
 *   middle of a merge. After healing, all nodes are in one cell that waits for no other.
 */
import type { CellState, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Cluster } from '../../cluster.ts';
import { bothWays } from '../../faults/partitions.ts';
import { healNodes } from '../../runner/core-heal.ts';
import type { SimNode } from '../../sim-node.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';

const TRIGGER = 'majority';
const STEP_MS = 250;
/** How long the majority is observed. Other runs may keep it busy for all that time. */
const OBSERVED_MS = 20_000;
/** How long an idle majority may leave a new run waiting. */
const IDLE_MS_MAX = 10_000;

/** Cuts off the nodes outside the majority's cell, and requires it to start a triggered run. */
export function demandMajorityProgress(cluster: Cluster, nodes: readonly SimNode[]): void {
  const sides = Map.groupBy(nodes, ({ replica }) => replica?.cell);
  const [cell, majority = []] = [...sides].find(([, side]) => 2 * side.length > nodes.length) ?? [];
  if (cell === undefined || majority.length === nodes.length) return;
  // A successor has not had the majority all along, so it must wait for its predecessor.
  if (!cluster.checkers.partitionChecker.hasStoodAlone(cell)) return;
  const present = majority.map(({ id }) => id);
  const absent = nodes.map(({ id }) => id).filter((id) => !present.includes(id));
  cluster.line('world', `healed: only ${majority.map(({ name }) => name).join(' ')}`);
  cluster.network.healAll();
  for (const [from, to] of bothWays(present, absent)) cluster.network.cut(from, to);
  healNodes(cluster, majority);
  const client = new TriggerClient(TRIGGER);
  let idleMs = 0;
  for (let ms = 0; ms < OBSERVED_MS && cluster.run(STEP_MS); ms += STEP_MS) {
    const leader = cluster.leader(majority);
    const state = leader?.replica?.state;
    if (leader === undefined || state === undefined) continue;
    if (state.cellId !== cell || state.closedFor !== '' || state.queuePaused !== null) return;
    const run = probe(client, leader, state);
    if (run === undefined) continue;
    if (run.startedAt !== 0) return;
    idleMs = isIdle(leader, state, majority) ? idleMs + STEP_MS : 0;
    if (idleMs > IDLE_MS_MAX)
      return cluster.report(
        'L12',
        `the majority does not start ${run.runId} without ${absent.join()}`,
        isLeftToOldSource(state, run) ? 'old-source' : undefined,
      );
  }
}

/** Whether the cell waits for a merge source, and has no record of which runs that may have. */
function isLeftToOldSource({ lineage }: CellState, { number }: RunRecord): boolean {
  return [...lineage.divergedCells.values()].some(
    ({ yields, after, imports }) => yields && number > after && imports === undefined,
  );
}

/** Returns the triggered run, or sends the next request that is needed to create it. */
function probe(client: TriggerClient, leader: SimNode, state: CellState): RunRecord | undefined {
  const run = [...state.runs.values()].find(({ spec }) => spec.trigger?.name === TRIGGER);
  if (!state.tables.triggers.rows.has(TRIGGER)) client.put(leader, TRIGGER, {}, scheduledRun(10));
  else if (run === undefined) client.fire(leader, TRIGGER, 'webhook', 'probe');
  return run;
}

/** Whether a node offers slots and uses none. A back-off after failures outlasts their cause. */
function isIdle(
  { runtime }: SimNode,
  { sessions, drained, lineage }: CellState,
  nodes: readonly SimNode[],
): boolean {
  const offered = [...sessions].filter(
    ([session, { nodeId }]) =>
      !drained.has(nodeId) &&
      nodes.some(({ id }) => id === nodeId) &&
      runtime?.host.leader?.sessions.get(session)?.slots !== 0,
  );
  return lineage.mergingInto === '' && offered.some(([, { claims }]) => claims.size === 0);
}
