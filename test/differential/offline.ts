/** Runs a reference tool in a network namespace that has only a loopback interface. */
import { spawn, spawnSync } from 'node:child_process';

const TOOL_MS_MAX = 300_000;
export const UNSHARE = [
  '--map-root-user',
  '--net',
  'sh',
  '-c',
  'ip link set lo up && exec "$@"',
  'sh',
];

export interface Finished {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** @param env The whole environment, except for `PATH`. */
export function runOffline(
  command: readonly string[],
  cwd: string,
  env: Readonly<Record<string, string>>,
): Promise<Finished> {
  const child = spawn('unshare', [...UNSHARE, ...command], {
    cwd,
    env: { PATH: process.env['PATH'], ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: TOOL_MS_MAX,
  });
  const streams = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (text: string) => (streams[name] += text));
  return new Promise((resolve, reject) => {
    child.once('error', reject).once('close', (code) => resolve({ code, ...streams }));
  });
}

/** Returns the reason why a program cannot run offline on this machine, or undefined if it can. */
export function whyUnavailable(program: string): string | undefined {
  if (spawnSync('sh', ['-c', 'command -v "$0"', program]).status !== 0)
    return `${program} is not installed`;
  if (spawnSync('unshare', [...UNSHARE, 'true']).status !== 0)
    return 'cannot create a network namespace with `unshare` and `ip`';
  return undefined;
}
