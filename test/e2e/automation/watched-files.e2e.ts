/** File triggers on real nodes: two watchers of one directory, a killed leader, a pause and an edit. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TriggerJson } from '../../../src/features/triggers/http/trigger-views.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { never, until } from '../support/until.ts';

/** Long enough for a file to settle and start a run. */
const QUIET_MS = 2000;

scenario('new files in a watched directory trigger runs', { size: 1 }, async (cluster, step) => {
  const incoming = join(cluster.root, 'incoming');
  const skein = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runCli(cluster, [
      ...args,
      '--data-dir',
      cluster.alive[0]!.dataDir,
    ]);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const add = (files: object): Promise<string> => {
    const file = join(cluster.root, 'count.json');
    const run = `echo "\${{ params.text.name }} $(cat "$TEXT")" >> "$LEDGER"; echo x > "$IN/out.log"`;
    const pipeline = {
      params: { text: { type: 'file' } },
      on: { files: { path: incoming, glob: '*.txt', settled: '1s', poll: '200ms', ...files } },
      env: { LEDGER: cluster.ledger, IN: incoming },
      modules: { note: { run, inputs: { TEXT: '${{ params.text }}' } } },
    };
    writeFileSync(file, JSON.stringify(pipeline));
    return skein('trigger', 'add', file);
  };
  const watch = async () =>
    (await cluster.alive[0]!.get<TriggerJson>('/api/v1/triggers/count')).watch!;
  const lines = (): string[] =>
    readFileSync(cluster.ledger, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1);
  const written: string[] = [];
  const write = (name: string): void => {
    writeFileSync(join(incoming, name), `text of ${name}`);
    written.push(`${name} text of ${name}`);
  };
  const oneRunEach = async (): Promise<void> => {
    await until('every file has run', () => written.every((line) => lines().includes(line)));
    const { runs } = await cluster.alive[0]!.get<{ runs: unknown[] }>(
      '/api/v1/runs?consistency=strong',
    );
    assert.deepEqual([runs.length, (await watch()).seen], [written.length, written.length]);
  };

  await step(
    'the node that added the trigger watches the directory and reports if it is missing',
    async () => {
      await add({});
      await until('a problem', async () => (await watch()).problems.length > 0);
      assert.match(
        await skein('trigger', 'view', 'count'),
        /n0: cannot read .*: it does not exist/,
      );
      mkdirSync(incoming);
      write('a $(b).txt');
      await oneRunEach();
      await until('no problem', async () => (await watch()).problems.length === 0);
    },
  );

  await step(
    'files start runs only once a node watches the directory and the trigger is resumed',
    async () => {
      await add({ labels: 'share' });
      assert.match((await watch()).problems.join(), /^no node watches/);
      await skein('trigger', 'pause', 'count');
      for (let at = 0; at < 10; at++) write(`paused-${at}.txt`);
      for (const name of ['n1', 'n2']) await cluster.launch(name, { args: ['--label', 'share'] });
      await cluster.ready();
      await until('both nodes watch', async () => (await watch()).watchers.join() === 'n1,n2');
      await never('a file ran during the pause', () => lines().length > 1, QUIET_MS);
      await skein('trigger', 'resume', 'count');
      await oneRunEach();
    },
  );

  await step('each file starts exactly one run despite a leader crash', async () => {
    const [leader, before] = [await cluster.leader(), written.length];
    for (let at = 0; at < 15; at++) write(`killed-${at}.txt`);
    await until('a file has fired', async () => (await watch()).seen > before);
    await cluster.kill(leader);
    await cluster.leader();
    await cluster.launch(leader.name, { args: ['--label', 'share'] });
    await cluster.ready();
    write('last.txt');
    await oneRunEach();
  });
});
