/** What triggers, receivers and secrets do in a rehearsal and after a restore. */
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import {
  decodeBackup,
  encodeBackup,
  recordOf,
  type BackupRecord,
} from '../../../src/io/backup/format.ts';
import { inspectBackup } from '../../../src/io/backup/inspect.ts';
import type { AcceptedJson, RunJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const SECRET = 'correct-horse-battery';
const args = ['--label', 'share'];

async function phasesOn(node: TestNode): Promise<string> {
  const { runs } = await node.get<{ runs: RunJson[] }>('/api/v1/runs');
  return runs
    .flatMap(({ name, phase }) => (name === 'pay' ? [phase] : []))
    .sort()
    .join(' ');
}

scenario(
  'restoring a backup pauses the catch-up runs of its triggers',
  {},
  async (cluster, step, t) => {
    const path = (...names: string[]): string => join(cluster.root, ...names);
    const cli = async (node: string, ...words: string[]): Promise<string> => {
      const result = await runCli(cluster, [...words, '--data-dir', cluster.dataDir(node)]);
      assert.equal(result.code, 0, result.stdout + result.stderr);
      return result.stdout + result.stderr;
    };
    const fail = async (node: TestNode): Promise<void> => {
      const pipeline = 'modules: { a: { run: exit 1 } }';
      const { body } = await node.ask('POST', '/api/v1/runs', { pipeline });
      await cluster.final((body as AcceptedJson).runId, node);
    };
    let notifications = 0;
    const receiver = createServer((_request, response) => response.end(String(++notifications)));
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    t.after(() => receiver.close().closeAllConnections());

    // The original's clock is an hour behind, so only a restored node finds the schedule due.
    writeFileSync(path('clock.cjs'), 'const now = Date.now; Date.now = () => now() - 3_600_000;');
    const env = { NODE_OPTIONS: `--require=${path('clock.cjs')}` };
    // The original keeps dialling this port, which the rehearsal will use.
    await cluster.port('n1');
    const original = await cluster.launch('n0', { args, env });
    await cluster.ready();
    const due = new Date(Date.now() - 60_000);
    for (const name of ['job', 'in']) mkdirSync(path(name));
    writeFileSync(path('job', 'pay.sh'), `cat "$BILL" >> ${path('paid')}`);
    writeFileSync(
      path('job', 'files.yaml'),
      `name: pay
source: .
params: { bill: { type: file } }
on: { files: { path: ${path('in')}, labels: [share], settled: 1s, poll: 200ms } }
modules:
  pay: { effectful: true, secrets: [KEY], inputs: { BILL: "\${{ params.bill }}" }, run: sh pay.sh }`,
    );
    writeFileSync(
      path('daily.yaml'),
      `name: pay
on:
  schedule: "${due.getUTCMinutes()} ${due.getUTCHours()} * * *"
  webhook: { provider: github, secret: KEY }
modules: { pay: { run: echo daily >> ${path('paid')} } }`,
    );
    await original.ask('PUT', '/api/v1/secrets/KEY', { value: SECRET });
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    await original.ask('POST', '/api/v1/receivers', { name: 'ops', url, on: ['failure'] });
    await cli('n0', 'trigger', 'add', path('job', 'files.yaml'), '--name', 'bills');
    await cli('n0', 'trigger', 'add', path('daily.yaml'), '--name', 'daily');
    await cli('n0', 'backup', path('backup'));
    writeFileSync(path('in', 'old'), 'old\n');
    await until('the first payment', async () => (await phasesOn(original)) === 'succeeded');
    assert.match(await cli('n0', 'key', 'rotate'), /kept in \S+cluster\.key\.retired-\w+ on n0/);

    await step('checking a backup reports triggers with missing files', async () => {
      const state: BackupRecord[] = [];
      const blobs: BackupRecord[][] = [];
      const summary = await decodeBackup(createReadStream(path('backup')), {
        section: (bytes) => void state.push(recordOf('section', bytes)),
        blob: async (cid, _size, content) =>
          void blobs.push([recordOf('cid', cid), recordOf('blob', await buffer(content))]),
      });
      const backupWith = (kept: BackupRecord[][]) =>
        encodeBackup([...state, ...kept.flat(), recordOf('summary', JSON.stringify(summary))]);
      assert.deepEqual((await inspectBackup(backupWith(blobs))).incompleteTriggers, []);
      for (const at of blobs.keys()) {
        const { incompleteTriggers } = await inspectBackup(backupWith(blobs.toSpliced(at, 1)));
        assert.deepEqual(incompleteTriggers, ['bills']);
      }
      writeFileSync(path('older'), await buffer(backupWith([])));
      const { code, stdout, stderr } = await runCli(cluster, ['restore', '--check', path('older')]);
      assert.equal(code, 1);
      assert.match(stderr, /lacks files of trigger bills/);
      assert.doesNotMatch(stdout, /intact/);
    });

    await step(
      'a restore rehearsal stays isolated and fires no triggers or notifications, even after a restart',
      async () => {
        const { stderr } = await runCli(cluster, ['restore', '--rehearse', path('backup')]);
        assert.match(stderr, /needs a data directory of its own/);
        await cli('n1', 'restore', '--rehearse', path('backup'));
        for (let starts = 0; starts < 2; starts++) {
          const node = await cluster.launch('n1', { args });
          await cluster.ready([node]);
          await fail(node);
          const signature = `sha256=${createHmac('sha256', SECRET).update('{}').digest('hex')}`;
          const headers = { 'x-github-event': 'star', 'x-hub-signature-256': signature };
          for (const route of ['/hooks/daily', '/api/v1/key:rotate'])
            assert.match(JSON.stringify(await node.ask('POST', route, {}, headers)), /rehearses/);
          // No trigger may fire and no notification may be sent during this time.
          await delay(2000);
          assert.deepEqual([await phasesOn(node), notifications], ['', 0]);
          assert.doesNotMatch(JSON.stringify(await original.get('/api/v1/nodes')), /"n1"/);
          await cluster.kill(node);
        }
      },
    );

    await step('a restore pauses catch-up runs, but not runs for new files', async () => {
      await cluster.kill(original);
      const output = await cli('n2', 'restore', path('backup'));
      assert.match(output, /Trigger bills .*\nTrigger daily /);
      assert.deepEqual(output.match(/\w+(?= cannot recognise webhook deliveries)/g), ['daily']);
      const node = await cluster.launch('n2', { args, bootstrap: [] });
      await cluster.ready([node]);
      await until('two held runs', async () => (await phasesOn(node)) === 'paused paused');
      writeFileSync(path('in', 'new'), 'new\n');
      await until(
        'the next payment',
        async () => (await phasesOn(node)) === 'paused paused succeeded',
      );
      assert.equal(readFileSync(path('paid'), 'utf8'), 'old\nnew\n');
      await fail(node);
      await until('a notification', () => notifications > 0);
    });
  },
);
