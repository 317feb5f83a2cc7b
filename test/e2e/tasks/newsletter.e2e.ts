/**
 * Three nodes send a newsletter, while its producer and their leader are killed. `NEWSLETTER_JOBS`
 * lowers its size. Only from about 70,000 on does the restarted producer depend on kept keys.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'skein/tasks';
import { parseRunId, runNumberOfShort } from '../../../src/core/cell/spec/run-id.ts';
import { CLAIMS_PER_BATCH_MAX, type CellId } from '../../../src/core/lib/ids.ts';
import type { TaskListJson } from '../../../src/http/views/queue.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import type { Cluster } from '../support/cluster.ts';
import { skein as cli } from '../support/features/limited-tokens.ts';
import { scenario } from '../support/scenario.ts';
import { spawnTied } from '../support/test-node.ts';
import { until } from '../support/until.ts';
import type { Mail } from './newsletter/tasks.ts';

const USERS = Number(process.env['NEWSLETTER_JOBS'] ?? 100_000);
const NODES = 3;
const SLOTS = 2;
/** The newsletter's jobs that may be claimed between an urgent job's acceptance and its own claim. */
const PASSED_MAX = NODES * SLOTS;
/** The mails whose result may be lost with one node. */
const INTERRUPTED_MAX = 16 * SLOTS;
const URGENT_INTERVAL_MS = 200;

/** Starts the producer. It adds the ID that each user's job got to `ids`. */
function produce(cluster: Cluster, args: readonly string[]) {
  const program = join(import.meta.dirname, 'newsletter/producer.ts');
  const child = spawnTied(process.execPath, [program, ...args], cluster.environmentOf('producer'));
  child.stderr!.pipe(process.stderr);
  const ids = new Map<number, string>();
  createInterface({ input: child.stdout! }).on('line', (line) => {
    const [user, id] = line.split(' ');
    ids.set(Number(user), id!);
  });
  const closed = once(child, 'close');
  const accepted = (count: number): boolean => ids.size >= count || child.exitCode !== null;
  return { child, ids, closed, accepted };
}

/** Returns the lowest fence that a claim can have after the entry that accepted a run. */
function fenceOfAcceptance(runId: string): number {
  const { cell, short } = parseRunId(runId);
  return runNumberOfShort(cell as CellId, short)! * CLAIMS_PER_BATCH_MAX;
}

scenario(
  `a newsletter of ${USERS} jobs`,
  { size: NODES, slots: SLOTS, profile: 'default' },
  async (cluster, step, t) => {
    const outbox = join(cluster.newDirectory(), 'outbox');
    appendFileSync(outbox, '');
    const tasks = join(import.meta.dirname, 'newsletter/tasks.ts');
    await cli(cluster, await cluster.leader(), `trigger add ${tasks} --all`);
    const api = await Promise.all(cluster.alive.map(async (node) => (await node.status()).httpUrl));
    const skein = connect({ api, token: cluster.alive[0]!.token });
    const args = [outbox, String(USERS), ...api];

    const countUnfinished = async (): Promise<number> => {
      const { tasks: all } = await cluster.alive[0]!.get<TaskListJson>('/api/v1/queue/tasks');
      const { executing, ready, delayed, failed } = all.find(({ name }) => name === 'newsletter')!;
      assert.equal(failed, 0);
      return executing + ready + delayed;
    };
    const urgentIds: string[] = [];
    const sendUrgentJobsUntil = async (isDone: () => boolean | Promise<boolean>): Promise<void> => {
      do {
        const job = await skein.trigger('urgent', { outbox, user: urgentIds.length });
        urgentIds.push(job.id);
        await job.result();
        await sleep(URGENT_INTERVAL_MS);
      } while (!(await isDone()));
    };

    const first = produce(cluster, args);
    await step('the producer is killed halfway', async () => {
      await until('half is accepted', () => first.accepted(USERS / 2), TEST_MS_MAX);
      first.child.kill('SIGKILL');
      assert.deepEqual(await first.closed, [null, 'SIGKILL']);
      // By then, only the table of kept keys has the first keys.
      await sendUrgentJobsUntil(async () => (await countUnfinished()) <= 0.2 * USERS);
    });

    const second = produce(cluster, args);
    let killed = '';
    await step('it starts again, and the leader is killed', async () => {
      await until('most is accepted', () => second.accepted(0.75 * USERS), TEST_MS_MAX);
      const leader = await cluster.leader();
      assert.ok((await countUnfinished()) > 0);
      killed = leader.mark;
      await cluster.kill(leader);
      assert.deepEqual(await second.closed, [0, null]);
      await cluster.launch(leader.name);
      await cluster.leader();
      await sendUrgentJobsUntil(async () => (await countUnfinished()) === 0);
    });

    const mails = readFileSync(outbox, 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as Mail);
    const newsletters = mails.filter(({ kind }) => kind === 'newsletter');

    await step('both starts of the producer get the same IDs', async () => {
      assert.equal(new Set(second.ids.values()).size, USERS);
      for (const [user, id] of first.ids) assert.equal(second.ids.get(user), id, `user ${user}`);
    });

    await step('each mail is sent once, unless the kill has interrupted it', async () => {
      const byUser = Map.groupBy(newsletters, ({ user }) => user);
      assert.equal(byUser.size, USERS);
      for (const { user, runId } of newsletters) assert.equal(runId, second.ids.get(user));
      const repeated = [...byUser.values()].flatMap((attempts) => attempts.slice(0, -1));
      t.diagnostic(`${repeated.length} mails were repeated`);
      assert.deepEqual(
        repeated.filter(({ node }) => node !== killed),
        [],
      );
      assert.ok(repeated.length <= INTERRUPTED_MAX, `${repeated.length} mails were repeated`);
    });

    await step('few mails pass an urgent job', async () => {
      const urgent = mails.filter(({ kind }) => kind === 'urgent');
      assert.deepEqual(
        urgent.map(({ runId }) => runId),
        urgentIds,
      );
      const counts = urgent.map((one) => {
        const from = fenceOfAcceptance(one.runId);
        const isLater = ({ kind, fence }: Mail): boolean => kind === 'newsletter' && fence >= from;
        return {
          claimed: mails.filter((mail) => isLater(mail) && mail.fence < one.fence).length,
          sent: mails.slice(0, mails.indexOf(one)).filter(isLater).length,
        };
      });
      const claimed = Math.max(...counts.map((count) => count.claimed));
      // The other slots continue while a node loads the urgent task, so only the median is small.
      const sent = counts.map((count) => count.sent).sort((a, b) => a - b);
      const median = sent[Math.floor(sent.length / 2)]!;
      const text = `of ${urgent.length} urgent jobs, none was claimed after more than ${claimed} later mails; ${median} were sent first in the median, and ${sent.at(-1)} at most`;
      t.diagnostic(text);
      assert.ok(claimed <= PASSED_MAX && median <= PASSED_MAX, text);
    });
  },
);
