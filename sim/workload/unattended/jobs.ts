/** The runs that the triggers of a `--triggers` seed start, and the requests that start them. */
import type { Reply, RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { ClientRequest } from '../../../src/protocol/messages.ts';
import type { Account, Occasion } from '../../checkers/automation/silence.ts';
import type { Cluster } from '../../cluster.ts';
import { modulesOf } from '../modules.ts';
import type { SimNode } from '../../sim-node.ts';

/** The environment variable that tells the checker which delivery or file an execution is for. */
export const OCCASION_VARIABLE = 'OCCASION';

/** A `slow` job overlaps the next time or two. An `endless` one hangs and has no timeout. */
const jobs = {
  quick: { kind: 'ok', durationMs: 500, timeoutMs: 60_000 },
  slow: { kind: 'ok', durationMs: 25_000, timeoutMs: 60_000 },
  failing: { kind: 'fail', durationMs: 500, timeoutMs: 60_000 },
  hanging: { kind: 'hang', durationMs: 0, timeoutMs: 25_000 },
  endless: { kind: 'hang', durationMs: 0, timeoutMs: 0 },
} as const;
export type Job = keyof typeof jobs;

/** The jobs of deliveries and files. They all end, because no later time would reveal a hang. */
export const FINITE_JOBS: readonly Job[] = [
  'quick',
  'quick',
  'slow',
  'failing',
  'failing',
  'hanging',
];

/** Returns a run of one module, which is so small that hanging runs never fill a node. */
export function runOf(name: string, job: Job, occasion = ''): RunSpec {
  const { timeoutMs, ...behaviour } = jobs[job];
  const modules = modulesOf(1, behaviour).map((module) => ({
    ...module,
    timeoutMs,
    env: { [OCCASION_VARIABLE]: occasion },
    requires: { ...module.requires, cpu: 0.01 },
    retry: { ...module.retry, attempts: 1 },
  }));
  return { name, params: {}, env: {}, bundles: {}, modules };
}

export interface Trigger extends Account {
  readonly id: string;
  /** The ID of its first version. Only schedules are edited. */
  readonly version: string;
}

type Fire = Extract<ClientRequest, { type: 'fire' }>;

/** Sends a delivery or a file to the cluster. `done` is not called if the node dies. */
export function fire(
  { kernel }: Cluster,
  { runtime }: SimNode,
  { name, id: row, version, kind }: Trigger,
  occasion: Occasion,
  more: Partial<Fire>,
  done: (reply: Reply | undefined) => void,
): void {
  const request = { name, row, version, kind, occasion: occasion.id, spec: '', ...more };
  runtime?.request({ ...request, type: 'fire' }, (_error, reply) => {
    if (reply !== undefined) occasion.answeredAt = kernel.now;
    if (reply?.type === 'run' && reply.runId !== '') occasion.runId = reply.runId;
    done(reply);
  });
}
