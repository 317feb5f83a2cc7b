/** Creates formed, healthy clusters for measurements and experiments. */
import { timingProfiles, type ProfileName } from '../../src/options/timing.ts';
import type { StorageTuning } from '../../src/runtime/init.ts';
import { Cluster } from '../cluster.ts';
import { FORMATION_MS, isFormed } from '../runner/formation.ts';
import { WIRED, type NetworkOptions } from '../ports/network-options.ts';
import { PIPELINE_MIX } from '../workload/pipelines.ts';
import type { SimNode } from '../sim-node.ts';
import { Workload } from '../workload/workload.ts';

export interface SteadyInit {
  readonly seed: string;
  readonly nodes?: number;
  /** The protocol level of all nodes, by default the newest. */
  readonly level?: number;
  readonly profile?: ProfileName;
  readonly network?: Partial<NetworkOptions>;
  readonly print?: (line: string) => void;
  readonly mutants?: ReadonlySet<string>;
  readonly storage?: StorageTuning;
}

/** Returns a cluster whose nodes form one idle cell with all its voters. */
export function steadyCluster({
  seed,
  nodes = 5,
  profile = 'default',
  network = {},
  level,
  print,
  mutants,
  storage,
}: SteadyInit): Cluster {
  const cluster = new Cluster({
    seed,
    nodes,
    network: { ...WIRED, ...network },
    timing: timingProfiles[profile],
    diskMeanMs: 0.2,
    slots: 4,
    takeover: 'never',
    ...(print === undefined ? {} : { print }),
    ...(mutants === undefined ? {} : { mutants }),
    ...(storage === undefined ? {} : { storage }),
  });
  for (const node of cluster.nodes) {
    node.level = level ?? node.level;
    cluster.bootNode(node);
  }
  if (!cluster.runUntil(() => isFormed(cluster, cluster.nodes), FORMATION_MS))
    throw new Error(
      `the cluster did not form: ${cluster.violation?.message ?? cluster.trace.last(20).join('\n')}`,
    );
  cluster.run(2000);
  return cluster;
}

/** Starts a workload of many short modules, so that one is always ready to be claimed. */
export function busyWorkload(cluster: Cluster): Workload {
  const mix = {
    submitEveryMs: 50,
    cancelRate: 0,
    answerTimeoutMs: 2000,
    runsMax: 100_000,
    pipelines: {
      ...PIPELINE_MIX,
      durationMeanMs: 20,
      effectfulRate: 0,
      failRate: 0,
      flakyRate: 0,
      hangRate: 0,
      lateRate: 0,
      tightRate: 0,
    },
  };
  const workload = new Workload(cluster, mix, cluster.random.fork('workload'));
  workload.start();
  cluster.run(1000);
  return workload;
}

export function leaderOf(cluster: Cluster): SimNode {
  const leader = cluster.leader();
  if (leader === undefined) throw new Error('there is no leader');
  return leader;
}
