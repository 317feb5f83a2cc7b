/** The shards of `npm test`, and the pipeline that runs them, must not lose or repeat a test. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { parse } from 'yaml';
import { plainEnvironment, stepEnvironment } from './support/environment.ts';
import { KINDS } from './support/files.ts';
import { filesOfLane, parseLane } from './support/lanes.ts';
import { planTier, STEPS } from './support/plan.ts';

const shardsOf = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${at + 1}/${count}`);

test('each test file runs in exactly one shard', () => {
  const files = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
  for (const count of [1, 2, 3, 4, 10]) {
    const commands = shardsOf(count)
      .map((shard) => parseLane('--shard', shard))
      .map((shard) => planTier({ tier: 'quick', names: STEPS.quick, parts: [], checks: [], shard }))
      .flatMap(({ background, stages }) => [...background, ...stages.flat()])
      .map(({ command }) => command);
    for (const kind of [...KINDS, 'e2e']) {
      const selected = commands
        .filter((command) => command.includes(kind))
        .map((command) => parseLane('--lane', command[command.indexOf('--lane') + 1]))
        .flatMap((lane) => filesOfLane(files, lane));
      assert.deepEqual(selected.toSorted(), files, `${kind} in ${count} shards`);
    }
  }
});

test('rejects a shard that does not exist', () => {
  for (const value of ['', '1', '0/2', '3/2', '1/0', '1.5/2', '1/2/3'])
    assert.throws(() => parseLane('--shard', value), /--shard .*: expected I\/N/);
});

test('both runners run only the files of their lane, and an empty lane passes [full]', (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'skein-lanes-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const files = ['first', 'second'].map((name) => {
    const file = path.join(directory, `${name}.mjs`);
    writeFileSync(file, `import test from 'node:test'; test('${name}', () => {});`);
    return file;
  });
  for (const runner of ['test/unit.ts', 'test/e2e.ts']) {
    const run = (lane: string): unknown => {
      const { status, stdout } = spawnSync(process.execPath, [runner, '--lane', lane, ...files], {
        env: { ...plainEnvironment(), NO_COLOR: '1', TEST_TIMES: undefined },
        encoding: 'utf8',
      });
      return [status, stdout.match(/first|second/g)];
    };
    assert.deepEqual(run('2/3'), [0, ['second']]);
    assert.deepEqual(run('3/3'), [0, null]);
  }
});

test("the repository's pipeline runs every step and every shard of the quick tier", () => {
  const text = readFileSync('skein.yaml', 'utf8');
  const steps = [...text.matchAll(/npm test -- ([\w: ]*\w)/g)].flatMap(([, names = '']) =>
    names.split(' '),
  );
  // `npm ci` runs the build.
  assert.deepEqual([...steps, 'build'].toSorted(), STEPS.quick.toSorted());
  const { modules } = parse(text) as {
    modules: { test: { strategy: { matrix: { shard: string[] } } } };
  };
  const { shard } = modules.test.strategy.matrix;
  assert.deepEqual(shard, shardsOf(shard.length));
});

test('tests do not see the variables of the module in which they run', (t) => {
  const kept = { PATH: '/bin', SKEIN_EXECUTION: 'a/b' };
  t.mock.property(process, 'env', { ...kept, SKEIN_RUN_ID: 'r', GIT_CEILING_DIRECTORIES: '/tmp' });
  assert.deepEqual(stepEnvironment(), kept);
});
