/** Installs, deploys and serves the shop, in a directory that is deleted after the tests of this process. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after } from 'node:test';
import { promisify } from 'node:util';
import type { Cluster } from '../../support/cluster.ts';
import { freePort } from '../../support/ports.ts';
import { spawnTied, type TestNode } from '../../support/test-node.ts';
import { until } from '../../support/until.ts';
import { npm, packTarball } from '../tarball.ts';
import { startPostgres, type Postgres } from './postgres.ts';

const { TEST_NEXT_APP: packages = '' } = process.env;
export const skip = packages === '' ? 'needs TEST_NEXT_APP' : undefined;
export const home = mkdtempSync(join(tmpdir(), 'skein-next-'));
after(() => rmSync(home, { recursive: true, force: true }));
export const project = join(home, 'shop');
const toolEnv = {
  HOME: home,
  PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
  NEXT_TELEMETRY_DISABLED: '1',
  CHECKPOINT_DISABLE: '1',
  // Generating the client needs no engine, and naming one keeps Prisma from downloading it.
  PRISMA_SCHEMA_ENGINE_BINARY: '/bin/false',
};

/** Runs one of the project's programs. The arguments are separated by spaces. */
function npx(line: string, env = {}): Promise<{ stdout: string; stderr: string }> {
  const [name, ...args] = line.split(' ');
  const options = { cwd: project, env: { ...toolEnv, ...env } };
  return promisify(execFile)(join(project, 'node_modules/.bin', name!), args, options);
}

/** Runs a shell command in the project, and returns all that it has printed. */
export async function shell(line: string, { dataDir }: TestNode): Promise<string> {
  const PATH = `${join(project, 'node_modules/.bin')}:${toolEnv.PATH}`;
  const env = { ...toolEnv, PATH, SKEIN_DATA_DIR: dataDir };
  const options = { cwd: project, env, maxBuffer: Infinity };
  const { stdout, stderr } = await promisify(execFile)('sh', ['-c', line], options);
  return stdout + stderr;
}

export async function install(): Promise<void> {
  const tarball = await packTarball(home);
  await npm(home, 'install', '-g', '--prefix', join(home, 'nodes'), tarball);
  cpSync(join(packages, 'npm'), project, { recursive: true, verbatimSymlinks: true });
  cpSync(join(import.meta.dirname, 'shop'), project, { recursive: true });
  await npm(project, 'install', '--ignore-scripts', tarball);
  await npx('prisma generate');
}

/** Starts a node, to which the project is an empty directory. */
async function launch(cluster: Cluster, name: string): Promise<void> {
  const prefix = ['unshare', '-rm', 'sh', '-c', 'mount -t tmpfs none "$0" && exec "$@"', project];
  const env = {
    PATH: toolEnv.PATH,
    DOCKER_HOST: `unix://${join(home, 'no-engine.sock')}`,
    SHOP_NODE: name,
    SHOP_HANG: join(home, `hang-${name}`),
    SHOP_FILE: join(project, 'jobs.js'),
  };
  await cluster.launch(name, { prefix, program: join(home, 'nodes/bin/skein'), env });
}

export async function startNodes(cluster: Cluster): Promise<void> {
  for (const name of ['n0', 'n1', 'n2']) {
    await launch(cluster, name);
    await until('the first node', () => cluster.node('n0').event('leader-elected'));
  }
  await cluster.ready();
}

/** Builds the application without any configuration, and starts it. */
export async function serve(
  bundler: string,
  env: object,
): Promise<AsyncDisposable & { url: string }> {
  const { stdout, stderr } = await npx(`next build --${bundler}`);
  assert.doesNotMatch(stdout + stderr, /warning|node_modules\/skein/i);
  const port = String(await freePort());
  const args = ['start', project, '-H', '127.0.0.1', '-p', port];
  const server = spawnTied(join(project, 'node_modules/.bin/next'), args, { ...toolEnv, ...env });
  const exited = once(server, 'exit');
  server.stdout!.resume();
  server.stderr!.pipe(process.stderr);
  const url = `http://127.0.0.1:${port}/jobs`;
  await until('the server answers', () => fetch(url));
  return {
    url,
    async [Symbol.asyncDispose]() {
      server.kill('SIGKILL');
      await exited;
    },
  };
}

export async function deploy(cluster: Cluster, release: number): Promise<void> {
  writeFileSync(join(project, 'release.js'), `export const release = ${release};`);
  await npx('skein trigger add jobs.js --all', { SKEIN_DATA_DIR: cluster.alive[0]!.dataDir });
}

export function startDatabase(): Promise<Postgres> {
  const schema = join(project, 'schema.sql');
  return startPostgres(join(packages, 'postgres/bin'), join(home, 'database'), schema);
}

/** Returns the environment variables of an application that may start these tasks. */
export async function applicationEnv(
  cluster: Cluster,
  postgres: Postgres,
  tasks: readonly string[],
): Promise<Record<string, string>> {
  const leader = await cluster.leader();
  const scope = [
    ...tasks.map((name) => `--start ${name}`),
    ...['input', 'delay', 'debounce', 'mutex'].map((name) => `--param ${name}`),
  ];
  const token = await npx(`skein token create shop ${scope.join(' ')}`, {
    SKEIN_DATA_DIR: leader.dataDir,
  });
  const statuses = await Promise.all(
    [leader, ...cluster.others(leader)].map((node) => node.status()),
  );
  return {
    DATABASE_URL: postgres.url,
    SKEIN_API: statuses.map(({ httpUrl }) => httpUrl).join(),
    SKEIN_HTTP_TOKEN: token.stdout.trim(),
  };
}
