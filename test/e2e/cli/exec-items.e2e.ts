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
