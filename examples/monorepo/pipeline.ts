/** Builds and tests each package of a pnpm workspace. See docs/guides/monorepo.md. */
import { readdirSync, readFileSync } from 'node:fs';
import { definePipeline, type ModuleDefinition } from 'skein';

const packages = readdirSync(`${import.meta.dirname}/packages`);
const workspace = ['*.json', 'pnpm-*.yaml', 'vitest.config.js', 'packages/*/package.json'];
const paths = ['node_modules', 'packages/*/node_modules'];
const cache = { key: "shop-${{ hashFiles('pnpm-lock.yaml') }}", paths };
const install = '[ "$SKEIN_CACHE_HIT" = true ] || pnpm install --frozen-lockfile';

/** Returns the modules that build a package's dependencies, direct or not. */
function buildsFor(name: string): string[] {
  const manifest = readFileSync(`${import.meta.dirname}/packages/${name}/package.json`, 'utf8');
  const direct = packages.filter((other) => manifest.includes(`"@shop/${other}": "workspace:`));
  return [...new Set(direct.flatMap((other) => [`build-${other}`, ...buildsFor(other)]))];
}

/** Runs a command on one package, with the builds of its dependencies in place. */
function task(name: string, command: string): ModuleDefinition {
  const builds = buildsFor(name);
  const dists = builds.map((build, at) => [`DIST_${at}`, `\${{ needs.${build}.outputs.dist }}`]);
  return {
    needs: ['install', ...builds],
    source: { folder: '.', paths: [...workspace, `packages/${name}`] },
    cache: ['strict', cache],
    inputs: Object.fromEntries(dists),
    run: [install, ...dists.map(([variable]) => `cp -R "$${variable}"/. .`), command].join('\n'),
  };
}

const modules: Record<string, ModuleDefinition> = {};
modules['install'] = { source: { folder: '.', paths: workspace }, cache, run: install };
for (const name of packages) {
  // The wildcard makes `--out` keep the whole path, and cannot match the mounted `node_modules`.
  const dist = `packages*/${name}/dist/**`;
  modules[`build-${name}`] = { ...task(name, `pnpm -C packages/${name} build`), outputs: { dist } };
  modules[`test-${name}`] = {
    ...task(name, `pnpm test --shard=\${{ item }}/2 --outputFile=${name}-\${{ item }}.blob`),
    foreach: [1, 2],
    'fail-fast': false,
    outputs: { blob: '*.blob' },
    'outputs-on-failure': true,
  };
}
modules['report'] = {
  needs: packages.map((name) => `test-${name}`),
  if: '!cancelled()',
  'failed-files': 'include',
  inputs: { BLOBS: packages.map((name) => `\${{ needs.test-${name}.outputs.blob }}`) },
  cache,
  run: `${install}\nmkdir blobs && cp "$BLOBS"/*/*.blob blobs && pnpm report`,
  outputs: { junit: 'junit.xml', coverage: 'coverage' },
  'outputs-on-failure': true,
};

export default definePipeline({ source: '.', defaults: { 'fixed-path': true }, modules });
