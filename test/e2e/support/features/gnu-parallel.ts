/** Compares the output and the files of `skein exec` with those of GNU parallel. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import type { Cluster } from '../cluster.ts';
import { Workspace } from '../workspace.ts';

const hasParallel = String(spawnSync('parallel', ['--version']).stdout).startsWith('GNU parallel');

/** The reason to skip a comparison on this machine. */
export const noParallel = hasParallel ? undefined : 'needs GNU parallel';

const FILES = ['a.txt', 'v1.2/b', 'd/.rc', 'd e/f g.tar.gz', `it's/"h".i`, './j.k', '../l.m'];
const LIST = [FILES[0], 'no/such.file', ...FILES.slice(1), 'nor/this/'].join('\n');
const COMMAND = `printf '%s|' {#} {} {/} {//} {/.}; ! test -f {} || cat {} > out/{#}-{/.}.copy; ! test -f {} || cat {} {} > {//}/{#}`;

export async function compareWithParallel(cluster: Cluster, options = ''): Promise<void> {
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
