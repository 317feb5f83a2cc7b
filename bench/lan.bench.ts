/**
 * Measures how many real nodes one host can run in one cluster. It adds `dist/node.js` processes
 * with the default timing in steps, until a step fails. Each step runs one command per slot.
 */
import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../test/e2e/support/cluster.ts';
import { layers } from '../test/e2e/support/pipelines.ts';
import { until } from '../test/e2e/support/until.ts';

const QUIET_MS = 5000;

export interface LanStep {
  readonly nodes: number;
  /** The utilisation of all CPUs just after the last join, before the cluster counts as idle. */
  readonly busyPercent: number;
  /** The number of nodes that ran at least one module. */
  readonly worked: number;
  /** The Raft term, which rises with each election. */
  readonly term: number;
}

export interface LanFigures {
  readonly steps: readonly LanStep[];
  /** The reason why the next step failed, or '' if all steps succeeded. */
  readonly end: string;
}

export async function measureLan(sizes: readonly number[]): Promise<LanFigures> {
  const cluster = new Cluster({ profile: 'default', slots: 1 });
  const steps: LanStep[] = [];
  try {
    await cluster.start(1);
    for (const size of sizes) steps.push(await growTo(cluster, size));
    return { steps, end: '' };
  } catch (error) {
    return { steps, end: (error as Error).message };
  } finally {
    await cluster.end();
  }
}

async function growTo(cluster: Cluster, nodes: number): Promise<LanStep> {
  const first = cluster.node('n0');
  const bootstrap = [`127.0.0.1:${await cluster.port('n0')}`];
  // Start the nodes one at a time. Each start occupies a CPU for seconds, and here all nodes share
  // this host's CPUs, unlike on a real LAN.
  for (let at = cluster.alive.length; at < nodes; at += 1) {
    const node = await cluster.launch(`n${at}`, { bootstrap });
    await until(`node ${at + 1} joins`, () => node.event('session-opened'));
  }
  const before = ticks();
  await sleep(QUIET_MS);
  const after = ticks();
  const runId = await cluster.submit(first, layers(cluster.ledger, nodes, 1, 2));
  const { phase, moduleList } = await cluster.final(runId, first);
  if (phase !== 'succeeded') throw new Error(`the run on ${nodes} nodes ended as ${phase}`);
  return {
    nodes,
    busyPercent: Math.round(100 * (1 - (after.idle - before.idle) / (after.all - before.all))),
    worked: new Set(moduleList.map(({ nodeId }) => nodeId)).size,
    term: (await first.status()).term,
  };
}

function ticks(): { readonly idle: number; readonly all: number } {
  let [idle, all] = [0, 0];
  for (const { times } of cpus()) {
    idle += times.idle;
    all += times.idle + times.user + times.nice + times.sys + times.irq;
  }
  return { idle, all };
}

export function describeLan({ steps, end }: LanFigures): string {
  return [
    'lan: real nodes in one cluster on this host',
    ...steps.map(
      ({ nodes, busyPercent, worked, term }) =>
        `  ${String(nodes).padStart(3)} nodes: host CPU ${busyPercent} % after the joins; ${worked} nodes ran modules; term ${term}`,
    ),
    ...(end === '' ? [] : [`  stopped: ${end}`]),
  ].join('\n');
}
