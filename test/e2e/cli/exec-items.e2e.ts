/** `skein exec` writes the same files as GNU parallel, on current nodes and beside older ones. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import type { Cluster } from '../support/cluster.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';
import { Workspace } from '../support/workspace.ts';

const level5 = released('e8a103da');
const hasParallel = String(spawnSync('parallel', ['--version']).stdout).startsWith('GNU parallel');

const FILES = ['a.txt', 'v1.2/b', 'd/.rc', 'd e/f g.tar.gz', `it's/"h".i`, './j.k', '../l.m'];
const LIST = [FILES[0], 'no/such.file', ...FILES.slice(1), 'nor/this/'].join('\n');
const COMMAND = `printf '%s|' {#} {} {/} {//} {/.}; ! test -f {} || cat {} > out/{#}-{/.}.copy; ! test -f {} || cat {} {} > {//}/{#}`;

async function compareWithParallel(cluster: Cluster, options = ''): Promise<void> {
  const files = { ...Object.fromEntries(FILES.map((name) => [name, name])), 'out/old': '' };
  const resultOf = async (program: string) => {
    const user = new Workspace(cluster, { ...files, list: LIST, command: COMMAND });
    const finished = await user.run(`${program} "$(cat command)" < list`);
    const written = user.find('{out/*,**/[0-9],../[0-9]}').map((name) => [name, user.read(name)]);
    return { ...finished, written };
  };
  const expected = await resultOf('parallel --will-cite --plain -k');
  assert.equal(expected.written.length, 2 * FILES.length + 1);
  assert.deepEqual(await resultOf(`skein exec ${options} --shell --`), expected);
}

const skip = hasParallel ? undefined : 'needs GNU parallel';

scenario('`skein exec` replaces placeholders as GNU parallel does', { size: 1, skip }, (cluster) =>
  compareWithParallel(cluster),
);

scenario(
  '`skein exec` works with a node of level 5, and in a mixed cluster',
  { size: 1, program: level5.program, skip: skip ?? level5.skip },
  async (cluster, step) => {
    await step('the old node runs the items', () => compareWithParallel(cluster));
    await cluster.launch('n1', { program: script, args: ['--label', 'new'] });
    await cluster.ready();
    await step('a new node runs them under the old leader', () =>
      compareWithParallel(cluster, '--label new'),
    );
    await step('both nodes refuse --all-nodes', async () => {
      for (const { name } of cluster.alive) {
        const command = `skein exec --data-dir ${cluster.dataDir(name)} --all-nodes -- true`;
        const { stderr } = await new Workspace(cluster).run(command);
        assert.match(stderr, /running on every node needs a newer version/);
      }
    });
  },
);

scenario(
  'a node of level 5 runs the items of `skein exec` under a newer leader',
  { size: 1, skip: skip ?? level5.skip },
  async (cluster) => {
    const old = await cluster.launch('n1', { program: level5.program, args: ['--label', 'old'] });
    await compareWithParallel(cluster, '--label old');
    assert.equal(old.ended, undefined);
  },
);
