/** A module with `fixed-path` sees nothing of its private directory's own path. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import test from 'node:test';
import type { FilesRef, Outcome } from '../../../src/core/cell/spec/types.ts';
import { canSandbox } from '../../../src/executor/capabilities/bubblewrap.ts';
import { encodeServices } from '../../../src/upgrade/services/stored-services.ts';
import { fixed, lacksFixedPath, plainNode, testOnEachNode } from '../fixed-path-nodes.ts';
import { bench, command, steps, temporaryFolder } from '../harness.ts';
import { cacheOf, withOutput } from '../workdir/isolation/lab.ts';

function linesOf({ ok, tail, error }: Outcome): string[] {
  assert.ok(ok, `${error?.message}\n${tail}`);
  return tail.trim().split('\n');
}

testOnEachNode('modules side by side have the same path, and their own files', async (node, t) => {
  const meeting = temporaryFolder(t);
  spawnSync('chmod', ['777', meeting]);
  const script = `echo $OWN > mine; : > ${meeting}/$OWN
    until [ -e ${meeting}/a ] && [ -e ${meeting}/b ]; do sleep 0.01; done
    pwd -P; cat /skein/work/mine`;
  const run = (OWN: string): Promise<Outcome> => node.run(command(script, fixed({ env: { OWN } })));
  assert.deepEqual((await Promise.all([run('a'), run('b')])).map(linesOf), [
    ['/skein/work', 'a'],
    ['/skein/work', 'b'],
  ]);
  assert.ok(!existsSync('/skein/work'));
});

testOnEachNode(
  'a module has a temporary directory of its own, unless it names one',
  async (node) => {
    const script = 'echo $TMPDIR; mkdir $TMPDIR/lock';
    for (const execution of [command(script, fixed()), steps([script], fixed())])
      assert.equal(linesOf(await node.run(execution)).at(-1), '/skein/temp');
    const named = command('echo $TMPDIR', fixed({ env: { TMPDIR: '/var/tmp' } }));
    assert.deepEqual(linesOf(await node.run(named)), ['/var/tmp']);
  },
);

testOnEachNode('no variable, expression or wrapper names the private directory', async (node) => {
  const { files } = await node.source({ a: 'input' });
  const options = fixed({
    inputs: [{ variable: 'DATA', single: true, files }],
    env: { WORK: '${{ paths.work }}', IS_FIXED: "${{ paths.temp == '/skein/temp' }}" },
    spec: { temporaryHome: true },
  });
  const script = `echo $WORK $IS_FIXED $DATA $(cat $DATA) $HOME $SKEIN_WORK_DIR; echo x=1 > $SKEIN_OUTPUT
    { env; cat ../.yarnrc ../installs/bin/* 2>&- || :; } | grep -F ${node.workDir}/ || :`;
  for (const execution of [command(script, options), steps([script], options)]) {
    const outcome = await node.run(execution);
    assert.deepEqual(linesOf(outcome).slice(-1), [
      '/skein/work true /skein/in/DATA/a input /skein/home /skein/work',
    ]);
    assert.deepEqual(outcome.values, { x: '1' });
  }
});

testOnEachNode('steps and services share the path', async (node) => {
  const stored = encodeServices([
    {
      name: 'db',
      run: 'pwd -P > served; sleep 600',
      port: '',
      ready: 'test -s /skein/work/served',
      readyMs: 60_000,
    },
  ]);
  const served = command(`${stored.command}cat served`, fixed({ spec: { env: stored.env } }));
  assert.equal(linesOf(await node.run(served)).at(-1), '/skein/work');
  const list = [
    'mkdir bin; echo bin > $SKEIN_PATH',
    { command: 'echo ${PATH%%:*} $WORK', env: { WORK: '${{ paths.work }}' } },
  ];
  assert.equal(linesOf(await node.run(steps(list, fixed()))).at(-1), '/skein/work/bin /skein/work');
});

testOnEachNode(
  'the sandbox has the path, and a read-only system',
  async (node) => {
    const script =
      'pwd -P; : > file; : > "$SKEIN_OUTPUT"; touch /usr/skein-test 2>&- || echo read-only';
    const outcome = await node.run(command(script, fixed({ spec: { sandbox: true } })));
    assert.deepEqual(linesOf(outcome), ['/skein/work', 'read-only']);
  },
  !(await canSandbox(process.env['PATH'] ?? '')) && 'needs bubblewrap',
);

testOnEachNode('outputs and hashFiles() follow symlinks to the fixed path', async (node) => {
  const prepare =
    'mkdir real out; echo text > real/a; ln -s $PWD/real/a out/a; ln -s $PWD/real dir';
  for (const pattern of ['out', 'dir', 'dir/*', 'dir/{a,b}']) {
    const outcome = await node.run(command(prepare, fixed(withOutput(pattern))));
    linesOf(outcome);
    assert.deepEqual(Object.values(await node.read(outcome.files?.['out'])), ['text\n'], pattern);
  }
  const env = { A: "${{ hashFiles('out/a') }}", B: "${{ hashFiles('real/a') }}" };
  linesOf(await node.run(steps([prepare, { command: 'test "$A" = "$B"', env }], fixed())));
});

test('a checkpoint keeps a symlink to the fixed path', { skip: lacksFixedPath }, async (t) => {
  const node = plainNode(t);
  const script = 'cd $SKEIN_CHECKPOINT_DIR; echo 1 > one; ln -s $PWD/one latest; sleep 600';
  const execution = command(
    script,
    fixed({ spec: { checkpoint: { folder: 'saved', everyMs: 50 } } }),
  );
  await new Promise<void>((resolve) => {
    const check = async (checkpoint: FilesRef): Promise<void> => {
      if ((await node.filesOf(checkpoint)).some(({ path }) => path === 'latest')) resolve();
    };
    node.executor.start(
      execution,
      () => undefined,
      (checkpoint) => void check(checkpoint),
    );
  });
});

testOnEachNode('a cache of the fixed path is restored only there', async (node) => {
  const built = cacheOf(['made']);
  linesOf(await node.run(command('mkdir made; pwd -P > made/path', fixed({ caches: [built] }))));
  const script = 'echo $SKEIN_CACHE_HIT; cat made/path 2>&- || :';
  const restoring = () => ({ caches: [cacheOf(['made'], built.result.archive)] });
  const both = [1, 2].map(async () => linesOf(await node.run(command(script, fixed(restoring())))));
  for (const lines of await Promise.all(both)) assert.deepEqual(lines, ['true', '/skein/work']);
  assert.equal(linesOf(await node.run(command(script, restoring()))).at(-1), 'false');
});

test(
  'a module sees the top level of the host, but cannot add to it',
  { skip: lacksFixedPath },
  async (t) => {
    const script = 'ls -A /; mkdir /skein-test 2>&- || echo refused';
    const lines = linesOf(await plainNode(t).run(command(script, fixed())));
    assert.deepEqual(new Set(lines), new Set([...readdirSync('/'), 'skein', 'refused']));
  },
);

test('a node that cannot provide the path does not start the module, and says why', async (t) => {
  const { run } = bench(t, { fixedPath: { problem: 'Perl is not installed' } });
  const { ok, error, tail } = await run(command('echo started', fixed()));
  assert.deepEqual([ok, tail], [false, '']);
  assert.match(error!.message, /cannot provide `fixed-path`: Perl is not installed/);
});
