/** Starts a node in temporary directories, for running the commands in the documentation. */
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { httpTokenFor } from '../../../src/client/connection/http-token.ts';
import { repository } from './pages.ts';
import { nodeProgram } from '../../support/built.ts';
import { plainEnvironment } from '../../support/environment.ts';

export type Environment = Readonly<Record<string, string>>;

export interface ClusterOfOne {
  readonly name: string;
  readonly httpPort: string;
  /** The header with the node's own token. */
  readonly authorization: string;
  /** Stops the node with two signals, which skips the drain, and returns its exit code. */
  stop(): Promise<number | null>;
}

/** Returns this process's environment without the user's own Skein settings, plus `env`. */
export function privately(env: Environment): Record<string, string> {
  // Without the runner's cache, every process that runs a function would compile its sources again.
  const cache = process.env['NODE_COMPILE_CACHE'];
  return {
    ...plainEnvironment(),
    ...(cache !== undefined && { NODE_COMPILE_CACHE: cache }),
    ...env,
  };
}

/** Starts a node in a child process and waits for its `node-started` event. */
export async function startNode(t: TestContext, env: Environment): Promise<ClusterOfOne> {
  const args = [
    '--no-mdns',
    '--p2p-port',
    '0',
    '--http-port',
    '0',
    '--profile',
    'test',
    '--slots',
    '8',
  ];
  const child = spawn(process.execPath, [nodeProgram, ...args], {
    env: privately(env),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  t.after(() => void child.kill('SIGKILL'));
  const told = await startEventOf(child);
  // The first commands of the manual must not race with the first election.
  while (!(await fetch(new URL('/readyz', String(told['httpUrl'])))).ok) await delay(50);
  const stop = async (): Promise<number | null> => {
    const ended = once(child, 'exit') as Promise<[number | null]>;
    child.kill('SIGTERM');
    child.kill('SIGTERM');
    return (await ended)[0];
  };
  const url = new URL(String(told['httpUrl']));
  const authorization = `Bearer ${httpTokenFor(url, privately(env))}`;
  return { name: String(told['node']), httpPort: url.port, authorization, stop };
}

/** Returns the `node-started` event from a node's log. */
export function startEventOf(
  child: ChildProcessByStdio<null, Readable, Readable>,
): Promise<Readonly<Record<string, unknown>>> {
  let errors = '';
  child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
  return new Promise((resolve, reject) => {
    createInterface({ input: child.stdout }).on('line', (line) => {
      const parsed = JSON.parse(line) as Readonly<Record<string, unknown>>;
      if (parsed['event'] === 'node-started') resolve(parsed);
    });
    child.once('exit', (code) => reject(new Error(`the node ended with ${code}: ${errors}`)));
  });
}

/** The timeout for a command that hangs. It is long because a busy machine can be very slow. */
const HUNG_MS = 300_000;

export interface Said {
  readonly code: number | null;
  readonly output: string;
}

export async function shell(command: string, env: Environment): Promise<Said> {
  const child = spawn('/bin/sh', ['-c', command], {
    env: privately(env),
    cwd: repository,
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: HUNG_MS,
    killSignal: 'SIGKILL',
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const [code] = (await once(child, 'close')) as [number | null];
  return { code, output };
}
