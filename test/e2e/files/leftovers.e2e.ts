/** A result with fewer files is published or downloaded over an earlier one. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { write } from '../../pipeline/git/checkout.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';

const PIPELINE = `name: frames
params:
  count: { type: integer }
  broken: { default: none }
modules:
  render:
    foreach: [a, b]
    fail-fast: false
    cache: strict
    run: |
      mkdir \${{ item }}
      for i in $(seq \${{ params.count }}); do echo \${{ params.count }} > \${{ item }}/$i; done
      test \${{ item }} != \${{ params.broken }}
    outputs: { frames: "\${{ item }}" }
    outputs-on-failure: true
    publish: share:lab/frames
`;

const REMOVE = ['--leftovers', 'remove'];

scenario('the files of an earlier result are moved away or removed', {}, async (cluster, step) => {
  const cwd = join(cluster.root, 'project');
  write(cwd, {
    'default.yaml': PIPELINE,
    'remove.yaml': `${PIPELINE}    leftovers: remove\n`,
    'nas/.skein-share': '',
  });
  const node = await cluster.launch('n0', { args: ['--share', `lab=${join(cwd, 'nas')}`] });
  await cluster.ready();
  const env = { ...cluster.environmentOf('cli'), SKEIN_DATA_DIR: node.dataDir };
  /** Returns the standard output and standard error. */
  const skein = (code: number, ...args: string[]): string => {
    const options = { cwd, env, encoding: 'utf8', timeout: 60_000 } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, [script, ...args], options);
    assert.equal(status, code, stdout + stderr);
    return stdout + stderr;
  };
  const list = (path: string): string => readdirSync(join(cwd, path)).join(' ');

  await step('by default, they move to a hidden directory', async () => {
    const run = (count: number): string =>
      skein(0, 'run', 'default.yaml', '-p', `count=${count}`, '--out', 'out');
    assert.doesNotMatch(run(4), /earlier/);
    skein(0, 'runs', 'download', 'latest', '--out', 'all');
    const output = run(3);
    assert.match(output, /succeeded .* 0 up to date, 2 moved away\n/);
    assert.match(output, /Moved 8 files of an earlier result to \.skein-replaced: a\/1, /);
    assert.doesNotMatch(output, /warning/);
    assert.deepEqual(['nas/frames/a', 'out/a'].map(list), ['1 2 3', '1 2 3']);
    assert.equal(list('nas/frames/.skein-replaced/a'), '4');
    assert.equal(list('out/.skein-replaced/a'), '1 2 3 4');
  });
  await step('`runs download` moves them too', async () => {
    skein(0, 'runs', 'download', 'latest', '--out', 'all');
    assert.equal(list('all/render/0/frames/a'), '1 2 3');
  });
  await step("removal spares a failed item's files and the user's", async () => {
    for (const root of ['out', 'nas/frames']) write(join(cwd, root), { 'b/3': 'x\n', 'b/own': '' });
    const args = ['run', 'remove.yaml', '-p', 'count=1', '-p', 'broken=a', '--out', 'out'];
    assert.match(skein(1, ...args, ...REMOVE), /remove\.yaml --resume \w+ --out out\n/);
    assert.deepEqual([list('nas/frames/b'), list('out/b')], ['1 3 own', '1 3 own']);
    assert.equal(list('nas/frames/a'), '1 2 3');
    assert.equal(list('out/a'), '1 2 3');
  });
  await step('a cached result removes them too', async () => {
    const run = (count: number): string =>
      skein(0, 'run', 'remove.yaml', '-p', `count=${count}`, '--out', 'cached', ...REMOVE);
    run(4);
    assert.doesNotMatch(run(3), /remain|still has/);
    assert.deepEqual([list('nas/frames/a'), list('cached/a')], ['1 2 3', '1 2 3']);
  });
  /** Runs the same command each time. An input tells it which files to write. */
  const touch = (names: string, ...flags: string[]): string => {
    write(cwd, { names });
    const command = 'mkdir -p parts && cd parts && touch $(cat ../names)';
    return skein(0, 'exec', '--in', 'names', ...flags, '--shell', '--', command);
  };
  await step('`exec` removes the earlier files of the same command', async () => {
    touch('1 2 3');
    skein(0, 'runs', 'download', 'latest', '--out', 'copy');
    assert.match(touch('1'), /Moved 2 files .*: parts\/2, parts\/3\n/);
    assert.doesNotMatch(touch('1 4'), /earlier/);
    assert.match(touch('1 5'), /still has 1 file.*\n {2}parts\/4\n/);
    touch('1 2', ...REMOVE);
    skein(0, 'runs', 'download', 'latest', '--out', 'copy', ...REMOVE);
    assert.deepEqual([list('parts'), list('copy/parts')], ['1 2', '1 2']);
  });
  await step('`exec` only names the files of another command with a common file', async () => {
    const output = skein(0, 'exec', ...REMOVE, '--shell', '--', 'mkdir parts && touch parts/1');
    assert.match(output, /still has 1 file.*\n {2}parts\/2 \(it may belong to another/);
    skein(0, 'runs', 'download', 'latest', '--out', 'copy', ...REMOVE);
    touch('1', '--in', 'default.yaml', ...REMOVE);
    touch('1 3', '--stdin');
    touch('1', '--stdin', ...REMOVE);
    assert.deepEqual([list('parts'), list('copy/parts')], ['1 2 3', '1 2']);
  });
  await step('`exec` spares its inputs and the files of another `--out`', async () => {
    assert.doesNotMatch(touch('a', '--in', 'parts'), /earlier/);
    touch('b', '--in', 'parts', ...REMOVE);
    touch('x y', '--out', 'parts/x');
    touch('x y', '--out', 'parts/y', ...REMOVE);
    assert.equal(list('parts'), '1 2 3 a b x y');
  });
});
