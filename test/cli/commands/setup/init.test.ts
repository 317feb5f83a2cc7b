/** `skein init` writes valid pipelines and never overwrites. test/e2e/cli/init.e2e.ts runs them. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { templates } from '../../../../src/pipeline/templates.ts';
import { checkout, git, home, skip } from '../../../pipeline/git/checkout.ts';
import { TestBed } from '../../harness.ts';

test('every `skein init` template validates without warnings', async (t) => {
  const bed = new TestBed(t);
  for (const name of Object.keys(templates)) {
    const { stdout } = await bed.run(['init', name, '--dir', `my ${name}`]);
    assert.ok(stdout.includes(` run 'my ${name}/pipeline.yaml' `), stdout);
    const { code, stderr } = await bed.run(['pipeline', 'validate', `my ${name}`]);
    assert.deepEqual([code, stderr], [0, ''], name);
  }
});

test('`skein init` does not overwrite an existing file or symlink', async (t) => {
  const bed = new TestBed(t);
  const file = join(bed.home, 'pipeline.yaml');
  symlinkSync('elsewhere', file);
  assert.equal((await bed.run(['init'])).code, 2);
  assert.ok(!existsSync(join(bed.home, 'elsewhere')));
  writeFileSync(file, 'mine');
  const { code, stderr } = await bed.run(['init', 'ci']);
  assert.equal(code, 2);
  assert.match(stderr, /pipeline\.yaml already exists[^]*--dir/);
  assert.equal(readFileSync(file, 'utf8'), 'mine');
});

test('`skein init typescript` writes nothing into an existing project', async (t) => {
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'package.json'), '{}');
  const { code, stderr } = await bed.run(['init', 'typescript']);
  assert.equal(code, 2);
  assert.match(stderr, /package\.json already exists[^]*--dir/);
  assert.ok(!existsSync(join(bed.home, 'tasks.ts')));
});

test('`skein init` reports an unknown template or unusable directory as a usage error', async (t) => {
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'file'), '');
  for (const [argv, message] of [
    [['init', 'video'], /transcode, sweep, ci/],
    [['init', '--dir', 'file'], /Cannot write file\/pipeline\.yaml/],
  ] as const) {
    const { code, stderr } = await bed.run(argv);
    assert.equal(code, 2);
    assert.match(stderr, message);
  }
});

test(
  '`skein init ci` prints the matching `trigger add`, without credentials',
  { skip },
  async (t) => {
    const bed = new TestBed(t);
    assert.match((await bed.run(['init', 'ci'])).stdout, /add --repo URL --file pipeline\.yaml$/m);
    const repository = checkout(await home(t), 'app', { 'README.md': '' });
    git(repository, 'remote', 'add', 'origin', 'https://me:hidden@forge.test/team/app.git');
    const { stdout } = await bed.run(['init', 'ci', '--dir', join(repository, 'web')]);
    const command = 'trigger add --repo https://forge.test/team/app.git --file web/pipeline.yaml\n';
    assert.ok(stdout.includes(command), stdout);
    assert.match(stdout, /private repository, add --token-secret/);
  },
);
