/**
 * Runs pipelines on one build in a sandbox. It has no network but its own loopback, sees the system's
 * programs and this checkout read-only, and writes only to memory. Its processes end with it.
 */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Result } from './result.ts';
import type { Sample } from './samples.ts';

const root = resolve(import.meta.dirname, '../../../..');
const PROGRAMS = ['bwrap', 'curl', 'ffmpeg', 'gcc', 'git', 'make', 'python3', 'redis-server'];
const SYSTEM = ['/usr', '/bin', '/lib', '/lib64', '/etc', '/sys'];

const OPTIONS = [
  ...'--unshare-all --die-with-parent --proc /proc --dev /dev --tmpfs /tmp --dir /var/tmp --dir /run --chdir /tmp'.split(
    ' ',
  ),
  ...[...SYSTEM, root, realpathSync(join(root, 'node_modules'))].flatMap((path) => [
    '--ro-bind-try',
    path,
    path,
  ]),
  '--ro-bind',
  process.execPath,
  '/runtime/node',
];
const env = {
  PATH: '/runtime:/usr/bin:/bin',
  HOME: '/tmp/home',
  LANG: 'C.UTF-8',
  DOCKER_HOST: 'unix:///tmp/no-engine.sock',
  NODE_COMPILE_CACHE: '/tmp/compiled',
};

/** Returns why the sandbox cannot be used on this host, if it cannot. */
export function sandboxProblem(): string | undefined {
  const missing = PROGRAMS.find((program) => !existsSync(`/usr/bin/${program}`));
  if (missing !== undefined) return `${missing} is not installed`;
  const { status, stderr } = spawnSync('bwrap', [...OPTIONS, 'node', '--version'], { env });
  return status === 0 ? undefined : `bwrap does not work here: ${String(stderr).trim()}`;
}

/** Returns one result for each sample, from a new node of the build whose `dist/node.js` is given. */
export async function runInSandbox(program: string, samples: readonly Sample[]): Promise<Result[]> {
  if (samples.length === 0) return [];
  const args = [...OPTIONS, 'node', join(import.meta.dirname, 'run-samples.ts'), program];
  const running = promisify(execFile)('bwrap', args, { env, maxBuffer: 2 ** 28 });
  running.child.stdin!.end(JSON.stringify(samples));
  return JSON.parse((await running).stdout) as Result[];
}
