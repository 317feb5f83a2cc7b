/**
 * The private node of `--local`. It stops and deletes its data directory when the
 * channel to the command line closes, which also happens if the command line is killed.
 */
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isSkeinError, type ErrorCode } from '../../errors.ts';
import type { BackupSource } from '../../io/backup/create.ts';
import { tuneCompilers } from '../../io/compiler-tuning.ts';
import { markDataAsDisposable } from '../../io/disk/durability.ts';
import { tuneGcForBuffers } from '../../io/gc-tuning.ts';
import { CLUSTER_KEY_BYTES, formatKey } from '../../io/key/cluster-key.ts';
import { createSolitaryTransport } from '../../io/libp2p/solitary-transport.ts';
import { startNode } from '../../start/start.ts';
import { resolveOptions, type NodeOptions } from '../../options.ts';
import { definitions } from '../../options/definitions.ts';
import { ignoreWarningSignals } from '../../process/warning-signals.ts';

/** The first message that the command line sends. */
export interface StartRequest {
  /** The command's environment variables, which add to those of this process. */
  readonly env: NodeJS.ProcessEnv;
  readonly cacheDir: string | undefined;
}

/** The only other message. It requests that the cached results be saved. */
export interface SaveRequest {
  /** The names of the run's modules that have secrets. */
  readonly usingSecrets: readonly string[];
}

/** The answer to a `SaveRequest`. */
export interface SaveReport {
  readonly warning?: string | undefined;
}

/** The first message that this process sends. */
export type StartReport =
  | { readonly dataDir: string; readonly warning?: string | undefined }
  | { readonly code: ErrorCode; readonly message: string };

/** The process exits after this long even if the node has not stopped. */
const STOP_MS_MAX = 20_000;
/** The collector's tuning starts with full collections, which a shorter command would not repay. */
const TUNE_GC_AFTER_MS = 1000;

export async function servePrivately(): Promise<void> {
  try {
    await serve();
  } catch (error) {
    const code = isSkeinError(error) ? error.code : 'DISK_FAILED';
    await report({ code, message: (error as Error).message });
    process.exitCode = 1;
  }
}

async function serve(): Promise<void> {
  ignoreWarningSignals();
  const released = new Promise<undefined>((resolve) => {
    const release = (): void => resolve(undefined);
    if (process.connected) process.once('disconnect', release);
    else release();
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, release);
  });
  const requested = new Promise<StartRequest>((resolve) => process.once('message', resolve));
  const { env, cacheDir } = (await Promise.race([released, requested])) ?? process.exit(1);
  Object.assign(process.env, env);
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-local-'));
  process.once('exit', () => remove(dataDir));
  markDataAsDisposable();
  const warning = cacheDir && (await (await savedResults()).loadResults(cacheDir, dataDir));
  const saving = new AbortController();
  let saved: Promise<unknown> | undefined;
  const node = await startNode(privateOptions(dataDir), {
    observer: { notify: () => undefined },
    createTransport: createSolitaryTransport,
    isPrivate: true,
    beforeJoin: (source) => {
      if (cacheDir !== undefined)
        process.once('message', (request: SaveRequest) => {
          saved = save(cacheDir, source, request, saving.signal);
        });
      setTimeout(tuneGcForBuffers, TUNE_GC_AFTER_MS).unref();
      tuneCompilers('private');
    },
  });
  await report({ dataDir, warning });
  await Promise.race([released, node.exited]);
  saving.abort();
  await Promise.race([Promise.all([saved, node.stop('now')]), pause(STOP_MS_MAX)]);
}

/** Most commands have no `--cache-dir`, and need not load its code. */
function savedResults() {
  return import('./saved-results.ts');
}

async function save(
  cacheDir: string,
  source: BackupSource,
  { usingSecrets }: SaveRequest,
  signal: AbortSignal,
): Promise<void> {
  const { saveResults } = await savedResults();
  await report({ warning: await saveResults(cacheDir, source, usingSecrets, signal) });
}

function report(message: StartReport | SaveReport): Promise<unknown> {
  return new Promise((resolve) => process.send?.(message, resolve));
}

/**
 * Returns the node's options. Of the user's settings, only the
 * environment variables that describe the host's resources apply.
 */
function privateOptions(dataDir: string): NodeOptions {
  const resources = definitions
    .filter(({ group }) => group === 'Node')
    .map(({ env }) => [env, process.env[env]] as const);
  const options = resolveOptions({}, Object.fromEntries(resources));
  return {
    ...options,
    name: 'local',
    dataDir,
    key: formatKey(randomBytes(CLUSTER_KEY_BYTES)),
    httpToken: randomBytes(CLUSTER_KEY_BYTES).toString('hex'),
    httpPort: { port: 0, fixed: true },
    // There is no cluster to look for, and the node learns from keepalives which tools to detect.
    timing: { ...options.timing, seekMs: 1, seekStepMs: 1, keepaliveMs: 200 },
  };
}

function remove(directory: string): void {
  const options = { recursive: true, force: true, maxRetries: 5 };
  try {
    rmSync(directory, options);
  } catch {
    // A module has left read-only directories.
    makeWritable(directory);
    rmSync(directory, options);
  }
}

function makeWritable(directory: string): void {
  chmodSync(directory, 0o700);
  for (const entry of readdirSync(directory, { withFileTypes: true }))
    if (entry.isDirectory()) makeWritable(join(directory, entry.name));
}
