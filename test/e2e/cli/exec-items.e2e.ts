/** `skein exec` writes the same files as GNU parallel, and shows its items as the user gave them. */
import assert from 'node:assert/strict';
import { compareWithParallel, noParallel } from '../support/features/gnu-parallel.ts';
import { scenario } from '../support/scenario.ts';
import { Workspace } from '../support/workspace.ts';

scenario(
  '`skein exec` replaces placeholders as GNU parallel does',
  { size: 1, skip: noParallel },
  (cluster) => compareWithParallel(cluster),
);

scenario(
  'a failed `skein exec` shows its command and paths, and can be retried',
  { size: 1 },
  async (cluster) => {
    const user = new Workspace(cluster, { 'a/x': 'good', 'b/x': 'bad' });
    const script = 'grep -q good {} || test -e "$HERE/fixed" && cp {} {}.out';
    const failed = await user.run(
      `skein exec -e HERE="$PWD" --shell '${script}' ::: a/x ./b/x < /dev/null`,
    );
    assert.match(failed.stderr, /item "\.\/b\/x" failed on [^:]+: exit code 1\n/);

    const { stdout } = await user.run('skein runs view latest; skein runs history');
    assert.match(stdout, /exec: grep -q good \{\}/);
    assert.match(stdout, /FAILED files \(\.\/b\/x\)/);
    assert.doesNotMatch(stdout, /\d{6}-[0-7]{3}-|skein run FILE/);

    const retried = await user.run(`touch fixed; ${/Retry: (.*)/.exec(stdout)![1]!}`);
    assert.deepEqual([retried.code, user.read('b/x.out')], [0, 'bad'], retried.stderr);
  },
);

scenario(
  'an item with several files can be resumed and downloaded again',
  { size: 1 },
  async (cluster) => {
    const user = new Workspace(cluster, {
      'a/x': 'a',
      'b/x': 'b',
      'c/x': 'c',
      'a.tag': '1',
      'b.tag': '2',
    });
    const script = 'cat {}/x {}.tag > {}/all || exit; test {} != a || printf + >> {}/x';
    const failed = await user.run(
      `skein exec --in {}.tag --shell '${script}' ::: a b c < /dev/null`,
    );
    assert.match(failed.stderr, /item "c" failed on [^:]+: exit code 1\n/);

    // Repeating the first item would apply its edit twice.
    const resumed = await user.run('printf 3 | tee a.tag b.tag c.tag; skein exec --resume');
    assert.equal(resumed.code, 0, resumed.stderr);
    assert.deepEqual(
      ['a/x', 'a/all', 'b/all', 'c/all'].map((name) => user.read(name)),
      ['a+', 'a1', 'b3', 'c3'],
    );

    await user.run('skein runs download latest --out again');
    assert.deepEqual(user.find('again/*/*'), ['again/b/all', 'again/c/all']);
  },
);

scenario(
  '`skein exec` says how to repeat an item that was edited while it ran',
  { size: 1 },
  async (cluster) => {
    const user = new Workspace(cluster, { a: 'old', b: 'same' });
    const script = 'test {} = b || printf new > "$HERE/a"; cat {}';
    const { stderr } = await user.run(
      `skein exec -e HERE="$PWD" --shell -- '${script}' ::: a b < /dev/null > all`,
    );
    assert.equal(user.read('all'), 'oldsame');
    assert.match(stderr, /warning: a changed while the batch ran.*: skein exec --resume > \w+\n$/);
    const resumed = await user.run('skein exec --resume > all');
    assert.doesNotMatch(resumed.stderr, /while the batch ran/);
    assert.equal(user.read('all'), 'newsame');
  },
);

scenario(
  '`skein exec` keeps an input that was replaced or deleted while it was converted in place',
  { size: 1 },
  async (cluster) => {
    const user = new Workspace(cluster, { a: 'old', b: 'gone', c: 'same', d: 'touched' });
    const meanwhile = 'printf new > "$HERE/a"; rm -f "$HERE/b"; touch "$HERE/d"';
    const script = `${meanwhile}; tr a-z A-Z < {} > {}.tmp && mv {}.tmp {}`;
    const first = await user.run(
      `skein exec -e HERE="$PWD" --shell -- '${script}' ::: a b c d < /dev/null`,
    );
    assert.equal(first.code, 125, first.stderr);
    assert.match(first.stderr, /a has changed since it was sent/);
    assert.match(first.stderr, /b was deleted or renamed since it was sent/);
    const contents = (): string[] => user.find('?').map((name) => user.read(name));
    assert.deepEqual(contents(), ['new', 'SAME', 'TOUCHED']);
    assert.deepEqual(
      user.find('skein-*/*/*').map((name) => user.read(name)),
      ['OLD', 'GONE'],
    );

    const resumed = await user.run('skein exec --resume');
    assert.equal(resumed.code, 0, resumed.stderr);
    assert.deepEqual(contents(), ['NEW', 'SAME', 'TOUCHED']);
  },
);
