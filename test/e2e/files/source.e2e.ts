/** Files beside a pipeline: in the work folders of modules on all nodes, as they are, sent once. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { git, skip, write as writeAll } from '../../pipeline/git/checkout.ts';
import { PRINT_MODE } from '../../support/portable.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';

/** More than are copied without threads. */
const MANY = 300;

const look = `set -e
  test -x build.sh -a "$(${PRINT_MODE} private)" = 600 -a "$(date -r many/7 +%s)" = 1000000000
  test "$(readlink link)" = many/7 -a -d empty -a ! -e .env -a ! -e made
  test $(ls many | wc -l) = ${MANY}
  echo mine >> many/7
  ./build.sh >> "$SKEIN_OUTPUT"`;

function project(cluster: Cluster): string {
  const folder = join(cluster.root, 'project');
  mkdirSync(join(folder, 'many'), { recursive: true });
  mkdirSync(join(folder, 'empty'));
  const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);
  for (let i = 0; i < MANY; i++) write(`many/${i}`, `${i}\n`);
  utimesSync(join(folder, 'many/7'), 1e9, 1e9);
  write('build.sh', '#!/bin/sh\necho "seventh=$(head -n 1 many/7)"\n');
  chmodSync(join(folder, 'build.sh'), 0o755);
  write('private', 'key');
  chmodSync(join(folder, 'private'), 0o600);
  write('.env', 'SECRET=1');
  write('made', '');
  write('.gitignore', 'made\n');
  symlinkSync('many/7', join(folder, 'link'));
  write('read.ts', functionText);
  // Each node has one slot, so modules that wait for each other run on different nodes.
  const meet = (own: string, other: string): string =>
    `touch '${cluster.root}/${own}'; until [ -e '${cluster.root}/${other}' ]; do sleep 0.05; done`;
  write(
    'pipeline.json',
    JSON.stringify({
      source: '.',
      modules: {
        one: { run: `${look}\n${meet('one', 'two')}` },
        two: { run: `${look}\n${meet('two', 'one')}` },
        part: { run: 'test "$(cat 8)" = 8', source: { folder: 'many' } },
        none: { run: 'test -z "$(ls -A)"', source: false },
        function: { uses: './read.ts#seventh' },
        cached: { run: 'cat many/8', cache: true, source: { folder: '.' } },
      },
    }),
  );
  return folder;
}

const functionText = `import { readFileSync } from 'node:fs';
export const seventh = () => ({ seventh: Number(readFileSync('many/7', 'utf8')) });
`;

async function run(cluster: Cluster, node: TestNode, folder: string): Promise<RunJson> {
  const cli = await runCli(cluster, ['run', folder, '-d', '--data-dir', node.dataDir]);
  assert.equal(cli.code, 0, cli.stdout + cli.stderr);
  return cluster.final(cli.stdout.trim(), node);
}

function seen({ moduleList }: RunJson): Record<string, unknown> {
  return Object.fromEntries(
    moduleList.map(({ name, phase, values, error }) => [
      name,
      [phase, values?.['seventh'] ?? error?.message ?? ''],
    ]),
  );
}

const expected = {
  one: ['succeeded', '7'],
  two: ['succeeded', '7'],
  part: ['succeeded', ''],
  none: ['succeeded', ''],
  function: ['succeeded', 7],
} as const;

scenario(
  "a run's source files are available to its modules",
  { size: 2, slots: 1, shared: true },
  async (cluster, step) => {
    const folder = project(cluster);
    await step(
      "all nodes get identical source files, and a module's changes stay private",
      async () => {
        const first = await run(cluster, cluster.alive[0]!, folder);
        assert.deepEqual(seen(first), { ...expected, cached: ['succeeded', ''] });
        assert.equal(new Set(first.moduleList.map(({ node }) => node)).size, 2);
      },
    );
    await step('a cached result is valid until a source file changes', async () => {
      utimesSync(join(folder, 'private'), 2e9, 2e9);
      const again = await run(cluster, cluster.alive[1]!, folder);
      assert.deepEqual(seen(again), { ...expected, cached: ['cached', ''] });
      writeFileSync(join(folder, 'many/9'), 'nine');
      const third = await run(cluster, cluster.alive[1]!, folder);
      assert.deepEqual(seen(third), { ...expected, cached: ['succeeded', ''] });
    });
    if (skip !== false) return;
    await step('a run includes its git checkout, and a rerun uses the same checkout', async () => {
      const top = join(cluster.root, 'checkout');
      const check = `set -e
      test -z "$(git status --porcelain)"
      test "$(git describe --tags)" = "\${{ git.tag }}"
      test "$(git rev-parse HEAD)" = "\${{ git.commit }}"`;
      const pipeline = {
        source: { git: true },
        // Test nodes have only a few programs on their PATH.
        env: { PATH: process.env['PATH'] },
        params: { n: { default: '1' } },
        modules: { check: { if: "git.branch == 'main'", run: check } },
      };
      writeAll(top, { 'ci/pipeline.json': JSON.stringify(pipeline) });
      const user = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org'];
      git(top, 'init', '-qb', 'main');
      git(top, 'add', '.');
      git(top, ...user, 'commit', '-qm', 'First', '--no-gpg-sign');
      git(top, 'tag', '--no-sign', 'v1');
      const facts = {
        branch: 'main',
        tag: 'v1',
        commit: git(top, 'rev-parse', 'HEAD'),
        dirty: false,
      };
      const node = cluster.alive[0]!;
      const cli = async (...args: string[]): Promise<string> =>
        (await runCli(cluster, ['runs', ...args, '--data-dir', node.dataDir])).stdout;
      const first = await run(cluster, node, join(top, 'ci'));
      assert.match(
        await cli('view', first.runId),
        /branch main, tag v1, commit [\da-f]{12}, clean/,
      );
      git(top, 'checkout', '-qb', 'other');
      const runs = [first];
      for (const more of [[], ['-p', 'n=2']])
        runs.push(
          await cluster.final((await cli('rerun', first.runId, '-d', ...more)).trim(), node),
        );
      for (const each of runs)
        assert.deepEqual([each.git, seen(each)], [facts, { check: ['succeeded', ''] }]);
    });
  },
);
