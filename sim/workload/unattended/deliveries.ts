/** Webhook deliveries, which a node handles in the steps of `src/io/webhooks/receiver.ts`. */
import { encodeStoredRun } from '../../../src/core/cell/occasions/stored-run.ts';
import type { Occasion } from '../../checkers/automation/silence.ts';
import type { Cluster } from '../../cluster.ts';
import type { Prng } from '../../kernel/prng.ts';
import type { SimNode } from '../../sim-node.ts';
import { FINITE_JOBS, fire, runOf, type Job, type Trigger } from './jobs.ts';

const BRANCHES = ['main', 'main', 'next'];
const FETCH_RATE = 0.5;
const FETCH_FAILURE_RATE = 0.2;
const FETCH_MEAN_MS = 5000;

interface Push {
  readonly branch: string;
  readonly job: Job;
  /** Undefined if the node need not fetch the source. */
  readonly fetch?: { readonly ms: number; readonly fails: boolean };
}

export function drawPush(random: Prng): Push {
  const fetch = { ms: random.exponential(FETCH_MEAN_MS), fails: random.chance(FETCH_FAILURE_RATE) };
  const push = { branch: random.pick(BRANCHES), job: random.pick(FINITE_JOBS) };
  return random.chance(FETCH_RATE) ? { ...push, fetch } : push;
}

/** Sends one push to a node. Like a forge, the sender never tries again. */
export function deliver(
  cluster: Cluster,
  node: SimNode,
  trigger: Trigger,
  { branch, job, fetch }: Push,
): void {
  const process = node.incarnation?.process;
  if (process === undefined) return;
  const id = String(trigger.occasions.length + 1);
  const push = { branch, tag: '', commit: id.padStart(40, '0') };
  const occasion: Occasion = { id, work: branch, at: cluster.kernel.now, isOwed: false };
  trigger.occasions.push(occasion);
  cluster.line(node.name, `receives delivery ${id} for ${trigger.name} (${branch}, ${job})`);

  const send = (more: Parameters<typeof fire>[4], then?: () => void): void =>
    fire(cluster, node, trigger, occasion, { push, ...more }, (reply) => {
      if (reply === undefined) return;
      occasion.isOwed = true;
      const reason = reply.type === 'skipped' ? reply.reason : undefined;
      occasion.fetch = reason === 'fetching' ? 'started' : reason === 'failed' ? reason : undefined;
      if (reason === 'fetching') then?.();
    });
  const spec = { ...runOf(trigger.name, job, id), git: { ...push, dirty: false } };
  const start = (): void => send({ spec: encodeStoredRun(spec) });
  const fail = (): void => send({ withheld: { reason: 'failed', detail: 'no such commit' } });
  if (fetch === undefined) return process.run(start);
  const fetching = (): void => void process.setTimer(fetch.ms, fetch.fails ? fail : start);
  process.run(() => send({ withheld: { reason: 'fetching', detail: '' } }, fetching));
}
