/** Triggers with a share that the leader lacks, and that two nodes have at different paths. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHmac } from 'node:crypto';
import {
  mkdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { TriggerJson } from '../../../src/features/triggers/http/trigger-views.ts';
import { skip } from '../../pipeline/git/checkout.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario('triggers with shares', { skip: skip || undefined }, async (cluster, step) => {
  const at = (path: string): string => join(cluster.root, path);
  for (const directory of ['nas/in', 'nas/drop', 'repo'])
    mkdirSync(at(directory), { recursive: true });
  writeFileSync(at('nas/.skein-share'), '');
  symlinkSync(at('nas'), at('mount'));
  const env = { PATH: '/usr/bin:/bin' };
  const node = await cluster.launch('n0', { env, args: ['--hook-port', '0'], bootstrap: [] });
  await until('the first node', () => node.event('leader-elected'));
  await cluster.launch('n1', { env, args: ['--share', `lab=${at('nas')}`] });
  await cluster.launch('n2', { env, args: ['--share', `lab=${at('mount')}`] });
  await cluster.ready();
  const trigger = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runCli(cluster, [
      'trigger',
      ...args,
      '--data-dir',
      node.dataDir,
    ]);
    assert.equal(code, 0, stdout + stderr);
    return stdout + stderr;
  };
  const add = (name: string, pipeline: object): Promise<string> => {
    writeFileSync(
      at(`${name}.json`),
      JSON.stringify({ env: { LEDGER: cluster.ledger }, ...pipeline }),
    );
    return trigger('add', at(`${name}.json`));
  };
  /** Adds a trigger without the cost of the CLI. */
  const register = async (name: string, pipeline: object): Promise<void> => {
    const text = JSON.stringify({ env: { LEDGER: cluster.ledger }, ...pipeline });
    const { body } = await node.ask('POST', '/api/v1/triggers:compile', { pipeline: text });
    const answer = await node.ask('POST', '/api/v1/triggers', { ...(body as object), name });
    assert.ok(answer.status < 300, JSON.stringify([body, answer]));
  };
  const view = (name: string) => node.get<TriggerJson>(`/api/v1/triggers/${name}`);
  const lines = (): string[] =>
    readFileSync(cluster.ledger, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1);
  const on = { schedule: '0 12 15 6 *' };
  /** Starts one run without the cost of the CLI, and waits for its success. */
  const start = async (name: string, action: string, body: object): Promise<void> => {
    const successes = async (): Promise<number> =>
      (await view(name)).history.filter(({ result }) => result === 'succeeded').length;
    const before = await successes();
    const answer = await node.ask('POST', `/api/v1/triggers/${name}${action}`, body);
    assert.ok(answer.status < 300, JSON.stringify(answer));
    await until(`${name} has succeeded`, async () => (await successes()) === before + 1);
  };
  const run = (name: string) => start(name, ':run', {});
  const backfill = (name: string) =>
    start(name, '/backfills', { from: '2024-01-01T00:00:00Z', to: '2024-12-31T00:00:00Z' });

  await step('a directory that was empty at first is listed for each run', async () => {
    const pipeline = {
      on,
      params: { texts: { type: 'files', default: 'share:lab/in/*.txt' } },
      modules: {
        m: { inputs: { IN: '${{ params.texts }}' }, run: 'echo $(ls "$IN") >> "$LEDGER"' },
      },
    };
    assert.match(await add('nightly', pipeline), /until it has files/);
    writeFileSync(at('nas/in/a.txt'), 'a');
    await run('nightly');
    writeFileSync(at('nas/in/b.txt'), 'b');
    await backfill('nightly');
    assert.deepEqual(lines(), ['a.txt', 'a.txt b.txt']);
    assert.match(await add('nightly', pipeline), /is unchanged/);
  });

  await step('a table is read again, even if its rows need several log entries', async () => {
    const write = (prefix: string): void => {
      const rows = Array.from({ length: 6 }, (_, row) => `${prefix}${row},${'x'.repeat(50_000)}\n`);
      writeFileSync(at('nas/sheet.csv'), `id,note\n${rows.join('')}`);
    };
    write('old');
    await register('sheet', {
      on,
      params: { rows: { type: 'table', default: 'share:lab/sheet.csv' } },
      modules: { m: { foreach: '${{ params.rows }}', run: 'echo "${{ item.id }}" >> "$LEDGER"' } },
    });
    write('new');
    await backfill('sheet');
    await run('sheet');
    assert.equal(lines().filter((line) => line.startsWith('new')).length, 12);
  });

  await step('a scheduled run fetches its remote source', async () => {
    await add('remote', {
      on,
      source: { git: at('repo') },
      modules: { m: { run: 'cat f >> "$LEDGER"' } },
    });
    writeFileSync(at('repo/f'), 'committed\n');
    for (const args of ['init', 'add f', '-c user.name=a -c user.email=a@example.org commit -m f'])
      execFileSync('git', args.split(' '), { cwd: at('repo'), stdio: 'ignore' });
    await backfill('remote');
    assert.equal(lines().at(-1), 'committed');
  });

  await step('each watched file runs once in place, although the share goes away', async () => {
    await register('drop', {
      on: { files: { path: 'share:lab/drop/', settled: '1s', poll: '200ms' } },
      params: { text: { type: 'file', checksum: true } },
      modules: { m: { inputs: { IN: '${{ params.text }}' }, run: 'realpath "$IN" >> "$LEDGER"' } },
    });
    const drop = async (name: string, content = 'old'): Promise<void> => {
      const { length } = lines();
      writeFileSync(at(`nas/drop/${name}`), content);
      utimesSync(at(`nas/drop/${name}`), 1000, 1000);
      await until(`${name} has run`, () => lines()[length]?.endsWith(`/nas/drop/${name}`));
      await until('its run has ended', async () => (await view('drop')).liveRuns.length === 0);
    };
    const watchers = async (): Promise<string> => (await view('drop')).watch!.watchers.join();
    await drop('a [1]*.txt');
    assert.equal(await watchers(), 'n1,n2');
    renameSync(at('nas'), at('away'));
    mkdirSync(at('nas'));
    await until('no node watches', async () => (await watchers()) === '');
    assert.match(await trigger('view', 'drop'), /its share lab is unavailable/);
    renameSync(at('away'), at('nas'));
    await drop('b.txt');
    assert.equal((await view('drop')).history.length, 2);
    await drop('b.txt', 'new');
    assert.equal((await view('drop')).history.length, 3);
  });

  await step('a delivery waits for the share, and lists it', async () => {
    const secret = 'a-secret-that-only-the-sender-knows';
    await node.ask('PUT', '/api/v1/secrets/HOOK', { value: secret });
    await register('hook', {
      on: { webhook: { provider: 'github', secret: 'HOOK' } },
      modules: {
        m: { inputs: { IN: 'share:lab/in/*.txt' }, run: 'echo $(ls "$IN") >> "$LEDGER"' },
      },
    });
    writeFileSync(at('nas/in/c.txt'), 'c');
    renameSync(at('nas'), at('away'));
    const signature = createHmac('sha256', secret).update('{}').digest('hex');
    const answer = await fetch(`${String(node.event('node-started')!['hookUrl'])}/hooks/hook`, {
      method: 'POST',
      headers: { 'x-hub-signature-256': `sha256=${signature}` },
      body: '{}',
    });
    assert.match(await answer.text(), /still being listed/);
    renameSync(at('away'), at('nas'));
    await until('the run', () => lines().at(-1) === 'a.txt b.txt c.txt');
  });
});
