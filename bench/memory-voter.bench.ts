/**
 * Measures the resident memory of a third voter with `--slots 0`. It runs `dist/node.js` as a user
 * does, without flags for V8. Each case uses a new cluster, and samples the voter as soon as the
 * work has ended, before V8 returns memory at rest.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type * as Library from '../src/index.ts';
import { timingProfiles } from '../src/options/timing.ts';
import type { NodeApi } from '../src/runtime/api.ts';
import type { RunningNode } from '../src/start/running-node.ts';
import { until } from '../test/e2e/support/until.ts';
import type { RunJson } from '../src/http/views/runs.ts';
import { Cluster } from '../test/e2e/support/cluster.ts';
import { markedProcesses, skip } from '../test/e2e/support/processes.ts';
import type { TestNode } from '../test/e2e/support/test-node.ts';
import { ANSWER_MS, completeReports, completeSweep, voterFunctions } from './memory-voter-load.ts';

const LIBRARY = new URL('../dist/index.js', import.meta.url).href;
const SLOTS = 500;
/** The two other nodes share this process and its event loop, so they wait longer for each other. */
const PATIENT = {
  ...timingProfiles.wifi,
  electionMs: 20_000,
  plannerLeaseMs: 18_000,
  diskStallMs: 20_000,
  selfFenceMs: 80_000,
  sessionTtlMs: 100_000,
  socketGraceMs: 30_000,
  voterDeadMs: 200_000,
  stalledMs: 300_000,
};

/** The limit with 10,000 retained runs. */
const RUNS_MB_MAX = 250;
/** The limit after a view of a run with 100,000 items. */
const ITEMS_MB_MAX = 450;

export interface VoterMemory {
  /** The number of runs or items. */
  readonly count: number;
  /** The resident memory of the node and its child processes. */
  readonly rssMb: number;
  /** The most that was resident at any time. */
  readonly peakMb: number;
  readonly limitMb: number;
}

export interface VoterFigures {
  readonly runs: VoterMemory;
  readonly items: VoterMemory;
}

export async function measureVoter(runs: number, items: number): Promise<VoterFigures | undefined> {
  if (skip !== false) return undefined;
  const withRuns = await memoryAfter((api, voter) => completeReports(api, voter, runs));
  const withItems = await memoryAfter(async (api, voter) => {
    const path = `/api/v1/runs/${await completeSweep(api, items)}`;
    // The voter answers from its own state, which may be behind.
    await until(
      'the end of the run',
      async () => {
        const { phases } = await voter.get<{ phases: { succeeded: number } }>('/api/v1/runs');
        return phases.succeeded === 1;
      },
      ANSWER_MS,
    );
    const { status, body } = await voter.ask('GET', path, undefined, {}, ANSWER_MS);
    assert.equal(status, 200);
    assert.ok((body as RunJson).modules.succeeded >= items);
  });
  return {
    runs: { count: runs, ...withRuns, limitMb: RUNS_MB_MAX },
    items: { count: items, ...withItems, limitMb: ITEMS_MB_MAX },
  };
}

/** Starts two nodes in this process and the voter as a program, and measures it after the work. */
export async function memoryAfter(
  work: (api: NodeApi, voter: TestNode) => Promise<void>,
  env: Readonly<Record<string, string>> = {},
): Promise<Pick<VoterMemory, 'rssMb' | 'peakMb'>> {
  const { createNode } = (await import(LIBRARY)) as typeof Library;
  const cluster = new Cluster({ profile: 'wifi', slots: 0, env });
  const keyFile = join(cluster.root, 'cluster.key');
  const nodes: RunningNode[] = [];
  try {
    for (const name of ['n0', 'n1']) {
      const port = await cluster.port(name);
      const node = await createNode({
        name,
        dataDir: cluster.dataDir(name),
        keyFile,
        profile: 'wifi',
        timing: PATIENT,
        slots: SLOTS,
        modules: voterFunctions,
        mdns: false,
        http: false,
        p2pHost: ['127.0.0.1'],
        p2pPort: { port, fixed: true },
        bootstrap: nodes.flatMap(({ addresses }) => addresses),
      });
      nodes.push(node);
      await until(`a leader for ${name}`, () => node.api.status().leader !== '');
    }
    const voter = await cluster.launch('n2', { args: ['--key-file', keyFile] });
    await until('three voters', async () => (await voter.status()).voters.length === 3, ANSWER_MS);
    await work(nodes[0]!.api, voter);
    return { rssMb: megabytesOf(voter, 'VmRSS'), peakMb: megabytesOf(voter, 'VmHWM') };
  } catch (error) {
    const story = cluster.story();
    throw new Error(`voter: the benchmark failed. Node logs:\n${story}`, { cause: error });
  } finally {
    await cluster.kill(...cluster.alive);
    await Promise.all(nodes.map((node) => node.stop('now')));
    await cluster.end();
  }
}

/** Sums a field of `/proc/PID/status` over the processes of a node. */
function megabytesOf(node: TestNode, field: 'VmRSS' | 'VmHWM'): number {
  const pattern = new RegExp(`^${field}:\\s*(\\d+) kB`, 'm');
  let bytes = 0;
  for (const { pid } of markedProcesses(node.mark))
    bytes += Number(pattern.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))![1]) * 1024;
  return Math.round(bytes / 1e6);
}

export function describeVoter(figures: VoterFigures | undefined): string {
  if (figures === undefined) return 'voter: skipped, because it needs /proc';
  const line = (what: string, { count, rssMb, peakMb, limitMb }: VoterMemory): string =>
    `  ${count} ${what}: ${rssMb} MB (peak ${peakMb} MB), ${rssMb <= limitMb ? 'within' : 'OVER'} the limit of ${limitMb} MB`;
  return [
    'voter: the resident memory of a third voter with --slots 0',
    line('retained runs of three modules', figures.runs),
    line('items in one run, viewed through the voter', figures.items),
  ].join('\n');
}
