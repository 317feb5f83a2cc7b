/**
 * Runs a private Redis server for one measurement, in a temporary directory and on loopback only.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { killDescendants } from '../../test/support/time-limits.ts';
import { PeerMissing } from './bullmq-api.ts';

/**
 * The modes of the append-only file: disabled, synced once per second, or synced before each reply.
 */
export const DURABILITIES = ['off', 'everysec', 'always'] as const;
export type Durability = (typeof DURABILITIES)[number];

export class RedisServer {
  readonly port: number;
  #process: ChildProcess;
  readonly #folder: string;

  private constructor(process: ChildProcess, port: number, folder: string) {
    this.#process = process;
    this.port = port;
    this.#folder = folder;
  }

  /** @throws PeerMissing */
  static async start(durability: Durability): Promise<RedisServer> {
    const port = await freePort();
    const folder = mkdtempSync(join(tmpdir(), 'skein-bench-redis-'));
    const log =
      durability === 'off'
        ? ['--appendonly', 'no']
        : ['--appendonly', 'yes', '--appendfsync', durability];
    const args = [
      '--port',
      String(port),
      '--bind',
      '127.0.0.1',
      '--save',
      '',
      '--dir',
      folder,
      ...log,
    ];
    const process = launch(args);
    const failed = once(process, 'error').then(([error]) => {
      rmSync(folder, { recursive: true, force: true });
      throw new PeerMissing(
        `redis-server cannot be started (${(error as Error).message}); on Debian: apt-get install redis-server`,
        { cause: error },
      );
    });
    await Promise.race([failed, ready(process)]);
    return new RedisServer(process, port, folder);
  }

  get pid(): number {
    return this.#process.pid!;
  }

  memory(): { readonly usedBytes: number; readonly rssBytes: number } {
    const args = ['-p', String(this.port), 'info', 'memory'];
    const text = execFileSync('redis-cli', args, { encoding: 'utf8' });
    const field = (name: string): number =>
      Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(text)![1]);
    return { usedBytes: field('used_memory'), rssBytes: field('used_memory_rss') };
  }

  /** Kills the server, and waits until a new one has loaded its files. */
  async restart(): Promise<void> {
    await this.#kill();
    this.#process = launch(this.#process.spawnargs.slice(1));
    await ready(this.#process);
  }

  async stop(): Promise<void> {
    await this.#kill();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** A child that rewrites the append-only file would outlive the server, and keep writing. */
  async #kill(): Promise<void> {
    const gone = once(this.#process, 'exit');
    killDescendants(this.pid);
    this.#process.kill('SIGKILL');
    await gone;
  }
}

function launch(args: readonly string[]): ChildProcess {
  return spawn('redis-server', args, { stdio: ['ignore', 'pipe', 'inherit'] });
}

async function ready(process: ChildProcess): Promise<void> {
  let text = '';
  for await (const chunk of process.stdout!.iterator({ destroyOnReturn: false })) {
    text += String(chunk);
    if (text.includes('Ready to accept connections')) {
      process.stdout!.resume();
      return;
    }
  }
  throw new Error(`redis-server exited:\n${text}`);
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}
