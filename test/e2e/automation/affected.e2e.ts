/** A followed monorepo runs real Turborepo, which tests what has changed since the last pass. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunListJson } from '../../../src/http/views/run-lists.ts';
import { checkout, commit, git, home, skip } from '../../pipeline/git/checkout.ts';
import { monorepoEnvironment, withoutMonorepoTools } from '../support/monorepo-tools.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';
import { Workspace } from '../support/workspace.ts';

const PACKAGES = ['api', 'docs', 'web'];
const RUN_MS = 120_000;

/** Each package's test notes its name in the ledger. */
function workspace(ledger: string): Record<string, string> {
  const manifests = PACKAGES.flatMap((name) => [
    [
      `packages/${name}/package.json`,
      JSON.stringify({ name, scripts: { test: `echo ${name} >> ${ledger} && sh test.sh` } }),
    ],
    [`packages/${name}/test.sh`, 'exit 0'],
  ]);
  return {
    'skein.yaml': `source: { paths: ., git: true, base: true, depth: 1 }
modules:
  test: { run: turbo run test --affected --continue }
`,
    'package.json':
      '{ "name": "app", "packageManager": "npm@10.0.0", "workspaces": ["packages/*"] }',
    'package-lock.json': '{ "lockfileVersion": 3, "packages": {} }',
    'turbo.json': '{ "tasks": { "test": { "cache": false } } }',
    '.gitignore': '.turbo',
    ...(Object.fromEntries(manifests) as Record<string, string>),
  };
}

scenario(
  'Turborepo tests every change to the default branch until a run has passed',
  { profile: 'default', skip: skip || withoutMonorepoTools },
  async (cluster, step, t) => {
    const ledger = join(cluster.root, 'tested');
    const parent = await home(t);
    const work = checkout(parent, 'work', workspace(ledger));
    const origin = join(parent, 'app.git');
    git(parent, 'clone', '-q', '--bare', work, origin);
    await cluster.launch('n0', { env: { ...monorepoEnvironment, TURBO_TELEMETRY_DISABLED: '1' } });
    await cluster.ready();
    const user = new Workspace(cluster);
    const skein = async (command: string): Promise<string> => {
      const line = `skein ${command} --data-dir '${cluster.dataDir('n0')}'`;
      const { code, stdout, stderr } = await user.run(line);
      assert.equal(code, 0, stdout + stderr);
      return stdout;
    };
    await skein(`trigger add --repo ${origin} --poll 10s`);

    let count = 0;
    /** Returns the result of the run that `start` causes, and the packages that it has tested. */
    const build = async (start: () => unknown): Promise<string> => {
      writeFileSync(ledger, '');
      await start();
      count++;
      const finished = async (): Promise<string | undefined> => {
        const { runs } = JSON.parse(await skein('runs list -o json')) as RunListJson;
        return runs.length === count
          ? /^(?:succeeded|failed)$/.exec(runs[0]!.phase)?.[0]
          : undefined;
      };
      const phase = await until(`run ${count} ends`, finished, RUN_MS);
      return [phase, ...readFileSync(ledger, 'utf8').split('\n').filter(Boolean).toSorted()].join(
        ' ',
      );
    };
    const push = (branch = 'main'): Promise<string> =>
      build(() => git(work, 'push', '-qf', origin, `HEAD:refs/heads/${branch}`));

    await step('the first run tests everything', async () => {
      const first = await build(() => skein('trigger run app --ref push:main'));
      assert.equal(first, 'succeeded api docs web');
    });

    await step(
      'a push of two commits fails, although only the first breaks a package',
      async () => {
        commit(work, { 'packages/web/test.sh': 'exit 1' });
        commit(work, { 'packages/docs/page.txt': 'one' });
        assert.equal(await push(), 'failed docs web');
      },
    );

    await step('an unrelated next push fails too', async () => {
      commit(work, { 'packages/docs/page.txt': 'two' });
      assert.equal(await push(), 'failed docs web');
    });

    await step('after the repair, a push tests only its own changes', async () => {
      commit(work, { 'packages/web/test.sh': 'true' });
      assert.equal(await push(), 'succeeded docs web');
      commit(work, { 'packages/api/notes.md': '' });
      assert.equal(await push(), 'succeeded api');
    });

    await step('another branch compares with its merge base', async () => {
      commit(work, { 'packages/docs/page.txt': 'three' });
      assert.equal(await push('draft'), 'succeeded docs');
    });

    await step('a force-push that drops the commit which passed tests everything', async () => {
      git(work, 'reset', '-q', '--hard', 'HEAD~2');
      commit(work, { 'packages/docs/page.txt': 'four' });
      assert.equal(await push(), 'succeeded api docs web');
    });
  },
);
