/** The shop's second month: a migration, an outage of the database, and a long backlog. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TaskCountsJson } from '../../../../src/http/views/queue.ts';
import type { TestNode } from '../../support/test-node.ts';
import { until } from '../../support/until.ts';
import type { Postgres } from './postgres.ts';
import type { Records } from './records.ts';
import type { Payments } from './payments.ts';

const JOBS = Number(process.env['MONTH_JOBS'] ?? 1000);
const OUTAGE_JOBS = Number(process.env['OUTAGE_JOBS'] ?? 30_000);
const VISITORS = 16;
const WAIT_MS_MAX = 1_800_000;
/** This leaves time to send all reminders. */
const REMINDER_DELAY_MS = 30_000 + 30 * JOBS;
/** Aging used to give a backlog of three minutes the highest priority. */
const BACKLOG_AGE_MS = 200_000;
/** How long a job of `newsletter` in `shop/jobs.js` takes. */
const NEWSLETTER_MS = 4000;
const GUIDE = join(import.meta.dirname, '../../../../docs/guides/operating-jobs.md');

export interface Shop {
  readonly project: string;
  readonly node: TestNode;
  readonly postgres: Postgres;
  readonly payments: Payments;
  /** The route of the application that starts jobs, and lists the rows of its database. */
  readonly url: string;
  /** Runs a shell command in the project, and returns what it has printed. */
  readonly shell: (line: string) => Promise<string>;
}

export async function renameColumn(shop: Shop): Promise<void> {
  const { project, postgres, shell } = shop;
  const dueAt = Date.now() + REMINDER_DELAY_MS;
  const ids = await send(shop, 'remind', JOBS, () => ({ dueAt }));
  await shell('skein queue pause remind --reason migration');
  assert.equal((await countsOf(shop, 'remind')).delayed, JOBS);

  await postgres.query('ALTER TABLE "Customer" RENAME email TO address');
  const schema = join(project, 'schema.prisma');
  writeFileSync(schema, readFileSync(schema, 'utf8').replace('email String', 'address String'));
  writeFileSync(join(project, 'release.js'), 'export const release = 3;');
  const output = await shell('prisma generate && skein trigger add jobs.js --all');
  assert.match(output, new RegExp(`^remind: ${JOBS} unfinished jobs get the new code`, 'm'));
  await shell('skein queue resume remind');

  assert.equal((await drained(shop, 'remind')).failed, 0);
  for (const { job, release, startedAt } of await onlyCalls(shop, ids)) {
    assert.equal(release, 3, `${job} ran the old code`);
    assert.ok(startedAt >= dueAt, `${job} ran early`);
  }
}

/** Each order is charged and starts its confirmation, and then cannot be booked. */
export async function repairOutage(shop: Shop): Promise<void> {
  const { postgres, payments, shell } = shop;
  // The application needs its database to accept a job.
  await shell('skein queue pause order');
  const ids = await send(shop, 'order', OUTAGE_JOBS);
  await postgres.stop();
  await shell('skein queue resume order');
  assert.equal((await drained(shop, 'order')).failed, OUTAGE_JOBS);
  await postgres.start();

  const [, line] = /^\$ (skein runs list .*rerun --failed.*)$/m.exec(readFileSync(GUIDE, 'utf8'))!;
  const repair = line!.replace(/--name \S+/, '--name order');
  assert.equal(submittedIn(await shell(repair)), OUTAGE_JOBS);
  assert.equal(submittedIn(await shell(repair)), 0);
  assert.equal((await drained(shop, 'order')).failed, 0);
  await drained(shop, 'confirm');
  await onlyCalls(shop, ids);
  assert.deepEqual(payments.charges.toSorted(), ids.toSorted());
  assert.deepEqual(payments.confirmations.toSorted(), ids.toSorted());
}

/** `xargs` splits a long list among several commands, and runs none for an empty one. */
function submittedIn(output: string): number {
  const counts = Array.from(output.matchAll(/^Submitted ([\d,]+) rerun/gm), ([, count]) => count!);
  assert.ok(counts.length > 0 || output === '', output);
  return counts.reduce((sum, count) => sum + Number(count.replaceAll(',', '')), 0);
}

export async function overtakeBacklog(shop: Shop): Promise<void> {
  const slots = (await shop.node.status()).slots.total;
  const length = Math.ceil((2 * slots * BACKLOG_AGE_MS) / NEWSLETTER_MS);
  await send(shop, 'newsletter', length);
  await sleep(BACKLOG_AGE_MS);
  const [id] = await send(shop, 'alert', 1);
  const acceptedAt = Date.now();
  await drained(shop, 'alert');
  const [urgent] = await onlyCalls(shop, [id!]);
  const ahead = (await recordsOf(shop)).calls.filter(
    ({ startedAt }) => acceptedAt < startedAt && startedAt < urgent!.startedAt,
  );
  // Each slot may already have been assigned its next job.
  assert.ok(ahead.length <= slots, `${ahead.length} jobs started before the urgent one`);
  assert.ok((await countsOf(shop, 'newsletter')).ready > length / 4, 'no backlog was left');

  await shop.shell('skein queue pause newsletter');
  const isIdle = async (): Promise<boolean> => (await countsOf(shop, 'newsletter')).executing === 0;
  await until('no newsletter is executing', isIdle, WAIT_MS_MAX);
  await shop.shell(
    'skein runs list --name newsletter --limit 10000 --status pending -o name | xargs -r skein runs cancel',
  );
  await shop.shell('skein queue resume newsletter');
  await drained(shop, 'newsletter');
}

/** Requests jobs from the application, and returns their IDs. */
export async function send(
  { url }: Pick<Shop, 'url'>,
  kind: string,
  count: number,
  fieldsOf = (_serial: number): object => ({}),
): Promise<string[]> {
  const ids = Array.from({ length: count }, (_, serial) => `month-2-${kind}-${serial}`);
  const unsent = ids.entries();
  const visit = async (): Promise<void> => {
    for (const [serial, id] of unsent) {
      const more = fieldsOf(serial);
      const body = JSON.stringify({ id, kind, user: 'ada', requestedAt: Date.now(), ...more });
      await until(`${id} is accepted`, async () => (await fetch(url, { method: 'POST', body })).ok);
    }
  };
  await Promise.all(Array.from({ length: VISITORS }, visit));
  return ids;
}

async function countsOf({ node }: Pick<Shop, 'node'>, task: string): Promise<TaskCountsJson> {
  const { tasks } = await node.get<{ tasks: TaskCountsJson[] }>('/api/v1/queue/tasks');
  return tasks.find(({ name }) => name === task)!;
}

export async function drained(shop: Pick<Shop, 'node'>, task: string): Promise<TaskCountsJson> {
  const isDrained = async (): Promise<boolean> => {
    await sleep(500);
    const { executing, ready, delayed } = await countsOf(shop, task);
    return executing + ready + delayed === 0;
  };
  await until(`the jobs of ${task} have ended`, isDrained, WAIT_MS_MAX);
  return countsOf(shop, task);
}

async function recordsOf({ url }: Shop): Promise<Records> {
  return (await (await fetch(url)).json()) as Records;
}

/** Checks that the database has exactly one call for each job, which has ended, and returns them. */
async function onlyCalls(shop: Shop, ids: readonly string[]): Promise<Records['calls']> {
  const byJob = Map.groupBy((await recordsOf(shop)).calls, ({ job }) => job);
  return ids.map((id) => {
    const calls = byJob.get(id) ?? [];
    assert.equal(calls.length, 1, `${id} was called ${calls.length} times`);
    assert.notEqual(calls[0]!.endedAt, null, `${id} did not end`);
    return calls[0]!;
  });
}
