/** Runs `skein trigger` against one real node. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import type { TriggerJson } from '../../../../src/features/triggers/http/trigger-views.ts';
import type { AuditJson } from '../../../../src/http/routes/access.ts';
import type { AcceptedJson, RunJson } from '../../../../src/http/views/runs.ts';
import { startNode } from '../../../docs/support/cluster-of-one.ts';
import { checkout, commit, git, skip } from '../../../pipeline/git/checkout.ts';
import { TestBed } from '../../../cli/harness.ts';

const REPORT = `
on:
  schedule: [{ cron: "0 3 29 2 *", timezone: Asia/Tokyo }]
source: note.txt
params:
  word: { default: plain }
  data: { type: file }
modules:
  show:
    inputs: { DATA: "\${{ params.data }}" }
    run: echo "\${{ params.word }} $(cat note.txt "$DATA") [\${{ trigger.name }} \${{ trigger.kind }}]"
  cached:
    cache: true
    run: echo "time=\${{ trigger.time }}."
  steps:
    if: trigger.kind == 'manual'
    steps:
      - { if: trigger.name == 'report', run: "echo step of \${{ trigger['name'] }}" }
`;

test('`skein trigger` manages triggers on a running node [full]', async (t) => {
  const bed = new TestBed(t);
  const { httpPort, authorization } = await startNode(t, bed.env);
  const write = (name: string, text: string): void => writeFileSync(join(bed.home, name), text);
  const skein = async (command: string, expected = 0): Promise<string> => {
    const { code, stdout, stderr } = await bed.run(command.split(' '), { now: Date.now });
    assert.equal(code, expected, `${command}: ${stdout}${stderr}`);
    return stdout + stderr;
  };
  const json = async <T>(command: string): Promise<T> =>
    JSON.parse((await bed.run([...command.split(' '), '-o', 'json'])).stdout) as T;
  const lastRun = async (): Promise<string> =>
    (await skein('runs list --limit 1 -o name')).split('\n')[0]!;
  write('report.yaml', REPORT);
  write('note.txt', 'old-');
  write('a.txt', 'A');
  write('b.txt', 'B');

  await t.test(
    "`skein run` ignores a pipeline's triggers and leaves the `trigger.*` values empty",
    async () => {
      const output = await skein('run report.yaml -p data=a.txt --logs');
      assert.match(output, /plain old-A \[ \]/);
      assert.match(output, /time=\./);
      assert.match(output, /`on.schedule` starts no runs until .*: skein trigger add report.yaml/);
      assert.doesNotMatch(output, /step of/);
      assert.match(await skein('schedule list'), /^No triggers/);
    },
  );

  await t.test('a trigger keeps its files and parameters until it is added again', async () => {
    assert.match(await skein('trigger add report.yaml', 2), /`data` is missing/);
    const add = 'trigger add report.yaml -p data=a.txt -p word=kept';
    assert.match(
      await skein(add),
      /^Added the trigger report\. Its next run is at \d{4}-0[23]-.* \(.+\)\./,
    );
    assert.match(
      await skein(add),
      /^The trigger report is unchanged.*\nIt runs a copy of report.yaml, .*note.txt/,
    );
    assert.doesNotMatch(await skein('run report.yaml -p data=a.txt'), /trigger add/);
    write('note.txt', 'old-');
    assert.doesNotMatch(await skein('trigger list'), /warning/);
    write('note.txt', 'new-');
    const output = await skein('trigger run report --logs');
    for (const text of [output, await skein('trigger list'), await skein('trigger view report')])
      assert.match(text, /warning: note.txt changed .*: skein trigger add report.yaml -p /);
    assert.match(output, /kept old-A \[report manual\]/);
    assert.match(output, /step of report/);
    const { trigger } = await json<RunJson>(`runs view ${await lastRun()}`);
    assert.ok(output.includes(`time=${trigger!.time!.slice(0, 19)}Z.`), output);
    assert.match(await skein(`runs view ${await lastRun()}`), /^trigger: report \(manual, /m);
    assert.match(
      await skein('trigger add report.yaml'),
      /^Updated the trigger report.*parameter data keeps its earlier copy: a\.txt/s,
    );
    assert.doesNotMatch(await skein('trigger list'), /warning/);
    assert.match(await skein('trigger run report --logs -p data=b.txt'), /kept new-B \[report/);
    const { next, history, params } = await json<TriggerJson>('trigger view report');
    assert.equal(next.length, 5);
    for (const time of next) assert.match(time, /-02-28T18:00:00/);
    assert.deepEqual(
      history.map(({ outcome }) => outcome),
      ['fired', 'fired'],
    );
    assert.equal(params['word'], 'kept');
  });

  await t.test('`notify add --pipeline` warns of a name that no pipeline has', async () => {
    const add = 'notify add ops http://127.0.0.1:9/ --on failure --pipeline';
    assert.doesNotMatch(await skein(`${add} report`), /warning/);
    assert.match(
      await skein(`${add} reprot`),
      /warning: no run or trigger .*did you mean `report`/,
    );
    await skein('notify rm ops');
  });

  await t.test('a rerun keeps the values of `trigger.*`', async () => {
    const run = await lastRun();
    const { trigger } = await json<RunJson>(`runs view ${run}`);
    for (const again of [
      `runs rerun ${run}`,
      `runs rerun ${run} -p word=other`,
      `run report.yaml --resume ${run} --rerun show`,
    ]) {
      assert.match(await skein(`${again} --logs`), /\[report manual\]/, again);
      const time = await skein(`logs ${await lastRun()} cached`);
      assert.ok(time.includes(trigger!.time!.slice(0, 19)), `${again}: ${time}`);
    }
  });

  await t.test(
    'a triggered run keeps its trigger name through repeated resumes and reruns',
    async () => {
      const modules = 'modules: { a: { run: \'echo "[$SKEIN_TRIGGER ${{ trigger.name }}]"\' } }';
      write('again.yaml', `params: { n: { default: x } }\n${modules}`);
      await skein('trigger add again.yaml');
      await skein('trigger run again');
      const resume = 'run again.yaml --rerun a --resume';
      for (const again of [resume, resume, 'runs rerun -p n=y', 'runs rerun -p n=z'])
        assert.match(await skein(`${again} ${await lastRun()} --logs`), /\[again again\]/, again);
      await skein('trigger rm again');
    },
  );

  await t.test(
    'resuming a push-triggered run fetches its branch',
    { skip, timeout: 60_000 },
    async () => {
      const url = checkout(bed.home, 'remote', { side: 'on-main' });
      git(url, 'checkout', '-qb', 'topic');
      commit(url, { side: 'on-topic' });
      git(url, 'checkout', '-q', 'main');
      const on = { webhook: { provider: 'gitlab', secret: 'HOOK' } };
      const modules = { a: { run: 'cat side' } };
      write('push.yaml', JSON.stringify({ on, source: { git: url }, modules }));
      await bed.run(['secret', 'set', 'HOOK'], { stdin: 'hook-token' });
      await skein('trigger add push.yaml');
      const after = git(url, 'rev-parse', 'topic');
      const reply = await fetch(`http://127.0.0.1:${httpPort}/hooks/push`, {
        method: 'POST',
        headers: { 'x-gitlab-token': 'hook-token' },
        body: JSON.stringify({ object_kind: 'push', ref: 'refs/heads/topic', after }),
      });
      assert.equal(reply.status, 202, await reply.text());
      let run: RunJson;
      do run = await json<RunJson>(`runs view ${await lastRun()}`);
      while (run.name !== 'push' || run.finishedAt === null);
      assert.match(await skein(`run push.yaml --resume ${run.runId} --rerun a --logs`), /on-topic/);
      await skein('trigger rm push');
    },
  );

  await t.test(
    "`add` keeps omitted parameters, and another project's trigger",
    { skip },
    async () => {
      const text =
        'name: backup\nparams: { keep: { default: "7" } }\nmodules: { a: { run: echo } }';
      const kept = async (): Promise<unknown> =>
        (await json<TriggerJson>('trigger view backup')).params['keep'];
      for (const project of ['shop', 'wiki']) {
        mkdirSync(join(bed.home, project));
        write(`${project}/backup.yaml`, text);
      }
      const shop = join(bed.home, 'shop');
      for (const args of ['init', 'add .', 'commit -m first', 'clone . ../copy'])
        git(shop, ...args.split(' '));
      await skein('trigger add shop/backup.yaml -p keep=30');
      assert.match(await skein('trigger add wiki/backup.yaml', 2), /another project/);
      assert.doesNotMatch(await skein('trigger add copy/backup.yaml'), /came from/);
      assert.equal(await kept(), '30');
      write('reset.json', '{ "keep": null }');
      await skein('trigger add shop/backup.yaml --params-file reset.json');
      assert.equal(await kept(), '7');
      await skein('trigger add shop/backup.yaml -p keep=30');
      await skein('trigger add wiki/backup.yaml --name backup');
      assert.equal(await kept(), '7');
      await skein('trigger rm backup');
    },
  );

  await t.test('an update says what it has changed, and which run still blocks it', async () => {
    const text = (cron: string, command: string): string =>
      `name: job\non: { schedule: "${cron}" }\nparams: { keep: { default: "7" } }\nmodules: { a: { run: ${command} } }`;
    write('db.yaml', text('0 4 29 February *', 'sleep 60'));
    write('web.yaml', text('0 4 1-7 2 */7', 'echo'));
    assert.doesNotMatch(await skein('trigger add db.yaml -p keep=30'), /warning/);
    const run = (await skein('trigger run job -d -o name')).slice(0, 8).split('-')[0]!.trim();
    const output = await skein('trigger add web.yaml');
    assert.match(output, /came from \/.*db\.yaml, which \/.*web\.yaml has replaced/);
    assert.match(output, /schedule changed from 0 4 29 Feb \* \(UTC\) to /);
    assert.equal((await json<TriggerJson>('trigger view job')).params['keep'], '30');
    assert.ok(output.includes(`skein runs cancel ${run}`), output);
    for (const shown of [output, await skein('trigger view job')])
      assert.match(shown, /^warning: .*Write `0 4 1-7 2 \+\*\/7` for cron's days/m);
    assert.equal((await json<TriggerJson>('trigger view job')).warnings?.length, 1);
    await skein(`runs cancel ${run}`);
    await skein('trigger rm job');
  });

  await t.test('a backfill runs each time of a period once, and reports failures', async () => {
    const run = 'test "${{ trigger.time }}" != 2022-01-01T12:00:00Z';
    const on = { schedule: '0 12 1 1 *' };
    write('yearly.yaml', JSON.stringify({ on, modules: { a: { run } } }));
    await skein('trigger add yearly.yaml');
    const backfill = (flags: string, code = 0) => skein(`trigger backfill yearly ${flags}`, code);
    assert.match(
      await backfill('--from 2020-01-01 --to 2021-06-01'),
      /\(succeeded\): 2 succeeded\./,
    );
    const period = '--from 2021-01-01 --to 2023-06-01';
    assert.match(await backfill(`${period} --dry-run`), /already run\n.*would run 2 of 3 /s);
    for (const _ of ['sent', 'resent']) {
      const output = await backfill(`${period} --parallel 2 --request-key once`, 1);
      assert.match(output, /1 succeeded, 1 failed, 1 already ran\.\nFailed times: 2022-01-0/);
      const [, advised] = /again: skein trigger backfill yearly (.*)/.exec(output)!;
      assert.match(await backfill(`${advised} --dry-run`), /would run 1 of 3 /);
    }
    assert.match(
      await backfill(period),
      /Running 0 of 3 .* Skipping 3 that already ran.* 1 failed time again/,
    );
    assert.equal((await backfill('--status -o name')).trim().split('\n').length, 3);
    assert.match(await skein('trigger view yearly'), /^Backfill of .*3 already ran/m);
    assert.match(await skein('trigger view yearly'), /^2022-01-0.* backfill +\w+ +failed$/m);
    write('yearly.yaml', JSON.stringify({ on, modules: { a: { run: 'true' } } }));
    await skein('trigger add yearly.yaml');
    const repair = `${period} --only-failed`;
    assert.match(await backfill(`${repair} --dry-run`), /run: it has failed\n.*would run 1 of 3 /s);
    assert.match(await backfill(repair), /\(succeeded\): 1 succeeded, 2 did not fail\./);
    assert.match(await backfill(repair), /Running 0 of 3 /);
    assert.match(await backfill('--from 2021-02-30', 2), /there is no date/);
    assert.match(await backfill('--from 2021-02-01 --to 2021-03-01', 2), /no scheduled time/);
    assert.match(await backfill('--from 2999-01-01', 2), /in the future/);
    await skein('trigger rm yearly');
  });

  await t.test('`:run` with `expectedVersion` starts only that version', async () => {
    const add = async (param: string): Promise<string> => {
      const params = { [param]: { default: 'x' } };
      write('edit.yaml', JSON.stringify({ params, modules: { a: { run: 'true' } } }));
      await skein('trigger add edit.yaml');
      return (await json<TriggerJson>('trigger view edit')).version;
    };
    const run = async (key: string, body: object) => {
      const reply = await fetch(`http://127.0.0.1:${httpPort}/api/v1/triggers/edit:run`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'idempotency-key': key, authorization },
        body: JSON.stringify(body),
      });
      return (await reply.json()) as { runId?: string; code?: string };
    };
    const body = { expectedVersion: await add('old'), params: { old: 'y' } };
    const { runId } = await run('before', body);
    assert.ok(runId);
    await add('new');
    assert.equal((await run('before', body)).runId, runId);
    assert.equal((await run('after', body)).code, 'TRIGGER_CHANGED');
    assert.equal((await json<TriggerJson>('trigger view edit')).history.length, 1);
    await skein('trigger rm edit');
  });

  await t.test('a file trigger needs its file parameter only when it is run manually', async () => {
    const files = `on: { files: { path: ${JSON.stringify(join(bed.home, 'inbox'))}, param: data } }\nsource:`;
    write('inbox.yaml', REPORT.replace(/on:.*?source:/s, files));
    assert.match(await skein('trigger add inbox.yaml'), /It waits for: files in /);
    assert.match(await skein('trigger run inbox', 2), /`data` is missing/);
    assert.match(await skein('trigger run inbox -p data=b.txt --logs'), /plain new-B \[inbox/);
    await skein('trigger rm inbox');
  });

  await t.test('rejects a new trigger that refers to a missing secret', async () => {
    const module = 'modules: { a: { run: "true" } }';
    for (const text of [
      'modules: { a: { run: "true", env: { A: "${{ secrets.ABSENT }}" } } }',
      `on: { webhook: { provider: github, secret: ABSENT } }\n${module}`,
      `source: { git: "http://127.0.0.1/none.git", secret: ABSENT }\n${module}`,
    ]) {
      write('secret.yaml', text);
      assert.match(await skein('trigger add secret.yaml', 2), /secret.* ABSENT/);
    }
    assert.equal(await skein('trigger list -o name'), 'report\n');
  });

  await t.test('removing a secret lists the triggers that use it', async () => {
    const module = 'modules: { a: { run: "true" } }';
    const users = {
      env: 'modules: { a: { run: "true", env: { A: "${{ secrets.USED }}" } } }',
      git: `source: { git: "http://127.0.0.1/none.git", secret: USED }\n${module}`,
      hook: `on: { webhook: { provider: github, secret: USED } }\n${module}`,
      told: `notify: [{ url: "\${{ secrets.USED }}", format: json }]\n${module}`,
    };
    await bed.run(['secret', 'set', 'USED'], { stdin: 'used-token' });
    for (const [name, text] of Object.entries(users)) {
      write(`${name}.yaml`, text);
      await skein(`trigger add ${name}.yaml`);
    }
    assert.match(await skein('secret rm USED'), /triggers use USED, .*: env, git, hook, told$/m);
    for (const name of Object.keys(users)) await skein(`trigger rm ${name}`);
  });

  await t.test('trigger commands explain skipped runs and honour request keys', async () => {
    const slow = 'name: Slow job\non: { overlap: skip }\nmodules: { a: { run: sleep 600 } }';
    write('slow.yaml', slow);
    assert.match(await skein('trigger add slow.yaml', 2), /--name slow-job/);
    assert.match(await skein('trigger add slow.yaml --name slow'), /Only `skein trigger run slow`/);
    const once = 'trigger run slow -d --request-key once';
    const { runId } = await json<AcceptedJson>(once);
    assert.equal((await json<AcceptedJson>(once)).runId, runId);
    assert.match(await skein('trigger run slow', 2), /started no run: run \w+ had not finished/);
    await skein('trigger pause slow --reason repairs');
    const view = await skein('trigger view slow');
    assert.match(view, /^State: +paused by .*: repairs$/m);
    assert.match(
      view,
      /manual +- +skipped: run \w+ had not finished\n.*manual +\w+ +(running|queued)/,
    );
    assert.match(await skein('trigger list'), /^slow +manual +paused .*^slow started no run at /ms);
    assert.equal(await skein('trigger view slow --pipeline'), `${slow}\n`);
    await skein('trigger resume slow');
    for (const _ of ['first', 'repeated']) await skein('trigger rm slow --request-key gone');
    assert.match(await skein('trigger view slow', 2), /there is no trigger "slow"/);
    await skein(`runs cancel ${runId}`);
    const { entries } = await json<AuditJson>('audit --action triggers');
    assert.deepEqual(
      entries.filter(({ target }) => target === 'slow').map(({ action }) => action),
      ['triggers.remove', 'triggers.resume', 'triggers.pause', 'triggers.add'],
    );
  });
});

const ROWS = `
on:
  schedule: [{ cron: "0 3 29 2 *" }]
params:
  sheet: { type: table }
modules:
  show:
    foreach: \${{ params.sheet }}
    run: echo "\${{ item.sample }}"
`;

test('`skein runs view` quotes what a triggered run skipped in its table [full]', async (t) => {
  const bed = new TestBed(t);
  await startNode(t, bed.env);
  const skein = async (command: string): Promise<string> => {
    const { code, stdout, stderr } = await bed.run(command.split(' '), { now: Date.now });
    assert.equal(code, 0, `${command}: ${stdout}${stderr}`);
    return stdout.trim();
  };
  writeFileSync(join(bed.home, 'rows.yaml'), ROWS);
  writeFileSync(join(bed.home, 'plain.csv'), 'sample,n\ns1,1\n');
  writeFileSync(join(bed.home, 'titled.csv'), 'Run 42\nsample,n\ns1,1\n');
  await skein('trigger add rows.yaml -p sheet=plain.csv');
  await skein('trigger run rows -p sheet=titled.csv');
  const run = await skein('runs list --limit 1 -o name');
  assert.match(await skein(`runs view ${run}`), /^warning: .*`titled.csv`.*`Run 42`/m);
});
