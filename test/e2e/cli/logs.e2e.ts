/**
 * Tests that logs can be followed through any node, and survive the loss of the node that wrote
 * them.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BlobListJson } from '../../../src/http/views/blobs.ts';
import type { RunProgressJson } from '../../../src/http/views/events.ts';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { Cli, runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const LINES = 20_000;

scenario('module logs can be read from any node', { size: 4, slots: 1 }, async (cluster, step) => {
  const gate = join(cluster.root, 'gate');
  const file = join(cluster.root, 'talk.yaml');
  const talk = `echo "on $SKEIN_NODE"; echo "0.5 half way" >> "$SKEIN_PROGRESS"; i=0; while [ ! -e ${gate} ]; do i=$((i + 1)); echo "tick $i"; sleep 0.05; done; seq ${LINES}; echo the end`;
  writeFileSync(
    file,
    JSON.stringify({ name: 'talk', modules: { quiet: { run: 'true' }, talk: { run: talk } } }),
  );
  let runId = '';
  let before: RunJson;

  await step('keeps the complete log of a cancelled module', async () => {
    const contact = cluster.alive[0]!;
    writeFileSync(
      join(cluster.root, 'long.yaml'),
      JSON.stringify({
        name: 'long',
        modules: {
          long: {
            run: `trap 'echo stopped; exit 1' TERM; seq ${LINES}; while :; do sleep 0.05; done`,
          },
        },
      }),
    );
    const submitted = await runCli(cluster, [
      'run',
      join(cluster.root, 'long.yaml'),
      '-d',
      '--data-dir',
      contact.dataDir,
    ]);
    const id = submitted.stdout.trim();
    const follow = new Cli(cluster, ['logs', '-f', id, 'long', '--data-dir', contact.dataDir]);
    await until('all lines', () => follow.stdout.endsWith(`\n${LINES}\n`));
    assert.equal((await runCli(cluster, ['cancel', id, '--data-dir', contact.dataDir])).code, 0);
    assert.equal((await follow.exited).code, 1);
    // The shell may say in between what became of its `sleep`.
    assert.deepEqual(
      [follow.stdout.endsWith('\nstopped\n'), follow.stderr],
      [true, ''],
      follow.stdout.slice(-200),
    );
    const whole = await runCli(cluster, ['logs', id, '--data-dir', contact.dataDir]);
    assert.deepEqual(
      [whole.code, whole.stdout.replaceAll('long | ', '')],
      [0, follow.stdout],
      whole.stderr,
    );
  });

  await step(
    'following a log from another node continues after the module is requeued',
    async () => {
      const submitted = await runCli(cluster, [
        'run',
        file,
        '-d',
        '--data-dir',
        cluster.alive[0]!.dataDir,
      ]);
      assert.equal(submitted.code, 0, submitted.stderr);
      runId = submitted.stdout.trim();
      const talkOf = (run: RunJson): RunJson['moduleList'][number] =>
        run.moduleList.find(({ name }) => name === 'talk')!;
      before = await cluster.run(runId, 'talks', (run) => talkOf(run).phase === 'running');
      const first = cluster.alive.find(({ name }) => name === talkOf(before).node)!;
      const watcher = cluster.others(first)[0]!;
      const follow = new Cli(cluster, ['logs', '-f', runId, 'talk', '--data-dir', watcher.dataDir]);
      await until('lines', () => /tick 5\n/.test(follow.stdout));
      await until('its progress, as any node tells it', async () =>
        (await watcher.get<RunProgressJson>(`/api/v1/runs/${runId}/progress`)).modules.some(
          ({ module, fraction, message }) =>
            module === 'talk' && fraction === 0.5 && message === 'half way',
        ),
      );
      await until('the list shows it', async () =>
        /PROGRESS[^]*talk .*50% half way/.test(
          (await runCli(cluster, ['module', 'list', runId, '--data-dir', watcher.dataDir])).stdout,
        ),
      );
      await cluster.kill(first);
      await until(
        'it goes on elsewhere',
        () =>
          follow.stdout.split('on ').length === 3 &&
          /tick 5\n/.test(follow.stdout.split('on ')[2] ?? ''),
      );
      assert.match(
        follow.stderr,
        new RegExp(
          `--- the log of an interrupted execution was lost with node ${first.name}\n--- attempt 1 on `,
        ),
      );
      writeFileSync(gate, '');
      const { code } = await follow.exited;
      assert.equal(code, 0, follow.stderr);
      const second = /on (\S+)\n/.exec(follow.stdout.split(`on ${first.name}\n`)[1] ?? '')?.[1];
      const whole = follow.stdout.slice(follow.stdout.lastIndexOf(`on ${second}`));
      const ticks = [...whole.matchAll(/tick (\d+)\n/g)].map(([, tick]) => Number(tick));
      assert.deepEqual(
        ticks,
        ticks.map((_, i) => i + 1),
        'each line once, in order',
      );
      assert.ok(
        whole.endsWith(
          `${Array.from({ length: LINES }, (_, i) => `${i + 1}\n`).join('')}the end\n`,
        ),
      );
    },
  );

  await step('another node serves the full log of a finished run after its node dies', async () => {
    const run = await cluster.final(runId);
    const { log, node, tail } = run.moduleList.find(({ name }) => name === 'talk')!;
    assert.ok(log !== null && log.size > LINES && tail.endsWith('the end\n'));
    const maker = cluster.alive.find(({ name }) => name === node)!;
    await until('a second copy', async () => {
      for (const other of cluster.others(maker))
        if (
          (await other.get<BlobListJson>('/api/v1/blobs')).blobs.some(({ cid }) => cid === log.cid)
        )
          return true;
      return false;
    });
    // If the node that was killed earlier is still a voter, a second loss could cost the quorum.
    await cluster.ready();
    await cluster.kill(maker);
    for (const contact of cluster.alive) {
      const { code, stdout, stderr } = await runCli(cluster, [
        'logs',
        runId,
        'talk',
        '--data-dir',
        contact.dataDir,
      ]);
      assert.equal(code, 0, stderr);
      assert.ok(
        stdout.startsWith(`on ${node}\ntick 1\n`) && stdout.endsWith(`${LINES}\nthe end\n`),
        stdout.slice(0, 200),
      );
      assert.equal(Buffer.byteLength(stdout), log.size);
    }
    const tailed = await runCli(cluster, [
      'logs',
      runId,
      '--tail',
      '2',
      '--data-dir',
      cluster.alive[0]!.dataDir,
    ]);
    assert.equal(tailed.stdout, `talk  | ${LINES}\ntalk  | the end\n`);
  });
});

scenario('`skein logs` fetches what it prints', { size: 1 }, async (cluster, step) => {
  const node = cluster.alive[0]!;
  const skein = (...words: string[]) => runCli(cluster, [...words, '--data-dir', node.dataDir]);
  const marker = join(cluster.root, 'tried');
  const modules = {
    plain: { run: 'echo plain', cache: true },
    stepped: {
      steps: [
        { name: 'first', run: 'printf one' },
        { name: 'second', run: 'echo two' },
      ],
    },
    failing: { run: 'echo failing; exit 3', 'continue-on-error': true },
    retried: { run: `echo try; test -e ${marker} || { touch ${marker}; exit 1; }`, retry: 2 },
    long: { run: "seq -f '%0100g' 30000" },
  };
  const file = join(cluster.root, 'mixed.yaml');
  writeFileSync(file, JSON.stringify({ name: 'mixed', modules }));

  for (const [when, short] of [
    ['in a first run', ['plain', 'stepped', 'failing']],
    ['when a result is cached', ['plain', 'stepped', 'failing', 'retried']],
  ] as const)
    await step(`the view of a short log gives the events of its stream ${when}`, async () => {
      const ran = await skein('run', file);
      assert.equal(ran.code, 0, ran.stderr);
      const { moduleList } = await node.get<RunJson>('/api/v1/runs/latest');
      const whole = moduleList.filter(({ tailIndex }) => tailIndex !== undefined);
      assert.deepEqual(
        whole.map(({ name }) => name),
        short,
      );
      const options = ['-o', 'jsonl', '--timestamps', '--tail', '2'];
      const eventsOf = async (...module: string[]): Promise<{ module: string }[]> =>
        (await skein('logs', 'latest', ...module, ...options)).stdout
          .trim()
          .split('\n')
          .map((text) => JSON.parse(text));
      const all = await eventsOf();
      for (const name of short)
        assert.deepEqual(
          all.filter(({ module }) => module === name),
          await eventsOf(name),
        );
    });

  await step(
    'a tail of 2 MB loses no line, while the API still stops at 1 MiB by default',
    async () => {
      const lines = (await skein('logs', 'latest', 'long', '--tail', '20000')).stdout.split('\n');
      assert.deepEqual(
        [lines.length, Number(lines[0]), Number(lines.at(-2))],
        [20_001, 10_001, 30_000],
      );
      const limited = await node.fetch('/api/v1/runs/latest/modules/long/log?tail=20000');
      assert.equal((await limited.text()).length, 1024 * 1024);
    },
  );
});
