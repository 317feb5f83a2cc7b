/** The programs, environment and clusters with which the rows of the `work` benchmark run. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { Cluster } from '../../test/e2e/support/cluster.ts';
import { privateEnvironment } from '../python.bench.ts';
import { slowSyncEnvironment } from './slow-sync.ts';

export const NODES = 3;

const OUTPUT_BYTES_MAX = 2 ** 26;
const SHELL_FUNCTIONS = `
skein() { "$BENCH_NODE" "$BENCH_PROGRAM" "$@"; }
rounds() { python3 "$BENCH_ROUNDS" "$@"; }
`;

/** A program that must be installed. `ray` and `cloudpickle` are Python packages. */
export type Tool =
  | 'gzip'
  | 'flac'
  | 'xargs'
  | 'make'
  | 'tar'
  | 'sha256sum'
  | 'parallel'
  | 'ss'
  | 'python3'
  | 'ray'
  | 'cloudpickle';

export interface TestbedOptions {
  /** The factor by which the number of items, or the size of a transfer, is multiplied. @default 1 */
  readonly scale?: number | undefined;
  /** The milliseconds that are added to each sync of the nodes. @default 0 */
  readonly syncDelayMs?: number | undefined;
  /** The built checkout to measure. @default this one */
  readonly checkout?: string | undefined;
}

export interface Testbed {
  /** A temporary directory, which is also the home directory of every process. */
  readonly home: string;
  readonly program: string;
  readonly profile: 'default' | 'wifi';
  readonly scale: number;
  /** The environment of the commands. */
  readonly env: NodeJS.ProcessEnv;
  readonly nodeEnv: Readonly<Record<string, string>>;
}

/** @throws PeerMissing */
export async function withTestbed<T>(
  options: TestbedOptions,
  use: (testbed: Testbed) => Promise<T>,
): Promise<T> {
  const { scale = 1, syncDelayMs = 0 } = options;
  const checkout = resolve(options.checkout ?? join(import.meta.dirname, '../..'));
  const program = join(checkout, 'dist/node.js');
  const home = mkdtempSync(join(tmpdir(), 'skein-work-'));
  try {
    // The nodes must find the same interpreter as the client.
    const PATH = [...pythonDirectory(), process.env['PATH']].join(delimiter);
    const slow = syncDelayMs === 0 ? {} : slowSyncEnvironment(home, syncDelayMs);
    const env = {
      ...privateEnvironment(home),
      PATH,
      PYTHONPATH: join(checkout, 'clients/python/src'),
      BENCH_NODE: process.execPath,
      BENCH_PROGRAM: program,
      BENCH_ROUNDS: join(import.meta.dirname, '../peers/work_rounds.py'),
    };
    const nodeEnv = { PATH, HOME: home, ...slow };
    return await use({ home, program, profile: 'default', scale, env, nodeEnv });
  } finally {
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Calls `use` with a cluster that has no nodes yet, and removes the cluster afterwards. */
export async function withCluster<T>(
  { program, profile, nodeEnv }: Testbed,
  slots: number,
  use: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const cluster = new Cluster({ profile, slots, program, env: nodeEnv });
  try {
    return await use(cluster);
  } finally {
    await cluster.end();
  }
}

/**
 * Runs a shell command with the file `items` as its standard input, and returns its output.
 * `wrapper` is a command that starts the shell.
 */
export async function runOnItems(
  command: string,
  cwd: string,
  env: NodeJS.ProcessEnv,
  wrapper: readonly string[] = [],
): Promise<string> {
  const [file, ...args] = [...wrapper, 'sh', '-c', `${SHELL_FUNCTIONS}cat items | ${command}`];
  const { stdout } = await promisify(execFile)(file, args, {
    cwd,
    env,
    maxBuffer: OUTPUT_BYTES_MAX,
  });
  return stdout;
}

function pythonDirectory(): string[] {
  const python = process.env['BENCH_PYTHON'] ?? 'python3';
  const { status, stdout } = spawnSync(python, ['-c', 'import sys; print(sys.executable)']);
  return status === 0 ? [dirname(String(stdout).trim())] : [];
}

/** Returns why a tool cannot be used, or undefined if it can. */
export function lackOf(tool: Tool | undefined, env: NodeJS.ProcessEnv): string | undefined {
  const succeeds = (command: string): boolean =>
    spawnSync('sh', ['-c', command], { env }).status === 0;
  if (tool === undefined) return undefined;
  if (tool === 'ray' || tool === 'cloudpickle')
    return succeeds(`python3 -c 'import ${tool}'`)
      ? undefined
      : `Python cannot import ${tool}; set BENCH_PYTHON to an interpreter that can`;
  // The package moreutils has another program named `parallel`.
  const probe = tool === 'parallel' ? 'parallel --version | grep GNU' : `command -v ${tool}`;
  return succeeds(probe) ? undefined : `${tool} is not installed`;
}
