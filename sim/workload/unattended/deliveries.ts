/** Webhook deliveries, which a node handles in the steps of `src/features/triggers/io/webhooks/receiver.ts`. */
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
const REDELIVERY_RATE = 0.5;
const REDELIVERY_AFTER_MS = 3000;

interface Push {
  readonly branch: string;
  readonly job: Job;
  /** Undefined if the node need not fetch the source. */
  readonly fetch?: { readonly ms: number; readonly fails: boolean };
  /** What a user sends with the same ID if the fetch fails. */
  readonly again?: Push;
}

export function drawPush(random: Prng): Push {
  const fetch = { ms: random.exponential(FETCH_MEAN_MS), fails: random.chance(FETCH_FAILURE_RATE) };
  const push = { branch: random.pick(BRANCHES), job: random.pick(FINITE_JOBS) };
  if (!random.chance(FETCH_RATE)) return push;
  const again = { ...push, fetch: { ms: 4 * fetch.ms, fails: random.chance(0.5) } };
  return { ...push, fetch, ...(random.chance(REDELIVERY_RATE) && { again }) };
}

/** Sends one push to a node. Like a forge, the sender never tries again by itself. */
export function deliver(
  cluster: Cluster,
  node: SimNode,
  trigger: Trigger,
  { branch, job, fetch, again }: Push,
  id = String(trigger.occasions.length + 1),
): void {
  const process = node.incarnation?.process;
  if (process === undefined) return;
  const commit = id.padStart(40, '0');
  const push = { branch, tag: '', commit };
  const occasion: Occasion = { id, work: branch, commit, at: cluster.kernel.now, isOwed: false };
  trigger.occasions.push(occasion);
  cluster.line(node.name, `receives delivery ${id} for ${trigger.name} (${branch}, ${job})`);

  const send = (more: Parameters<typeof fire>[4], then?: () => void): void =>
    fire(cluster, node, trigger, occasion, { push, ...more }, (reply) => {
      if (reply === undefined) return;
      occasion.isOwed = true;
      const reason = reply.type === 'skipped' ? reply.reason : undefined;
      occasion.fetch = reason === 'fetching' ? 'started' : reason === 'failed' ? reason : undefined;
      if (reason === 'fetching') then?.();
      if (reason === 'failed' && again !== undefined)
        process.setTimer(REDELIVERY_AFTER_MS, () => deliver(cluster, node, trigger, again, id));
    });
  const spec = { ...runOf(trigger.name, job, id), git: { ...push, dirty: false } };
  const start = (): void => send({ spec: encodeStoredRun(spec) });
  const fail = (): void => send({ withheld: { reason: 'failed', detail: 'no such commit' } });
  if (fetch === undefined) return process.run(start);
  const fetching = (): void => void process.setTimer(fetch.ms, fetch.fails ? fail : start);
  process.run(() => send({ withheld: { reason: 'fetching', detail: '' } }, fetching));
}
