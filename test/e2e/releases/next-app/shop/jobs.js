import { existsSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, defineTasks, RetryLater } from 'skein/tasks';
import { db } from './db.js';
import { release } from './release.js';

const task = defineTasks(import.meta.filename);
const skein = connect();
const common = { secrets: ['DATABASE_URL'], requires: { cpu: 0.5 } };

class CardDeclined extends Error {}

/** Records each call in the database. */
function recorded(work) {
  return async (input, { attempt }) => {
    const { SHOP_NODE: node, SHOP_FILE: projectFile } = process.env;
    if (existsSync(projectFile)) throw new Error('the node can see the project');
    const { id } = await db.call.create({
      data: { job: input.id, attempt, node, release, startedAt: Date.now() },
    });
    try {
      await work(input, attempt);
    } finally {
      await db.call.update({ where: { id }, data: { endedAt: Date.now() } });
    }
  };
}

/** Lets the test kill a node whose charge has already started its receipt. */
async function hangIfAsked() {
  if (!existsSync(process.env.SHOP_HANG)) return;
  rmSync(process.env.SHOP_HANG, { force: true });
  await sleep(600_000);
}

const fn = recorded(() => sleep(20));

export const welcome = task('welcome', { ...common, fn });
export const remind = task('remind', {
  ...common,
  fn: recorded(({ user }) => db.customer.findUnique({ where: { name: user } })),
});
export const reindex = task('reindex', { ...common, fn });
export const sync = task('sync', { ...common, fn });
export const receipt = task('receipt', { ...common, fn });
export const alert = task('alert', { ...common, requires: { cpu: 1 }, priority: 10, fn });
export const newsletter = task('newsletter', {
  ...common,
  requires: { cpu: 1 },
  fn: recorded(() => sleep(4000)),
});

export const charge = task('charge', {
  ...common,
  retry: { attempts: 3, backoff: '100ms', never: ['CardDeclined'] },
  fn: recorded(async ({ id, user }, attempt) => {
    if (user === 'declined') throw new CardDeclined('the card was declined');
    await skein.trigger('receipt', { id: `receipt-${id}` });
    await hangIfAsked();
    if (user === 'unlucky' && attempt === 1) throw new Error('the connection was reset');
  }),
});

async function post(path, headers = {}) {
  const response = await fetch(`${process.env.PAYMENTS_URL}/${path}`, { method: 'POST', headers });
  await response.arrayBuffer();
}

const paying = { ...common, secrets: ['DATABASE_URL', 'PAYMENTS_URL'] };
const book = recorded(() => undefined);

export const confirm = task('confirm', { ...paying, fn: ({ id }) => post(`confirm/${id}`) });
export const order = task('order', {
  ...paying,
  async fn(input, context) {
    await post(`charge/${input.id}`, { 'Idempotency-Key': context.idempotencyKey });
    await skein.trigger('confirm', { id: input.id });
    await book(input, context);
  },
});

export const contact = task('contact', {
  secrets: ['CRM_URL'],
  limit: { key: 'crm', max: 20, per: '1s' },
  retry: 1,
  async fn({ id }) {
    const response = await fetch(`${process.env.CRM_URL}/${id}`, { method: 'PUT' });
    await response.arrayBuffer();
    if (response.status === 429) throw new RetryLater(`${response.headers.get('retry-after')}s`);
  },
});
