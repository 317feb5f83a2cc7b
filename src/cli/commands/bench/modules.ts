/** Measures the overhead per module with runs of empty commands, and deletes those runs. */
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { median } from '../../../core/lib/median.ts';
import type { NodeJson, StatusJson } from '../../../http/views/cluster.ts';
import type { ModuleExecutionsJson, RunJson } from '../../../http/views/runs.ts';
import { timeOf } from '../../output/format.ts';
import { cleanUp, rounded, type BenchSession } from './session.ts';
import { isRunFinal } from '../../../core/cell/state/state.ts';

const CHAIN_MODULES = 20;
const PARALLEL_MODULES = 100;
/** The time that each of the two runs of `skein bench` may take, before it is cancelled. */
export const BENCH_RUN_MS_MAX = 20_000;
const CANCEL_MS_MAX = 10_000;
const POLL_MS = 200;

export interface ModuleFigures {
  /** The median time from the end of one module to the end of the next, dependent one. */
  readonly chainMs: number;
  /** The throughput of independent modules. */
  readonly perSecond: number;
  /** For the independent modules: the median time from assignment to the recorded result. */
  readonly nodes: readonly { node: string; modules: number; medianMs: number }[];
}

type Execution = ModuleExecutionsJson['executions'][number];

/** Returns null, and adds a note with the reason, if modules cannot run now. */
export async function measureModules(
  session: BenchSession,
  status: StatusJson,
  nodes: readonly NodeJson[],
): Promise<ModuleFigures | null> {
  const obstacle = obstacleOf(status, nodes);
  if (obstacle !== '') {
    session.notes.push(`Modules were not measured, because ${obstacle}.`);
    return null;
  }
  const drained = nodes.filter(({ state }) => state === 'draining').map(({ name }) => name);
  if (drained.length > 0)
    session.notes.push(`Drained, and so ran no modules: ${drained.join(', ')}.`);
  const chain = await execute(session, CHAIN_MODULES, true);
  const parallel = chain && (await execute(session, PARALLEL_MODULES, false));
  if (chain === undefined || parallel === undefined) return null;
  const ends = chain.map(({ endedAt }) => timeOf(endedAt));
  const firstAt = Math.min(...parallel.map(({ claimedAt }) => timeOf(claimedAt)));
  const lastAt = Math.max(...parallel.map(({ endedAt }) => timeOf(endedAt)));
  const groups = [...Map.groupBy(parallel, ({ nodeId }) => nodeId).values()];
  return {
    chainMs: median(ends.slice(1).map((endedAt, at) => endedAt - ends[at]!)),
    perSecond: rounded((parallel.length * 1000) / Math.max(1, lastAt - firstAt)),
    nodes: groups
      .map((group) => ({
        node: group[0]!.node,
        modules: group.length,
        medianMs: median(
          group.map(({ claimedAt, endedAt }) => timeOf(endedAt) - timeOf(claimedAt)),
        ),
      }))
      .toSorted((a, b) => a.node.localeCompare(b.node)),
  };
}

function obstacleOf({ quorum, queuePaused }: StatusJson, nodes: readonly NodeJson[]): string {
  if (!quorum) return 'the cluster has no quorum';
  if (queuePaused !== null) return 'the queue is paused';
  const offering = nodes.filter((node) => node.state === 'alive' && node.capabilities.slots > 0);
  if (offering.length === 0) return 'every node is drained, offline or has no slots';
  const hasFreeSlot = offering.some((node) => node.capabilities.slots - node.slotsUsed >= 1);
  return hasFreeSlot ? '' : 'all slots are in use';
}

/** Runs empty modules, and returns the last execution of each, or undefined if the run failed. */
async function execute(
  session: BenchSession,
  count: number,
  isChain: boolean,
): Promise<Execution[] | undefined> {
  const { client, signal, notes } = session;
  if (signal.aborted) return undefined;
  const modules = Object.fromEntries(
    Array.from({ length: count }, (_, at) => [
      `m${at}`,
      { run: 'exit 0', ...(isChain && at > 0 && { needs: [`m${at - 1}`] }) },
    ]),
  );
  const { runId } = await client.call('POST /api/v1/runs', {
    body: { pipeline: JSON.stringify({ name: 'skein-bench', modules }) },
    requestKey: randomUUID(),
  });
  try {
    const { phase, reason } = await settled(session, runId, BENCH_RUN_MS_MAX, signal);
    if (phase !== 'succeeded') {
      const why = isRunFinal(phase)
        ? `${phase}: ${reason}`
        : `took over ${BENCH_RUN_MS_MAX / 1000} s`;
      notes.push(`Modules were not measured, because their run ${why}.`);
      return undefined;
    }
    const executions: Execution[] = [];
    for (const name of Object.keys(modules)) {
      const found = await client.call('GET /api/v1/runs/{run}/modules/{module}/executions', {
        run: runId,
        module: name,
      });
      executions.push(found.executions.find(({ state }) => state === 'succeeded')!);
    }
    return executions;
  } finally {
    await cleanUp(session, `skein runs cancel ${runId}; skein runs rm ${runId}`, async () => {
      if (!isRunFinal((await settled(session, runId, 0)).phase)) {
        await client.call('POST /api/v1/runs/{run}:cancel', {
          run: runId,
          body: {},
          requestKey: randomUUID(),
        });
        await settled(session, runId, CANCEL_MS_MAX);
      }
      await client.call('DELETE /api/v1/runs/{run}', { run: runId, requestKey: randomUUID() });
    });
  }
}

/** Returns the run once it has ended, the time is up or the signal has fired. */
async function settled(
  { client }: BenchSession,
  runId: string,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<RunJson> {
  for (const end = performance.now() + timeoutMs; ; await pause(POLL_MS)) {
    const run = await client.call('GET /api/v1/runs/{run}', {
      run: runId,
      query: { consistency: 'strong' },
    });
    if (isRunFinal(run.phase) || performance.now() >= end || signal?.aborted === true) return run;
  }
}
