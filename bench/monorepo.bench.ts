/**
 * Compares the CPU time of a pnpm workspace's tests on three nodes with that of `turbo run`. The
 * dependencies are installed or cached, and no result is reused.
 */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../test/e2e/support/cluster.ts';
import { monorepoEnvironment, withoutMonorepoTools } from '../test/e2e/support/monorepo-tools.ts';
import { Workspace } from '../test/e2e/support/workspace.ts';
import { rangeText, spread, type Spread } from './figures.ts';
import { watchCpu } from './work/cpu.ts';

const NODES = 3;
const PACKAGES = ['a', 'b', 'c', 'd'];
const TEST_FILES = 5;
const DEPENDENCIES = {
  'core-js-pure': '3.45.1',
  'date-fns': '4.1.0',
  'es-toolkit': '1.39.10',
  'lodash-es': '4.17.21',
  'caniuse-lite': '1.0.30001741',
  effect: '3.17.13',
  ramda: '0.31.3',
  rxjs: '7.8.2',
  vitest: '5.1.2',
};
/** A round lasts until less CPU time than this is used in a second, so that its clean-up counts. */
const IDLE_MS_MAX = 100;

const COMMANDS = {
  turbo: `turbo run test --concurrency ${NODES}`,
  mounted: 'skein run mounted.json',
  unpacked: 'skein run unpacked.json',
};
type Contender = keyof typeof COMMANDS;

export interface MonorepoFigures {
  readonly files: number;
  readonly cpuSeconds: Readonly<Record<Contender, Spread>>;
  /** The CPU time over that of Turborepo in the same round. */
  readonly ratios: Readonly<Record<Contender, Spread>>;
}

function testFile(number: number): string {
  return `import { addDays, formatISO } from 'date-fns';
    import { expect, test } from 'vitest';
    test('adds days', () => {
      expect(formatISO(addDays(new Date(2027, 0, 1), ${number}))).toContain('01-0${number + 1}');
    });`;
}

function pipeline(hasFixedPath: boolean): object {
  const test = {
    foreach: PACKAGES,
    'fixed-path': hasFixedPath,
    cache: { key: `${hasFixedPath}-\${{ hashFiles('pnpm-lock.yaml') }}`, paths: ['node_modules'] },
    run: `[ "$SKEIN_CACHE_HIT" = true ] || pnpm install --frozen-lockfile
      pnpm --dir packages/\${{ item }} test`,
  };
  return { source: ['package.json', 'pnpm-*.yaml', 'packages'], modules: { test } };
}

function projectFiles(): Record<string, string> {
  const devEngines = { packageManager: { name: 'pnpm', version: '^12.0.0', onFail: 'ignore' } };
  const files: Record<string, string> = {
    'package.json': JSON.stringify({ name: 'shop', devEngines, devDependencies: DEPENDENCIES }),
    'pnpm-workspace.yaml': 'packages: [packages/*]\nallowBuilds: { core-js-pure: false }\n',
    'turbo.json': JSON.stringify({ tasks: { test: { cache: false } } }),
    '.gitignore': 'node_modules\n.turbo\n',
    'mounted.json': JSON.stringify(pipeline(true)),
    'unpacked.json': JSON.stringify(pipeline(false)),
  };
  for (const name of PACKAGES) {
    const manifest = { name, type: 'module', scripts: { test: 'vitest run' } };
    files[`packages/${name}/package.json`] = JSON.stringify(manifest);
    for (let at = 0; at < TEST_FILES; at++) files[`packages/${name}/${at}.test.js`] = testFile(at);
  }
  return files;
}

/** Returns undefined without pnpm and Turborepo. */
export async function measureMonorepo(rounds: number): Promise<MonorepoFigures | undefined> {
  if (withoutMonorepoTools !== undefined) return undefined;
  const cluster = new Cluster({ profile: 'default', slots: 1 });
  try {
    const env = { ...monorepoEnvironment, HOME: join(cluster.root, 'home'), NO_COLOR: '1' };
    mkdirSync(env.HOME);
    for (let at = 0; at < NODES; at++) {
      await cluster.launch(`n${at}`, { env });
      await cluster.ready();
    }
    const user = new Workspace(cluster, projectFiles());
    const PATH = `${env.PATH}:${user.env['PATH']}`;
    Object.assign(user.env, env, { PATH, TURBO_TELEMETRY_DISABLED: '1' });
    const run = async (command: string): Promise<string> => {
      const { code, stdout, stderr } = await user.run(command);
      assert.equal(code, 0, stdout + stderr);
      return stdout;
    };
    const measure = async (contender: Contender): Promise<number> => {
      const readCpu = watchCpu(cluster.alive.map(({ pid }) => pid));
      const total = (): number => Object.values(readCpu()).reduce((sum, ms) => sum + ms, 0);
      const output = await run(COMMANDS[contender]);
      let before: number;
      do {
        before = total();
        await sleep(1000);
      } while (total() - before > IDLE_MS_MAX);
      const logs = contender === 'turbo' ? output : await run('skein logs latest');
      assert.equal(
        logs.split(`${TEST_FILES} passed (${TEST_FILES})`).length - 1,
        2 * PACKAGES.length,
        logs,
      );
      return before / 1000;
    };
    const round = async (): Promise<Record<Contender, number>> => ({
      turbo: await measure('turbo'),
      mounted: await measure('mounted'),
      unpacked: await measure('unpacked'),
    });
    await run('pnpm install');
    const files = Number(await run('find node_modules -type f | wc -l'));
    // The first round saves the caches, and the second brings them to every node.
    await round();
    await round();
    const measured: Record<Contender, number>[] = [];
    while (measured.length < rounds) measured.push(await round());
    const spreads = (
      unitOf: (round: Record<Contender, number>) => number,
    ): Record<Contender, Spread> => {
      const of = (name: Contender): Spread =>
        spread(measured.map((one) => one[name] / unitOf(one)));
      return { turbo: of('turbo'), mounted: of('mounted'), unpacked: of('unpacked') };
    };
    return { files, cpuSeconds: spreads(() => 1), ratios: spreads(({ turbo }) => turbo) };
  } finally {
    await cluster.end();
  }
}

export function describeMonorepo(figures: MonorepoFigures | undefined): string {
  if (figures === undefined) return `monorepo: skipped, because ${withoutMonorepoTools}`;
  const { files, cpuSeconds, ratios } = figures;
  const row = (name: Contender): string =>
    `${rangeText(cpuSeconds[name])} s, ${rangeText(ratios[name])}×`;
  return [
    `monorepo: the CPU time of ${PACKAGES.length} Vitest tasks, with ${files} files in node_modules; ${NODES} nodes`,
    `  turbo run: ${rangeText(cpuSeconds.turbo)} s`,
    `  with fixed-path: ${row('mounted')}`,
    `  without it: ${row('unpacked')}`,
  ].join('\n');
}
