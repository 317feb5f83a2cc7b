/**
 * The final phase of a `--parting` seed. It heals everything, and then checks that the merges
 * finish (L12) and that the remaining cell makes progress.
 *
 * @invariant S44 After a merge, every acknowledged run exists exactly once unless it was removed,
 *   and no cancel has hit the wrong run.
 */
import { findRun } from '../../src/core/cell/state/accessors.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../src/core/cell/state/state.ts';
import { beginsAs, valuesIn } from '../../src/core/cell/spec/sentences.ts';
import type { Cluster } from '../cluster.ts';
import { healNodes } from '../runner/core-heal.ts';
import { isFormed } from '../runner/formation.ts';
import { CANCEL_REASON } from '../history/sim-client.ts';
import { demandResealed } from '../workload/secrets.ts';
import type { Workload } from '../workload/workload.ts';
import { LivenessChecker } from './liveness.ts';
import { demandMajorityProgress } from './merge/majority.ts';
import { demandRepair } from './files/repair.ts';

/**
 * Time allowed for all merges. In the worst case each node is in a cell of its own, and a cell
 * without a leader needs 15 s for a takeover before it can merge.
 */
const ONE_CELL_MS = 120_000;
/** Time allowed for the last events to reach waiting clients. */
const TOLD_MS = 10_000;
/** Time allowed for all runs to end after a fork. */
const ALL_DONE_MS = 900_000;

/**
 * Heals the cluster and runs the final checks.
 * @returns The virtual ms taken.
 */
export function healAndCheckMerge(cluster: Cluster, workload: Workload): number {
  const { kernel } = cluster;
  const nodes = cluster.remaining();
  const start = kernel.now;
  const { restores } = cluster.checkers;
  // A restored disk may have been the last copy of an entry, or one of a quorum.
  if (!restores.hasRestored) demandMajorityProgress(cluster, nodes);
  cluster.line('world', 'healed: everything');
  cluster.network.healAll();
  healNodes(cluster, nodes);
  // A leader that was paused first needs time to notice that it was deposed.
  cluster.run(cluster.init.timing.electionMs);
  // A node that finds its import lost to a restore continues from its previous log, and merges again.
  const mayMergeAgain = (): boolean =>
    restores.hasRestored && nodes.some(({ runtime }) => runtime?.host.previous !== undefined);
  // Also wait for nodes that are about to take over or are in the middle of a takeover.
  const isOne = (): boolean =>
    isFormed(cluster, nodes) &&
    !mayMergeAgain() &&
    cluster.leader()?.replica?.state.lineage.divergedCells.size === 0 &&
    nodes.every(({ runtime }) => runtime?.hasQuorum === true && !runtime.host.busy);
  if (!cluster.runUntil(isOne, ONE_CELL_MS, 100)) {
    cluster.report(
      'L12',
      `the nodes did not form one cell within ${ONE_CELL_MS} ms: ${describe(cluster)}`,
    );
    return kernel.now - start;
  }
  if (restores.hasForked) {
    cluster.countExemption('any', 'forked-seed');
    demandResealed(cluster);
    checkAfterFork(cluster, workload);
    const tookMs = kernel.now - start;
    demandRepair(cluster, { nodes, broken: new Map() });
    return tookMs;
  }
  const { cell, state: merged } = cluster.leader()!.replica!;
  cluster.checkers.tables.finish(merged);
  cluster.checkers.secrets.finish(merged);
  cancelDoubtfulRuns(cluster, merged);
  demandResealed(cluster);
  new LivenessChecker(cluster, { cell, nodes, broken: new Map() }, workload).check();
  if (!cluster.runUntil(() => workload.waiting().length === 0, TOLD_MS, 100))
    cluster.report(
      'L2',
      `clients are still waiting for the end of these runs: ${workload.waiting().join(', ')}`,
    );
  const state = cluster.leader()?.replica?.state;
  if (cluster.violation === undefined && state !== undefined) {
    cluster.checkers.states.compareAll(nodes);
    cluster.checkers.triggers.finish(state);
    cluster.checkers.httpWorkers.finish(state);
    lookForRuns(cluster, state, workload);
    cluster.checkers.merges.finish(state);
    cluster.checkers.jobs.finish(state);
    if (restores.hasRestored) restores.finish(state);
  }
  const tookMs = kernel.now - start;
  demandRepair(cluster, { nodes, broken: new Map() });
  return tookMs;
}

/** Requires that all runs end, that the members agree, and that nothing was lost. */
function checkAfterFork(cluster: Cluster, workload: Workload): void {
  const nodes = cluster.remaining();
  const liveRuns = (): RunRecord[] | undefined => {
    const state = cluster.leader()?.replica?.state;
    if (state === undefined) return undefined;
    workload.resumeAll(state, nodes);
    return [...state.runs.values()].filter(({ phase }) => !isRunFinal(phase));
  };
  const stored = (): number | undefined => cluster.leader()?.replica?.state.backlog.size;
  const isDone = (): boolean => liveRuns()?.length === 0 && stored() === 0 && workload.open === 0;
  if (!cluster.runUntil(isDone, ALL_DONE_MS, 500)) {
    const live = liveRuns()?.map(({ shortId, phase }) => `${shortId} is ${phase}`);
    return cluster.report(
      'L2',
      `${workload.open} requests are open, ${stored()} jobs are stored, and ${live?.join(', ')}`,
    );
  }
  const members = nodes.filter(({ runtime }) => runtime?.host.isMember === true);
  const places = (): Set<string> =>
    new Set(members.map(({ replica }) => `${replica?.cell} ${replica?.appliedIndex}`));
  if (!cluster.runUntil(() => places().size === 1, TOLD_MS))
    return cluster.report('L6', `the members are at ${[...places()].join(', ')}`);
  cluster.checkers.states.compareAll(members);
  cluster.checkers.restores.finish(members[0]!.replica!.state);
  cluster.checkers.jobs.finish(members[0]!.replica!.state);
}

/** Acts as the user whom a merge asks about a run whose other copy has expired. */
function cancelDoubtfulRuns(cluster: Cluster, state: CellState): void {
  const { process, runtime } = cluster.leader()!.incarnation!;
  for (const { number: run, runId, paused } of state.runs.values())
    if (beginsAs(paused?.reason ?? '', 'mayBeRemoved') && cluster.checkers.removals.has(runId))
      process.run(() => runtime.write({ type: 'cancel', run, reason: 'checked' }, () => undefined));
}

function lookForRuns(cluster: Cluster, state: CellState, workload: Workload): void {
  for (const [key, runId] of cluster.checkers.requests.promised) {
    const run = findRun(state, runId);
    if (run?.requestKey === key || cluster.checkers.removals.has(runId)) continue;
    const found = run === undefined ? 'missing' : `the run of request ${run.requestKey}`;
    cluster.report('S44', `run ${runId} was acknowledged for request ${key} but is now ${found}`);
  }
  const ids = new Set<string>();
  const unwanted = new Set([...workload.unwanted].map((runId) => findRun(state, runId)));
  for (const run of state.runs.values()) {
    if (ids.has(run.runId)) cluster.report('S44', `run ${run.runId} exists twice`);
    ids.add(run.runId);
    if (isCancelledByClient(run) && !unwanted.has(run))
      cluster.report(
        'S44',
        `run ${run.runId} was cancelled by a request that was meant for another run`,
      );
    if (gaveWayToItself(state, run))
      cluster.report(
        'S44',
        `all runs of request ${run.requestKey} were cancelled as duplicates of each other`,
      );
  }
}

/**
 * Whether following the chain of "cancelled as a duplicate of" references from this run leads to a
 * cycle.
 */
function gaveWayToItself(state: CellState, run: RunRecord): boolean {
  const seen = new Set<RunRecord>();
  for (let at: RunRecord | undefined = run; at !== undefined && beginsAs(at.reason, 'duplicate');) {
    if (seen.has(at)) return true;
    seen.add(at);
    at = findRun(state, valuesIn(at.reason, 'duplicate')?.['run'] ?? '');
  }
  return false;
}

function isCancelledByClient({ phase, reason }: RunRecord): boolean {
  return phase === 'cancelled' && reason === CANCEL_REASON;
}

function describe({ nodes }: Cluster): string {
  return nodes
    .map(({ name, runtime, replica }) => {
      const rivals = [...(replica?.state.lineage.divergedCells.values() ?? [])].map(
        ({ cell, absent }) => `, waiting for ${cell.slice(0, 8)} (${absent.join()})`,
      );
      return `${name} ${runtime?.phase} of ${runtime?.cell.slice(0, 8)}${rivals.join('')}`;
    })
    .join('; ');
}
