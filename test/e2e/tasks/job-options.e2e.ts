/** Deploys and operates jobs on real nodes, with the built client and command line. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'skein/tasks';
import { BATCH_JOBS_MAX } from '../../../src/api/job-batches.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { RunListJson } from '../../../src/http/views/run-lists.ts';
import type { RunPipelineJson } from '../../../src/http/views/specs.ts';
import { repository } from '../../docs/support/pages.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { doubledRoot, echo, failing } from './client-tasks.ts';

const JOBS = `
import { defineTasks } from 'skein/tasks';
const task = defineTasks(import.meta.filename, { on: { schedule: [{ cron: '0 3 29 2 *' }] } });
export const clock = task('now', { fn: () => Date.now() });
export const version = task('version', { fn: () => 'first' });
export const nightly = task('nightly', { fn: () => {} });
export default nightly;
`;

const BUSY_JOBS = 8 * BATCH_JOBS_MAX;

const busyTaskOf = (ledger: string): string => `
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineTasks } from 'skein/tasks';
export const busy = defineTasks(import.meta.filename)('busy', {
  fn: async () => {
    appendFileSync(${JSON.stringify(ledger)}, '<');
    await sleep(5);
    appendFileSync(${JSON.stringify(ledger)}, '>');
  },
});
`;

scenario('the options of jobs', { size: 3 }, async (cluster, step) => {
  const cwd = cluster.newDirectory();
  const leader = await cluster.leader();
  const node = cluster.others(leader)[0]!;
  Object.assign(process.env, cluster.env, { XDG_CACHE_HOME: join(cwd, 'cache') });
  const skein = connect({ dataDir: node.dataDir });
  const cli = (command: string, expected = 0): string => {
    const args = [
      join(repository, 'dist/node.js'),
      ...command.split(' '),
      '--data-dir',
      node.dataDir,
    ];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
    assert.equal(status, expected, stdout + stderr);
    return stdout + stderr;
  };
  const deploy = (text: string, expected = 0): string => {
    writeFileSync(join(cwd, 'jobs.ts'), text);
    return cli('trigger add jobs.ts --all', expected);
  };
  const version = async (): Promise<unknown> => (await skein.trigger('version')).result();

  await step('--all adds each task once, and schedules only the default export', async () => {
    assert.match(deploy(JOBS), /^.* now\.\n.* nightly\. Its next run .*\n.* version\.\n$/);
    assert.match(cli('trigger add jobs.ts#clock'), /now is unchanged[^]*add 'jobs.ts#clock'/);
    assert.match(cli('trigger add jobs.ts'), /nightly is unchanged/);
    assert.match(cli('trigger add jobs.ts --all --name one', 2), /cannot be combined/);
    assert.equal(await version(), 'first');
  });

  await step('a mistake in one task deploys nothing, and new tasks go first', async () => {
    const next = `${JOBS.replace('first', 'second')} export const zip = task('zip', { timeout: '1m', fn() {} });`;
    deploy(next.replace('1m', 'soon'), 2);
    assert.equal(await version(), 'first');
    assert.match(deploy(next), /^Added the trigger zip/);
    assert.equal(await version(), 'second');
  });

  await step('accepted jobs get the new code, unless it is added with --no-waiting', async () => {
    cli('queue pause');
    const jobs = await Promise.all([1, 2].map(() => skein.trigger('version', 0, { unique: 'a' })));
    assert.equal(jobs[0]!.id, jobs[1]!.id);
    writeFileSync(join(cwd, 'jobs.ts'), JOBS.replace('first', 'third'));
    assert.match(
      cli('trigger add jobs.ts --all --no-waiting'),
      /^version: 1 unfinished job keeps older code\.$/m,
    );
    assert.match(
      cli('trigger add jobs.ts --all'),
      /^version: 1 unfinished job gets the new code\.$/m,
    );
    cli('queue resume');
    assert.equal(await jobs[0]!.result(), 'third');
    writeFileSync(join(cwd, 'plain.yaml'), 'modules: { a: { run: "true" } }');
    assert.match(cli('trigger add plain.yaml --waiting', 2), /applies only to tasks/);
  });

  await step('queue cancel says how many jobs it has cancelled', async () => {
    cli('queue pause');
    await skein.trigger('version');
    assert.equal(cli('queue cancel version'), 'cancelled 1 waiting job of the task version\n');
    cli('queue resume');
  });

  await step('explains a file that needs a secret to load, and an unused schedule', async () => {
    assert.match(deploy(`${JOBS} new URL(process.env.DATABASE_URL);`, 2), /without secrets/);
    const configured = `${JOBS} Promise.reject(new Error('DATABASE_URL is required'));`;
    assert.match(deploy(configured, 2), /while loading: DATABASE_URL is required.*without secrets/);
    writeFileSync(
      join(cwd, 'plain.ts'),
      JOBS.replace('export default nightly;', '').replaceAll("task('", "task('plain-"),
    );
    assert.match(cli('trigger add plain.ts --all', 2), /`on` of defineTasks .* starts nothing/);
  });

  await step('a pipeline needs no value until trigger passes its parameters', async () => {
    const params = 'params: { to: { type: string, required: true } }';
    const module = '{ run: \'test "$TO" = ada\', env: { TO: "${{ params.to }}" } }';
    writeFileSync(join(cwd, 'greet.yaml'), `name: greet\n${params}\nmodules: { a: ${module} }`);
    cli('trigger add greet.yaml');
    await (await skein.trigger('greet', { to: 'ada' })).result();
    await assert.rejects(skein.trigger('greet'), { code: 'PARAM_INVALID', message: /`to`/ });
  });

  await step('a large input reaches a job, its own job, new code and a repair', async () => {
    const input = '語'.repeat(340_000);
    const source = (fn: string): string => `
      import { connect, defineTasks } from 'skein/tasks';
      const task = defineTasks(import.meta.filename);
      export const size = task('size', { cache: 'strict', fn: (text) => text.length });
      export const pass = task('pass', { fn: ${fn} });`;
    const add = (fn: string): string => {
      writeFileSync(join(cwd, 'large.ts'), source(fn));
      return cli('trigger add large.ts --all');
    };
    add('() => 0');
    cli('queue pause pass');
    const job = await skein.trigger('pass', input, { key: 'zoë@example.com' });
    assert.match(add("() => { throw new Error('bug'); }"), /pass: 1 unfinished job gets the new/);
    cli('queue resume pass');
    await assert.rejects(job.result(), /bug/);
    add("async (text) => (await connect().trigger('size', text)).id");
    const repair = cli(`runs rerun ${job.id} --failed --detach -o name`).split('\n')[0]!;
    const child = await skein.attach(repair).result();
    assert.equal(await skein.attach(child as string).result(), input.length);
    assert.equal(await (await skein.trigger('size', `${input}!`)).result(), input.length + 1);
    await assert.rejects(skein.trigger('size', input + input), { code: 'REQUEST_TOO_LARGE' });
  });

  await step(
    'a large input is kept by a rerun, an edit, a resume, debounce and unique',
    async () => {
      const large = (letter: string): string => letter.repeat(100_000);
      const write = (fn: string): void =>
        writeFileSync(
          join(cwd, 'kept.ts'),
          `import { defineTasks } from 'skein/tasks';
        export default defineTasks(import.meta.filename)('kept', { retry: 1, fn: ${fn} });`,
        );
      write('(text) => { throw new Error(text[0] + text.length); }');
      cli('trigger add kept.ts');
      const job = await skein.trigger('kept', large('a'));
      await assert.rejects(job.result(), /a100000/);
      assert.match(cli(`runs rerun ${job.id}`, 1), /a100000[^]*After an edit/);
      assert.match(cli(`runs rerun ${job.id} -p input="xy"`, 1), /Error: x2/);

      const { text, params } = await node.get<RunPipelineJson>(`/api/v1/runs/${job.id}/pipeline`);
      const edit = (pipeline: string) =>
        node.ask('POST', '/api/v1/runs', { pipeline, params, from: job.id });
      assert.equal((await edit(text!)).status, 202);
      await assert.rejects(skein.attach('latest').result(), /a100000/);
      const reading = { ...JSON.parse(text!), env: { INPUT: '${{ params.input }}' } };
      assert.match(JSON.stringify(await edit(JSON.stringify(reading))), /reads its input/);

      write('(text) => text[0] + text.length');
      assert.match(cli(`run kept.ts --resume ${job.id}`), /result: "a100000"/);
      assert.match(cli(`run kept.ts --resume ${job.id} -p input="xyz"`), /result: "x3"/);

      cli('trigger add kept.ts');
      const replaced = await skein.trigger('kept', large('b'), { delay: '1h', debounce: 'd' });
      const newer = await skein.trigger('kept', large('c'), { delay: '1ms', debounce: 'd' });
      await assert.rejects(replaced.result(), { code: 'RUN_CANCELLED' });
      assert.equal(await newer.result(), 'c100000');
      cli(`runs rerun ${replaced.id}`);
      assert.equal(await skein.attach('latest').result(), 'b100000');

      cli('queue pause kept');
      await skein.trigger('kept', large('d'), { unique: 'u' });
      const joined = await skein.trigger('kept', large('e'), { unique: 'u' });
      cli('queue resume kept');
      assert.equal(await joined.result(), 'd100000');
    },
  );

  await step('a postponed job keeps its attempt and its process', async () => {
    writeFileSync(
      join(cwd, 'later.ts'),
      `import { defineTasks, RetryLater } from 'skein/tasks';
      let calls = 0;
      export default defineTasks(import.meta.filename)('later', {
        retry: 1,
        requires: { node: '${node.name}' },
        fn(_, { attempt }) {
          if (++calls < 3) throw new RetryLater('100ms');
          return attempt;
        },
      });`,
    );
    cli('trigger add later.ts');
    const limit = { key: 'crm', max: 1, per: '200ms' };
    assert.equal(await (await skein.trigger('later', 0, { limit })).result(), 1);
  });

  await step('submit and run take the options, and map refuses them', async () => {
    const replaced = await skein.submit(doubledRoot, 1, { delay: '1h', debounce: 'a' });
    assert.equal(await skein.run(doubledRoot, 9, { delay: '1ms', debounce: 'a', mutex: 'a' }), 6);
    await assert.rejects(replaced.result(), { code: 'RUN_CANCELLED', message: /debounce/ });
    await assert.rejects(skein.map(echo, [1], { delay: '1s' } as object), /no option delay/);
    await assert.rejects(skein.run(echo, 1, { priority: 9 } as object), /set it on the task/);
  });

  await step('a rerun starts at once, and keeps its mutex with another input', async () => {
    const job = await skein.trigger('version', 1, { delay: '1h', mutex: 'user' });
    await job.cancel();
    cli(`runs rerun ${job.id}`);
    cli(`runs rerun ${job.id} -p input=2`);
    const { modules } = await node.get<RunSpec>('/api/v1/runs/latest/spec');
    assert.deepEqual(modules[0]!.policy?.limits, [{ key: 'user', max: 1 }]);
  });

  await step('a failed job names its task, and keeps its mutex after an edit', async () => {
    deploy(JOBS.replace("'first'", "JSON.parse('')"));
    const job = await skein.trigger('version', 1, { delay: '1ms', mutex: 'user' });
    await assert.rejects(job.result());
    for (const text of [cli(`runs view ${job.id}`), cli(`runs rerun ${job.id}`, 1)])
      assert.match(text, /trigger add FILE --all[^]*skein runs rerun \w+ --failed/);
    const assertMutex = async (): Promise<void> => {
      const { modules } = await node.get<RunSpec>('/api/v1/runs/latest/spec');
      assert.deepEqual(modules[0]!.policy?.limits, [{ key: 'user', max: 1 }]);
    };

    const { text } = await node.get<{ text: string }>(`/api/v1/runs/${job.id}/pipeline`);
    const edited = await node.ask('POST', '/api/v1/runs', { pipeline: text, from: job.id });
    assert.equal(edited.status, 202);
    await assertMutex();

    writeFileSync(join(cwd, 'jobs.ts'), JOBS);
    assert.match(cli(`run jobs.ts#version --resume ${job.id}`), /result: "first"/);
    await assertMutex();
  });

  await step(
    'a failed map is not resumed, and a large input is resumed with that input',
    async () => {
      const tasks = join(import.meta.dirname, 'client-tasks.ts');
      await assert.rejects(skein.map(failing, ['a', 'b']));
      assert.doesNotMatch(cli('runs view latest'), /--resume/);
      assert.match(cli(`run ${tasks}#failing --resume latest`, 2), /is a `map`/);

      await assert.rejects(skein.run(failing, undefined));
      assert.match(cli('runs view latest'), /--resume/);

      await assert.rejects(skein.run(failing, 'x'.repeat(100_000)));
      assert.match(cli('runs view latest'), /--resume/);
      const { params } = await node.get<RunSpec>('/api/v1/runs/latest/spec');
      assert.match(cli(`run ${tasks}#failing --resume latest`, 1), /MODULE_THREW/);
      assert.deepEqual((await node.get<RunSpec>('/api/v1/runs/latest/spec')).params, params);
    },
  );

  await step('the command line says when a delayed job is due', async () => {
    const job = await skein.trigger('now', undefined, { delay: '2h' });
    for (const command of [`runs view ${job.id}`, 'runs list', 'queue'])
      assert.match(cli(command), /delayed until \d{4}-/, command);
    await job.cancel();
  });

  await step('a token with a scope needs each option', async () => {
    const created = cli('token create app --start now --param delay');
    assert.doesNotMatch(created, /warning/);
    const app = connect({
      api: (await node.status()).httpUrl,
      token: /skein_\S+/.exec(created)![0],
    });
    await app.trigger('now', undefined, { delay: '1ms' });
    for (const option of [{ mutex: 'a' }, { debounce: 'a' }, { limit: { key: 'a', max: 1 } }])
      await assert.rejects(app.trigger('now', undefined, { delay: '1ms', ...option }), {
        code: 'UNAUTHORISED',
        message: new RegExp(`--param ${Object.keys(option)[0]}`),
      });
  });

  await step('a delay survives a failover and a restart of all nodes', async () => {
    const names = cluster.alive.map(({ name }) => name);
    const delay = new Date(Date.now() + 10_000);
    const job = await skein.trigger('now', undefined, { delay });
    await cluster.ready();
    await cluster.kill(leader);
    await cluster.leader();
    await cluster.kill(...cluster.alive);
    await Promise.all(names.map((name) => cluster.launch(name)));
    await cluster.ready();
    assert.ok(Number(await job.result()) >= delay.getTime());
  });
});

scenario(
  'queue cancel takes back the quick calls that have not begun, and stops none',
  { size: 1 },
  async (cluster) => {
    const node = await cluster.leader();
    const directory = cluster.newDirectory();
    const [file, ledger] = [join(directory, 'busy.ts'), join(directory, 'ledger')];
    writeFileSync(ledger, '');
    writeFileSync(file, busyTaskOf(ledger));
    const added = await runCli(cluster, [
      'trigger',
      'add',
      file,
      '--all',
      '--data-dir',
      node.dataDir,
    ]);
    assert.equal(added.code, 0, added.stderr);
    const ask = (verb: string) =>
      node.ask('POST', `/api/v1/queue/tasks/busy:${verb}`, undefined, {}, PATIENCE_MS);
    await ask('pause');
    for (let first = 0; first < BUSY_JOBS; first += BATCH_JOBS_MAX) {
      const jobs = Array.from({ length: BATCH_JOBS_MAX }, (_, at) => ({
        requestKey: `key-${first + at}`,
      }));
      const sent = await node.ask('POST', '/api/v1/triggers/busy:batch', { jobs }, {}, PATIENCE_MS);
      assert.equal(sent.status, 202, JSON.stringify(sent.body));
    }
    await ask('resume');
    const count = (mark: string): number => readFileSync(ledger, 'utf8').split(mark).length - 1;
    await until('some jobs have run', () => count('>') > 50);
    const { cancelled } = (await ask('cancel')).body as { cancelled: number };
    const { states = {} } = await node.get<RunListJson>('/api/v1/runs?name=busy&limit=1');
    assert.equal(states.ready, undefined);
    assert.ok(cancelled > 0);
    await until('the begun jobs have ended', () => count('>') === BUSY_JOBS - cancelled);
    assert.equal(count('<'), BUSY_JOBS - cancelled);
  },
);

scenario('a deployment reads its checkout once for all tasks', { size: 1 }, async (cluster) => {
  const node = await cluster.leader();
  const gitCallsFor = async (count: number): Promise<number> => {
    const directory = cluster.newDirectory();
    const [file, trace] = [join(directory, 'jobs.ts'), join(cluster.newDirectory(), 'trace')];
    assert.equal(spawnSync('git', ['init', '-q', directory]).status, 0);
    const tasks = Array.from(
      { length: count },
      (_, at) => `export const t${at} = task('t-${count}-${at}', { fn: () => ${at} });`,
    );
    const head = `import { defineTasks } from 'skein/tasks';\nconst task = defineTasks(import.meta.filename);`;
    writeFileSync(file, [head, ...tasks].join('\n'));
    const args = ['trigger', 'add', file, '--all', '--data-dir', node.dataDir];
    const added = await runCli(cluster, args, { GIT_TRACE: trace });
    assert.equal(added.code, 0, added.stderr);
    assert.equal(added.stdout.match(/^Added/gm)?.length, count, added.stdout);
    return readFileSync(trace, 'utf8').split('built-in: git').length - 1;
  };
  assert.equal(await gitCallsFor(10), await gitCallsFor(1));
});
