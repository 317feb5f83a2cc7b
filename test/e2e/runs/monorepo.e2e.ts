/** The monorepo example runs with real pnpm and Vitest, on three nodes that cannot see the project. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import { canMountOverlays } from '../../executor/overlay-support.ts';
import {
  monorepoEnvironment,
  monorepoTools,
  withoutMonorepoTools,
} from '../support/monorepo-tools.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';
import { Workspace } from '../support/workspace.ts';

const example = join(import.meta.dirname, '../../../examples/monorepo');
const withoutMounts =
  spawnSync('unshare', ['--mount', 'true']).status === 0 ? undefined : 'cannot hide a directory';
const RUN_MS = 180_000;

scenario(
  'a monorepo is built and tested on three nodes, and its merged report has every test',
  { slots: 2, profile: 'default', skip: withoutMonorepoTools ?? withoutMounts },
  async (cluster, step) => {
    const user = new Workspace(cluster);
    cpSync(example, user.cwd, { recursive: true });
    const bin = join(cluster.root, 'bin');
    const calls = join(cluster.root, 'calls');
    const hold = join(cluster.root, 'hold');
    mkdirSync(bin);
    // Records each call. While `hold` exists, a shard of the tests waits on any node but the first.
    const recorder = `#!/bin/sh
      echo "$1 $SKEIN_MODULE $NODE" >> '${calls}'
      grep -q ' /skein/work .* - overlay ' /proc/self/mountinfo || echo "unmounted $SKEIN_MODULE" >> '${calls}'
      while [ "$1" = test ] && [ "$NODE" != n0 ] && [ -e '${hold}' ]; do sleep 0.1; done
      exec '${monorepoTools}/pnpm' "$@"`;
    writeFileSync(join(bin, 'pnpm'), recorder, { mode: 0o755 });
    for (const NODE of ['n0', 'n1', 'n2']) {
      const HOME = join(cluster.root, `home-${NODE}`);
      mkdirSync(HOME);
      const hide = `mount -t tmpfs none '${user.cwd}' && exec "$@"`;
      await cluster.launch(NODE, {
        prefix: ['unshare', '--mount', 'sh', '-c', hide, 'sh'],
        env: { ...monorepoEnvironment, PATH: `${bin}:${monorepoEnvironment.PATH}`, HOME, NODE },
      });
      await cluster.ready();
    }

    const skein = (command: string) =>
      user.run(`skein ${command} --data-dir '${cluster.dataDir('n0')}'`);
    const callsOf = (verb: string) =>
      (existsSync(calls) ? readFileSync(calls, 'utf8') : '')
        .split('\n')
        .map((line) => line.split(' '))
        .filter(([first]) => first === verb);
    const edit = (file: string, from: string, to: string) =>
      writeFileSync(join(user.cwd, file), user.read(file).replace(from, to));
    /** Runs the pipeline, and returns the modules that were not cached. */
    const run = async (wantedCode: number) => {
      rmSync(calls, { force: true });
      const { code, stdout, stderr } = await skein(`run pipeline.ts --out ../results`);
      assert.equal(code, wantedCode, stdout + stderr);
      assert.doesNotMatch(stdout + stderr, /warning/);
      assert.equal(/--resume \w+ --out \.\.\/results\n/.test(stdout), code !== 0);
      const { modules } = JSON.parse((await skein('module list latest -o json')).stdout) as {
        modules: ModuleJson[];
      };
      const executed = modules.filter(({ phase, node }) => phase !== 'cached' && node);
      return [...new Set(executed.map(({ name, item }) => item?.of ?? name))].toSorted();
    };
    const checkReport = (failures: number) => {
      const junit = user.read('../results/junit.xml');
      assert.match(junit, new RegExp(`<testsuites [^>]*tests="6" failures="${failures}"`));
      const { total, ...files } = JSON.parse(user.read('../results/coverage-summary.json'));
      assert.deepEqual([Object.keys(files).length, total.functions.total], [3, 8]);
      assert.deepEqual([total.functions.pct, total.lines.pct], [100, 100]);
      rmSync(join(user.cwd, '../results'), { recursive: true });
      return junit;
    };

    await step('the first run installs once, for all modules', async () => {
      assert.equal((await run(0)).length, 8);
      assert.equal(callsOf('install').length, 1);
      if (canMountOverlays) assert.deepEqual(callsOf('unmounted'), [['unmounted', 'install']]);
      assert.ok(new Set(callsOf('test').map((call) => call.at(-1))).size > 1);
      checkReport(0);
    });

    await step('the pipeline for nodes without the fixed path gives the same report', async () => {
      const { code, stdout, stderr } = await skein('run unsharded.yaml --out ../results');
      assert.equal(code, 0, stdout + stderr);
      checkReport(0);
    });

    await step('an edit repeats only its own package and the dependents', async () => {
      edit('packages/address/src/index.ts', 'town.toUpperCase', 'town.trim().toUpperCase');
      assert.deepEqual(await run(0), ['build-address', 'install', 'report', 'test-address']);
      assert.deepEqual(callsOf('install'), []);
      checkReport(0);
    });

    await step('the report has the failed tests too, although a node is killed', async () => {
      edit('packages/money/src/index.ts', 'toFixed(2)', 'toFixed(1)');
      writeFileSync(hold, '');
      rmSync(calls);
      const running = run(1);
      const held = () => callsOf('test').find((call) => call.at(-1) !== 'n0');
      const victim = (await until('a shard runs on another node', held, RUN_MS)).at(-1)!;
      await cluster.kill(cluster.node(victim));
      rmSync(hold);
      assert.deepEqual(await running, [
        'build-cart',
        'build-money',
        'install',
        'report',
        'test-cart',
        'test-money',
      ]);
      assert.deepEqual(callsOf('install'), []);
      assert.match(checkReport(2), /shows two decimals"[^>]*>\s*<failure/);
    });
  },
);
