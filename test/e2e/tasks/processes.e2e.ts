/** What the process of a task sees, which jobs share it, and how it starts other jobs. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { connect, type TaskClient } from 'skein/tasks';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';
import * as tasks from './process-tasks.ts';

async function childrenOf(client: TaskClient, order: tasks.Order): Promise<string[]> {
  return (await client.trigger<typeof tasks.parent>('parent', order)).result();
}

scenario('the processes of tasks', { size: 1 }, async (cluster, step) => {
  const node = cluster.node('n0');
  const directory = cluster.newDirectory();
  const skein = connect({ dataDir: node.dataDir });
  const cli = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runCli(cluster, args, { SKEIN_DATA_DIR: node.dataDir });
    assert.equal(code, 0, stderr);
    return stdout.trim();
  };
  await until('the secret is stored', async () => {
    const { status } = await node.ask('PUT', '/api/v1/secrets/API_KEY', { value: 'sesame-1234' });
    return status < 300;
  });
  await cli('trigger', 'add', join(import.meta.dirname, 'process-tasks.ts'), '--all');

  await step('the tasks of a file share a process, whether submitted or triggered', async () => {
    const loads = [await skein.run(tasks.first), await skein.run(tasks.second)];
    for (const name of ['first', 'second'])
      loads.push(await (await skein.trigger<typeof tasks.first>(name)).result());
    assert.equal(loads[0]!.pid, loads[1]!.pid);
    assert.equal(loads[2]!.pid, loads[3]!.pid);
  });

  await step('a file loads with the secrets and `env` of its task, and no others', async () => {
    const seen = [];
    for (const task of [tasks.east, tasks.west, tasks.secret, tasks.first]) {
      const { region = 'none', hasSecret } = await skein.run(task);
      seen.push(`${region} ${hasSecret}`);
    }
    assert.deepEqual(seen, ['east false', 'west false', 'none true', 'none false']);
  });

  await step("a plain function loads with its secrets and the pipeline's `env`", async () => {
    writeFileSync(
      join(directory, 'f.js'),
      `const names = ['ALL', 'API_KEY', 'URL', 'OWN'].filter((name) => name in process.env);
       export const f = () => names;`,
    );
    const env = { URL: 'db://${{ secrets.API_KEY }}', OWN: '1' };
    const modules = { f: { uses: './f.js#f', secrets: ['API_KEY'], env } };
    const file = join(directory, 'plain.json');
    writeFileSync(file, JSON.stringify({ name: 'plain', env: { ALL: '1', OWN: '0' }, modules }));
    const run = await skein.submitFile(file);
    assert.deepEqual(await run.result(), { f: { value: ['ALL', 'API_KEY', 'URL'] } });
  });

  await step('with fractions of a slot, more jobs run than there are slots or cores', async () => {
    const count = Math.min(availableParallelism() + 4, 64);
    const file = join(directory, 'begun');
    const runs = await Promise.all(
      Array.from({ length: count }, () => skein.submit(tasks.waiting, file)),
    );
    await until('all have begun', () => readFileSync(file).length === count);
    for (const run of runs) await run.cancel();
  });

  await step('a secret in a result is a final failure, and one in a job is refused', async () => {
    await assert.rejects(skein.run(tasks.leaking, 'result'), { code: 'MODULE_OUTPUT' });
    await assert.rejects(skein.run(tasks.leaking, 'job'), /the job contains the secret API_KEY/);
  });

  await step('a retried task starts each of its jobs once', async () => {
    const inputs = Array.from({ length: 40 }, (_, at) => at % 30);
    const ids = await childrenOf(skein, { name: 'child', inputs });
    assert.deepEqual(
      await Promise.all(ids.map((id) => skein.attach(tasks.child, id).result())),
      inputs,
    );
    assert.equal((await node.get<{ count: number }>('/api/v1/runs?name=child')).count, 40);
    await assert.rejects(childrenOf(skein, { name: 'absent', inputs }), /no trigger "absent"/);
  });

  await step('a job gets its options', async () => {
    const options = { delay: new Date(Date.now() + 3_600_000), debounce: 'page' };
    const ids = await childrenOf(skein, { name: 'child', inputs: [1], options });
    await childrenOf(skein, { name: 'child', inputs: [2], options });
    await assert.rejects(skein.attach(ids[0]!).result(), { code: 'RUN_CANCELLED' });
  });

  await step("a task and its descendants have only their token's rights and slots", async () => {
    const scope = '--start parent --start child --start waiting --param input --slots 2';
    const token = await cli('token', 'create', 'web', ...scope.split(' '));
    const web = connect({ api: (await node.status()).httpUrl, token });
    const forbidden = { name: 'first', inputs: [1] };
    await assert.rejects(childrenOf(web, forbidden), /The token web may only/);
    const [nested] = await childrenOf(web, { name: 'parent', inputs: [forbidden] });
    await assert.rejects(web.attach(nested!).result(), /The token web may only/);
    const locking = { name: 'child', inputs: [1], options: { mutex: 'deploy' } };
    await assert.rejects(childrenOf(web, locking), /may not set .*mutex/);
    const [id] = await childrenOf(web, { name: 'waiting', inputs: [join(directory, 'capped')] });
    assert.equal((await node.get<RunJson>(`/api/v1/runs/${id}`)).startedBy, 'web');
    assert.match(JSON.stringify(await node.get('/api/v1/queue')), /"slotsMax":2/);
  });
});
