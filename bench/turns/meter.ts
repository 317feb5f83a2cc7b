/** Records the longest turn that each node of a cluster takes during an operation. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterStatus, RunSummary } from '../../src/runtime/api.ts';
import type { BenchCluster, BenchNode } from '../cluster.ts';
import type { Usage } from '../node-program.ts';

/** The time that followers and background work get to catch up with an operation. */
const SETTLE_MS = 200;
const POLL_MS = 100;

export interface Turn {
  readonly operation: string;
  /** The longest turn of the node that leads after the operation, in milliseconds of CPU time. */
  readonly leaderMs: number;
  /** The same for the other nodes, or 0 if there are none. */
  readonly followerMs: number;
  /** The longest time for which any node applied no entry because it captured its state, in wall ms. */
  readonly heldMs: number;
  /** The highest resident memory of the entry node since it started. */
  readonly peakRssMb: number;
}

export class TurnMeter {
  readonly cluster: BenchCluster;
  readonly turns: Turn[] = [];

  constructor(cluster: BenchCluster) {
    this.cluster = cluster;
  }

  /** The node that clients use. It is the last one, and so starts as a follower. */
  get entry(): BenchNode {
    return this.cluster.nodes.at(-1)!;
  }

  /** Returns the URL of a path of the entry node's API. */
  async url(path: string): Promise<string> {
    return `${(await this.entry.started).httpUrl}/api/v1/${path}`;
  }

  /** Performs an operation, adds its row to `turns`, and returns its result. */
  async measure<T>(operation: string, perform: () => Promise<T>): Promise<T> {
    await this.#usage();
    const result = await perform();
    await sleep(SETTLE_MS);
    const usage = await this.#usage();
    const status = await this.entry.request<ClusterStatus>({ op: 'status' });
    const nodes = await Promise.all(this.cluster.nodes.map((node) => node.started));
    const longestMs = (ofLeader: boolean): number => {
      const chosen = usage.filter((_, at) => (nodes[at]!.nodeId === status.leaderId) === ofLeader);
      return Math.round(Math.max(0, ...chosen.map(({ loopMs }) => loopMs)));
    };
    this.turns.push({
      operation,
      leaderMs: longestMs(true),
      followerMs: longestMs(false),
      heldMs: Math.max(...usage.map(({ heldMs }) => heldMs)),
      peakRssMb: Math.round(usage.at(-1)!.peakRssBytes / 1e6),
    });
    return result;
  }

  /** Waits for the end of a run, without building its view. */
  async ended(runId: string, expected: RunSummary['phase'] = 'succeeded'): Promise<void> {
    for (;;) {
      const run = await this.entry.request<RunSummary>({ op: 'summary', runId });
      if (run.phase === expected) return;
      if (run.finishedAt !== 0) throw new Error(`run ${runId} ${run.phase}: ${run.reason}`);
      await sleep(POLL_MS);
    }
  }

  /** Kills a node and starts it again. The start counts towards the current operation. */
  async restart(node: BenchNode): Promise<void> {
    await node.kill('SIGKILL');
    await this.cluster.restart(node, { watchesStart: true });
    await this.cluster.ready();
  }

  #usage(): Promise<Usage[]> {
    return Promise.all(this.cluster.nodes.map((node) => node.request<Usage>({ op: 'usage' })));
  }
}
