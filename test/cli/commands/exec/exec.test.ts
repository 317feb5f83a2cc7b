/** What `skein exec` and `--local` do before they need a node. test/e2e/cli/exec.e2e.ts has the rest. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { planRun } from '../../../../src/cli/commands/exec/compile.ts';
import { EXEC_ITEM_BYTES_MAX, EXEC_ITEMS_MAX } from '../../../../src/cli/limits.ts';
import { fourModulesYaml, TestBed } from '../../harness.ts';

test('`skein exec` rejects invalid input with exit code 125', async (t) => {
  const bed = new TestBed(t);
  mkdirSync(join(bed.home, 'directory'));
  writeFileSync(join(bed.home, 'back\\slash'), '');
  const cases: readonly (readonly [string, RegExp, string?])[] = [
    ['', /missing required argument/],
    ['--nonsense true', /unknown option/],
    ['--colsep , echo {1}', /no option --colsep\nhint: Split the line/],
    ['--dry-run --resume', /cannot be used with/],
    ['echo {} ::: a ::: b', /only one list.*\nhint: .*`matrix`/],
    ['echo {} :::: list', /only one list.*\nhint: .*`< FILE`/],
    ['--stdin cat {} ::: a', /--stdin cannot be used with a list/],
    [`echo {} ::: ${'x'.repeat(EXEC_ITEM_BYTES_MAX + 1)}`, /Item 1 is longer/],
    ['-- --local true', /"--local" is not the name of a program/],
    ['--local --api http://127.0.0.1:1 true', /cannot be used with/],
    ['--memory lots true', /OPTION_INVALID: --memory must be a size \(/],
    ['--cpu many true', /OPTION_INVALID: --cpu /],
    ['--env UNSET true', /UNSET is not set here/],
    ['--secret A=hunter2 true', /only the name of a secret\n$/],
    ['--in missing true', /--in missing cannot be read/],
    [`--in ${join(bed.home, 'directory')} true`, /absolute path.*\nhint: Write directory,/],
    ['--out {}.gz gzip {}', /without placeholders/, 'a'],
    ['--stdin cat {}', /both the items/],
    ['--shell echo \\{}', /does not expand variables/, 'a'],
    [`echo ${'x'.repeat(70_000)}`, /longer than 65536 bytes/],
    ['--in *.srt true', /--in \*\.srt matches nothing/],
    ['--in {.}.srt true', /the command has none/],
    ['cat {}', /not valid on every platform/, 'back\\slash'],
    ['echo {}', /add -0/, 'a\0b'],
    ['echo {}', /Item 2 is longer/, `a\n${'x'.repeat(EXEC_ITEM_BYTES_MAX + 1)}`],
    ['echo {}', /more than 100000 items/, 'a\n'.repeat(EXEC_ITEMS_MAX + 1)],
  ];
  for (const [words, message, stdin = ''] of cases) {
    const input = { stdin, stdinTty: words.includes(':::') };
    const { code, stdout, stderr } = await bed.run(`exec ${words}`.trim().split(' '), input);
    assert.deepEqual([code, stdout], [125, ''], stderr);
    assert.match(stderr, message);
  }
});

test('`skein exec` runs nothing if its input list is empty', async (t) => {
  const { code, stdout, stderr } = await new TestBed(t).run(['exec', 'rm', '{}'], { stdin: '\n' });
  assert.deepEqual([code, stdout], [0, '']);
  assert.match(stderr, /no items, so nothing was run/);
});

test('`skein exec --all-nodes --resume` names the command that repeats the other nodes', async (t) => {
  const bed = new TestBed(t);
  for (const words of [['--all-nodes'], ['--all-nodes', 'uptime'], []]) {
    const { code, stderr } = await bed.run(['exec', '--resume', ...words]);
    assert.notEqual(code, 0);
    assert.match(stderr, /\nhint: .*`skein runs rerun RUN --failed`/);
  }
});

test('`skein exec` preserves all items in order when a list exceeds the foreach limit', async () => {
  const items = Array.from({ length: 10_002 }, (_, at) => ({
    argument: String(at),
    number: at + 1,
  }));
  const { batches, tasks } = await planRun(
    {
      words: ['echo', '{}'],
      isShell: false,
      env: new Map(),
      directory: 'files',
      directories: [],
      hasStdin: false,
      capturesStdout: true,
    },
    { root: '/', files: [], folders: [], outputs: [], directories: [], items },
    {},
  );
  const byModule = new Map(
    batches.flatMap(({ name, items: own }) => own.map((item, at) => [`${name}[${at}]`, item])),
  );
  assert.deepEqual(
    batches.map((batch) => batch.items.length),
    [10_000, 2],
  );
  assert.deepEqual(
    tasks.map(({ module }) => byModule.get(module)),
    items,
  );
});

test('`run` and `exec` suggest --local if no node is running', async (t) => {
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'pipeline.yaml'), fourModulesYaml);
  for (const [expected, ...words] of [
    [3, 'run', 'pipeline.yaml'],
    [125, 'exec', 'python3', '--version'],
  ] as const) {
    const { code, stderr } = await bed.run(words);
    assert.equal(code, expected);
    assert.match(stderr, /API_UNREACHABLE.*\nhint: .*add --local/);
  }
  for (const option of ['--detach', '--keep-failed', '--resume=latest'])
    assert.match((await bed.run(['run', '.', '--local', option])).stderr, /cannot be used with/);
});

test('`:::` lists items, unless a script may mean it as an argument', async (t) => {
  const bed = new TestBed(t);
  const cases: readonly (readonly [string, string, RegExp, string?])[] = [
    ['echo {#} {.} ::: a.x {}', "echo 1 a\necho 2 '{}'\n", /^$/],
    ['--values echo ::: a', 'echo a\n', /^$/],
    ['echo {} :::', '', /the list after ::: has no items/],
    ['echo ::: a', 'echo ::: a\n', /as text.*: skein exec --dry-run -- echo \{\} ::: a\n/],
    ['-- echo ::: a', 'echo ::: a\n', /as text/],
    ['-- echo {} ::: a', 'echo a\n', /^$/],
    ['-- echo {} ::: a', 'echo piped ::: a\n', /as text.*standard input/, 'piped'],
    ['echo {} ::: a', 'echo piped ::: a\n', /as text.*standard input/, 'piped'],
    ['echo {} :::: a ::: b', 'echo piped :::: a ::: b\n', /as text/, 'piped'],
    ['rm {} ::: a', 'rm a\n', /^$/, ''],
    ['parallel echo {} ::: a', 'parallel echo piped ::: a\n', /^$/, 'piped'],
    ['--literal echo {} ::: a', "echo '{}' ::: a\n", /^$/],
  ];
  for (const [words, commands, notice, stdin] of cases) {
    const argv = `exec --dry-run ${words}`.split(' ');
    const input = stdin === undefined ? { stdinTty: true } : { stdin };
    const { code, stdout, stderr } = await bed.run(argv, input);
    assert.deepEqual([code, stdout], [0, commands], stderr);
    assert.match(stderr, notice);
  }
});

test('a shell takes the items that `--dry-run` prints as text', async (t) => {
  const bed = new TestBed(t);
  const item = `it's  "$(echo code)" *`;
  for (const words of [
    ['echo', '{}'],
    ['--shell', 'echo {}'],
    ['--shell', 'echo "{}"'],
    ['sh', '-c', "echo '{}'"],
    ['sh', '-c', 'echo "{}"'],
  ]) {
    const { stdout } = await bed.run(['exec', '--dry-run', ...words, ':::', item], {
      stdinTty: true,
    });
    assert.equal(String(execFileSync('sh', ['-c', stdout])), `${item}\n`, stdout);
  }
});
