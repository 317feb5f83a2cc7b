/** A service's log can be read from any node, and a service does not outlive its node. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { lives } from '../../executor/harness.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario('services', { size: 2, slots: 1 }, async (cluster, step) => {
  const path = (name: string): string => join(cluster.root, name);
  const on = (at: number, ...args: string[]) =>
    runCli(cluster, [...args, '--data-dir', cluster.alive[at]!.dataDir]);
  const submit = async (name: string, module: object): Promise<string> => {
    writeFileSync(path(`${name}.yaml`), JSON.stringify({ modules: { test: module } }));
    return (await on(0, 'run', path(`${name}.yaml`), '-d')).stdout.trim();
  };

  await step('a service has its own log, while it runs and afterwards', async () => {
    const db = {
      run: `trap 'echo bye; exit' TERM; seq 2000; sleep 600 & wait`,
      ready: `test -e ${path('gate')}`,
      timeout: '10m',
    };
    const run = await submit('logs', { services: { db, quiet: { run: 'true' } }, run: 'echo ok' });
    const log = (at: number, ...more: string[]) => on(at, 'logs', run, 'test', ...more);
    const lines = Array.from({ length: 2000 }, (_, at) => `${at + 1}\n`).join('');
    for (const at of [0, 1])
      await until('the live log', async () => (await log(at, '--service', 'db')).stdout === lines);
    const json = await log(1, '--service', 'db', '-o', 'jsonl');
    assert.match(json.stdout, /1999\\n2000/);
    await until('the explanation', async () =>
      (await on(1, 'module', 'explain', run, 'test')).stdout.includes('waiting for service db'),
    );
    const socketPath = join(cluster.alive[0]!.dataDir, 'node.sock');
    const get = (below: string) =>
      new Promise<IncomingMessage>((resolve, reject) => {
        httpGet({ socketPath, path: `/api/v1/runs/${run}/${below}`, agent: false }, resolve).on(
          'error',
          reject,
        );
      });
    const followed = await get('log?follow=true');
    writeFileSync(path('gate'), '');
    assert.equal((await log(1, '-f')).stdout, 'ok\n');
    for (const at of [0, 1])
      assert.equal((await log(at, '--service', 'db')).stdout, `${lines}bye\n`);
    for (const whole of [
      await text(followed),
      await text(await get('log')),
      (await on(0, 'logs', run)).stdout,
    ])
      for (const line of ['ok', '[db] 2000', '[db] bye'])
        assert.ok(whole.includes(`test | ${line}\n`), line);
    assert.match((await log(0)).stderr, /skein logs \w+ test --service db\n/);
    assert.equal((await get('modules/test/log')).resume().headers['skein-services'], 'db, quiet');
    const timed = await log(0, '--service', 'db', '--timestamps', '--tail', '1');
    assert.match(timed.stdout, /\d\d:\d\d:\d\d.* bye\n$/);
    const quiet = await log(1, '--service', 'quiet');
    assert.deepEqual([quiet.code, quiet.stdout], [0, '']);
    assert.match((await log(0, '--service', 'bd')).stderr, /its services are db, quiet/);
  });

  await step('kill -9 of the nodes ends their services', async () => {
    const db = { run: `trap '' TERM; echo $$ > ${path('pid')}; sleep 600` };
    await submit('killed', { services: { db }, run: 'sleep 600' });
    const pid = (): number => Number(existsSync(path('pid')) && readFileSync(path('pid'), 'utf8'));
    await until('the service', () => pid() > 0);
    await cluster.kill(...cluster.alive);
    await until('the end of the service', () => !lives(pid()));
  });
});
