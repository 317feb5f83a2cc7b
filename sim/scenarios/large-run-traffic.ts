/**
 * Measures what a run costs the workers of a large cluster whose leader is killed meanwhile (see
 * src/runtime/cluster/DESIGN.md#large-clusters). The result is exact for a seed.
 */
import { median } from '../../src/core/lib/median.ts';
import { Stage, type StageSetup } from '../runner/stage.ts';
import { modulesOf } from '../workload/modules.ts';

/** The time after which the connections from the formation of the cluster have been closed. */
const SETTLE_MS = 16_000;
const MODULE_MS = 8000;
const KILL_AFTER_MS = 2000;
const FINISH_MS = 60_000;

export interface LargeRunInit extends Pick<StageSetup, 'nodes' | 'fullMeshNodesMax'> {
  readonly seed: string;
  readonly modules: number;
}

/** A figure over all nodes that store no log. */
interface PerWorker {
  readonly median: number;
  readonly max: number;
}

export interface LargeRunTraffic {
  readonly nodes: number;
  readonly modules: number;
  /** The virtual seconds from the submission to the end of the run. */
  readonly seconds: number;
  /** The open connections at the end of the run. */
  readonly connections: PerWorker;
  /** The messages sent per second during the run, with every hop and duplicate of a beacon. */
  readonly messages: PerWorker;
  /** The messages sent per second by the busiest node, which is the new leader. */
  readonly leaderMessages: number;
}

/** @throws Error if the run does not succeed, or a checker reports a violation. */
export function largeRunTraffic({ seed, modules, ...setup }: LargeRunInit): LargeRunTraffic {
  const stage = new Stage({ seed, mutants: new Set() }, setup);
  const { cluster } = stage;
  const { hosts } = cluster.network;
  stage.form();
  stage.run(SETTLE_MS);

  const before = hosts.map(({ messagesSent }) => messagesSent);
  const startedAt = cluster.kernel.now;
  stage.submit(modulesOf(modules, { kind: 'ok', durationMs: MODULE_MS }));
  stage.run(KILL_AFTER_MS);
  stage.crash(stage.leader);
  const hasSucceeded = (): boolean =>
    [...(cluster.leader()?.replica?.state.runs.values() ?? [])][0]?.phase === 'succeeded';
  if (!cluster.runUntil(hasSucceeded, FINISH_MS, 100))
    throw new Error(cluster.violation?.message ?? 'the run did not succeed');

  const seconds = (cluster.kernel.now - startedAt) / 1000;
  const rates = hosts.map(({ messagesSent }, at) => (messagesSent - before[at]!) / seconds);
  const workers = cluster.up().filter(({ replica }) => replica === undefined);
  return {
    nodes: setup.nodes,
    modules,
    seconds: Math.round(seconds * 10) / 10,
    connections: perWorker(workers.map(({ index }) => hosts[index]!.transport!.ends.length)),
    messages: perWorker(workers.map(({ index }) => rates[index]!)),
    leaderMessages: Math.round(Math.max(...rates)),
  };
}

function perWorker(values: readonly number[]): PerWorker {
  return { median: Math.round(median(values)), max: Math.round(Math.max(...values)) };
}
