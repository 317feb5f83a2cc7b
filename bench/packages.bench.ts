/**
 * Measures what an existing environment adds to each module, by alternating chains of trivial
 * commands with and without `packages`. Each chain is timed from its first command to its last, so
 * the run's one solve is reported separately.
 */
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '../test/e2e/support/cluster.ts';
import { micromambaEnvironment, withoutMicromamba } from '../test/e2e/support/micromamba.ts';
import { Workspace } from '../test/e2e/support/workspace.ts';
import { spread, spreadText, type Spread } from './figures.ts';

export interface PackagesFigures {
  readonly plainMs: Spread;
  readonly addedMs: Spread;
  /** The delay of a run's first module, which resolves the versions. */
  readonly solveMs: Spread;
}

/** Returns undefined without micromamba. */
export async function measurePackages(
  length: number,
  rounds: number,
): Promise<PackagesFigures | undefined> {
  if (withoutMicromamba !== undefined) return undefined;
  const cluster = new Cluster({ profile: 'default', env: micromambaEnvironment });
  try {
    await cluster.start(1);
    const mark = (at: number): string => join(cluster.root, `mark-${at}`);
    const chain = (keys: object): string => {
      const modules = Array.from({ length: length + 1 }, (_, at): [string, object] => [
        `m${at}`,
        { ...keys, needs: at === 0 ? [] : [`m${at - 1}`], run: `echo >> '${mark(at)}'` },
      ]);
      return JSON.stringify({ modules: Object.fromEntries(modules) });
    };
    const user = new Workspace(cluster, {
      'plain.json': chain({}),
      'packages.json': chain({ packages: ['python=3.12'] }),
    });
    const time = async (file: string): Promise<{ first: number; each: number }> => {
      const start = Date.now();
      const { code, stdout, stderr } = await user.run(`skein run ${file}`);
      assert.equal(code, 0, stdout + stderr);
      const first = statSync(mark(0)).mtimeMs;
      return { first: first - start, each: (statSync(mark(length)).mtimeMs - first) / length };
    };
    await time('packages.json');
    const pairs = [];
    for (let round = 0; round < rounds; round++)
      pairs.push({ plain: await time('plain.json'), packages: await time('packages.json') });
    return {
      plainMs: spread(pairs.map(({ plain }) => plain.each)),
      addedMs: spread(pairs.map(({ plain, packages }) => packages.each - plain.each)),
      solveMs: spread(pairs.map(({ plain, packages }) => packages.first - plain.first)),
    };
  } finally {
    await cluster.end();
  }
}

export function describePackages(figures: PackagesFigures | undefined): string {
  if (figures === undefined) return 'packages: skipped, because micromamba is missing';
  return [
    'packages: a chain of trivial commands with python=3.12; 1 node',
    `  a module without packages: ${spreadText(figures.plainMs, 'ms')}`,
    `  added to each module: ${spreadText(figures.addedMs, 'ms')}`,
    `  added once to the run: ${spreadText(figures.solveMs, 'ms')}`,
  ].join('\n');
}
