/** Three nodes are upgraded from the last release one at a time, while bursts of jobs go on. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type TaskClient } from 'skein/tasks';
import { LAST_RELEASE } from '../../protocol/releases.ts';
import { skein as cli } from '../support/features/limited-tokens.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';
import { inTurn, raised, replace } from '../support/upgrade.ts';
import { echo } from '../tasks/client-tasks.ts';

const TASKS = join(import.meta.dirname, '../tasks/client-tasks.ts');
/** More than the last release keeps as runs, so that some are stored. */
const DELAYED_JOBS = 560;
const BURST_JOBS = 40;
const ATTEMPTS_MAX = 200;
const PASSING_ERRORS = new Set(['NO_LEADER', 'NODE_STOPPING', 'API_UNREACHABLE']);
const { program, skip } = released(LAST_RELEASE.commit);

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** Each client has only one node, which restarts, and a burst can cost the last release its leader. */
async function repeated<T>(call: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++)
    try {
      return await call();
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || !PASSING_ERRORS.has((error as { code: string }).code))
        throw error;
      await sleep(250);
    }
}

/** Checks the results of a burst, and returns its IDs. */
async function burst(client: TaskClient): Promise<string[]> {
  const start = (n: number, key = randomUUID()) =>
    repeated(() =>
      n % 2 === 0 ? client.submit(echo, n, { key }) : client.trigger('echo', n, { key }),
    );
  const runs = await Promise.all(range(BURST_JOBS).map((n) => start(n)));
  const results = runs.map(({ id }) => repeated(() => client.attach(id).result()));
  assert.deepEqual(await Promise.all(results), range(BURST_JOBS));
  return runs.map(({ id }) => id);
}

async function store(client: TaskClient): Promise<string[]> {
  const start = (n: number) =>
    repeated(() => client.trigger('echo', n, { key: `later-${n}`, delay: '1d' }));
  const ids: string[] = [];
  while (ids.length < DELAYED_JOBS) {
    const runs = await Promise.all(range(BURST_JOBS).map((n) => start(ids.length + n)));
    ids.push(...runs.map(({ id }) => id));
  }
  return ids;
}

scenario('an upgrade in the middle of a burst', { size: 3, program, skip }, async (cluster) => {
  Object.assign(process.env, cluster.env, { XDG_CACHE_HOME: cluster.newDirectory() });
  const nodes = await inTurn(cluster);
  await cli(cluster, nodes[0]!, `trigger add ${TASKS}#echo`);
  const clients = nodes.map(({ dataDir }) => connect({ dataDir }));
  const delayed = await store(clients[0]!);

  const ids = [...delayed];
  const load = { isOver: false };
  const bursts = clients.slice(0, 2).map(async (client) => {
    while (!load.isOver) ids.push(...(await burst(client)));
    ids.push(...(await burst(client)));
  });
  const upgrade = async (): Promise<void> => {
    for (const node of nodes) await replace(cluster, node, script);
    await raised(cluster);
  };
  await Promise.all([upgrade().finally(() => (load.isOver = true)), ...bursts]);

  assert.equal(new Set(ids).size, ids.length);
  assert.deepEqual(await store(clients[2]!), delayed);
  const { count } = await (await cluster.leader()).get<{ count: number }>('/api/v1/runs?name=echo');
  assert.equal(count, ids.length);
  for (const node of cluster.alive) assert.equal(node.errors, '', `stderr of ${node.name}`);
});
