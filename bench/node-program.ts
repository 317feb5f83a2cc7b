/**
 * Embeds one node with a few registered functions, and takes commands from a benchmark over IPC.
 * Its measurements are those of a library client in the node's process. An argument is the URL of a
 * built library to use instead of the sources.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { flushCompileCache } from 'node:module';
import { Readable } from 'node:stream';
import { Session } from 'node:inspector/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { tuneGcForBuffers } from '../src/io/gc-tuning.ts';
import type * as Library from '../src/start/create-node.ts';
import { PACKED_BYTES_MAX } from '../src/io/blobs/pack.ts';
import { encodePack } from '../src/protocol/blobs/pack-codec.ts';
import type { RunSpec } from '../src/core/cell/spec/types.ts';
import { foreachFunctions, runForeach, type ListSource } from './foreach-run.ts';
import { LoopWatch } from './loop-watch.ts';
import { noop, spec } from './specs.ts';

export interface ProgramInit {
  readonly name: string;
  readonly dataDir: string;
  readonly bootstrap: readonly string[];
  readonly slots: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly keyFile: string;
  /** Whether the first `usage` covers the stalls of the node's start. */
  readonly watchesStart?: boolean;
}

export type ProgramCommand =
  | { readonly id: number; readonly op: 'status' }
  /**
   * Submits a run and waits for it, `rounds` times in sequence. Replies with each duration in
   * milliseconds.
   */
  | { readonly id: number; readonly op: 'run'; readonly spec: RunSpec; readonly rounds: number }
  /** Submits a run and waits for it. Replies with the finished run. */
  | { readonly id: number; readonly op: 'runOnce'; readonly spec: RunSpec }
  /**
   * Completes `runs` runs of `modules` no-op modules, at most `atOnce` at a time, and replies with
   * the total milliseconds. The spec is built here, so that IPC is not measured.
   */
  | {
      readonly id: number;
      readonly op: 'many';
      readonly runs: number;
      readonly modules: number;
      readonly atOnce: number;
    }
  /** Completes a run with one `foreach`, and replies with its duration in milliseconds. */
  | {
      readonly id: number;
      readonly op: 'foreach';
      readonly items: number;
      readonly source: ListSource;
    }
  /** `profile` starts a CPU profile of this process, and `profileEnd` writes it to a file. */
  | { readonly id: number; readonly op: 'profile' }
  | { readonly id: number; readonly op: 'profileEnd'; readonly file: string }
  /** Submits a run that no node can execute. */
  | { readonly id: number; readonly op: 'submitIdle'; readonly modules: number }
  /** Replies with this process's resource usage since the previous request. */
  | { readonly id: number; readonly op: 'usage' }
  /** Replies with this process's memory usage after a full collection. */
  | { readonly id: number; readonly op: 'memory' }
  /** Replies with the summary of a run. */
  | { readonly id: number; readonly op: 'summary'; readonly runId: string }
  /** Submits a run without waiting for it. */
  | { readonly id: number; readonly op: 'submit'; readonly spec: RunSpec }
  /**
   * Starts recording the wall time at which this node sees each claim of a run. `claims` returns
   * the times since the previous request.
   */
  | { readonly id: number; readonly op: 'watch'; readonly runId: string }
  | { readonly id: number; readonly op: 'claims' }
  /** Replies with the recent log lines that are not about modules. */
  | { readonly id: number; readonly op: 'log' }
  | { readonly id: number; readonly op: 'cancelAll' }
  /**
   * Stores files of random bytes, or one compressible file of source code. Replies with their CIDs.
   */
  | {
      readonly id: number;
      readonly op: 'blobPut';
      readonly files: number;
      readonly bytes: number;
      readonly sources?: boolean;
    }
  /** Fetches the blobs concurrently. Replies with the duration in milliseconds. */
  | { readonly id: number; readonly op: 'blobFetch'; readonly cids: readonly string[] }
  /** Deletes those of the blobs that this node has. */
  | { readonly id: number; readonly op: 'blobRemove'; readonly cids: readonly string[] }
  /** Replies with the number of blob bytes sent to other nodes so far. */
  | { readonly id: number; readonly op: 'blobSent' };

export interface Usage {
  readonly cpuMs: number;
  /**
   * The longest event loop stall in milliseconds of CPU time, so other processes do not affect it.
   * It can be up to 1 ms too high.
   */
  readonly loopMs: number;
  /** The longest time for which a snapshot or a comparison of states held up the log, in wall ms. */
  readonly heldMs: number;
  readonly rssBytes: number;
  /** The highest resident memory since the process started. */
  readonly peakRssBytes: number;
}

export interface LogLine {
  /** The wall time in milliseconds. */
  readonly at: number;
  readonly text: string;
}

const LOG_LINES_MAX = 2000;
const log: LogLine[] = [];
let longestHoldMs = 0;

// Use the same garbage collector settings as `skein up`.
tuneGcForBuffers();
process.on('disconnect', () => process.exit(0));
const { createNode } = (await import(
  process.argv[2] ?? '../src/start/create-node.ts'
)) as typeof Library;
// This message answers no request. It only reports that the program is loaded.
process.send?.({ id: -1 });
const [init] = (await once(process, 'message')) as [ProgramInit];
const watch = new LoopWatch();
if (init.watchesStart === true) watch.longestMs();
const node = await createNode({
  name: init.name,
  dataDir: init.dataDir,
  bootstrap: init.bootstrap,
  keyFile: init.keyFile,
  slots: init.slots,
  labels: init.labels ?? {},
  clusterName: 'bench',
  mdns: false,
  p2pHost: ['127.0.0.1'],
  p2pPort: { port: 0, fixed: false },
  httpPort: { port: 0, fixed: false },
  localTrust: true,
  observer: {
    notify: ({ event, message, data }) => {
      if (event === 'state-captured')
        longestHoldMs = Math.max(longestHoldMs, Number(data?.['heldMs']));
      if (event.startsWith('module')) return;
      log.push({ at: Date.now(), text: `${init.name} ${event}: ${message}` });
      if (log.length > LOG_LINES_MAX) log.shift();
    },
  },
  modules: {
    ...foreachFunctions,
    noop: () => undefined,
    pause: () => new Promise((resolve) => setTimeout(resolve, 20)),
    // Timers take whole milliseconds. Rounding to the nearest one keeps the total unbiased.
    sleep: ({ env }) => {
      const ms = Math.round(Number(env['MS']));
      return ms === 0 ? undefined : new Promise((resolve) => setTimeout(resolve, ms));
    },
  },
});
// Write the compile cache now, because benchmark nodes are killed and never exit normally. It gets
// a turn of its own, so that it does not count towards the node's start.
await sleep(5);
flushCompileCache();
const claims: number[] = [];
let unwatch: (() => void) | undefined;
const profiler = new Session();
const SAMPLE_US = 200;
const PIECE_BYTES = 1024 * 1024;
const PUTS_AT_ONCE = 32;
const PACK_FILES = 1000;
let cpuBefore = process.cpuUsage();

function usage(): Usage {
  const { user, system } = process.cpuUsage(cpuBefore);
  cpuBefore = process.cpuUsage();
  const heldMs = longestHoldMs;
  longestHoldMs = 0;
  return {
    heldMs,
    cpuMs: (user + system) / 1000,
    loopMs: watch.longestMs(),
    rssBytes: process.memoryUsage.rss(),
    peakRssBytes: process.resourceUsage().maxRSS * 1024,
  };
}

async function removeBlobs(cids: readonly string[]): Promise<void> {
  const wanted = new Set(cids);
  for (const { cid } of node.blobs.list()) if (wanted.has(cid)) await node.blobs.remove(cid);
}

async function many({
  runs,
  modules,
  atOnce,
}: Extract<ProgramCommand, { op: 'many' }>): Promise<number> {
  const run = spec(modules, noop);
  let left = runs;
  const began = performance.now();
  const lane = async (): Promise<void> => {
    while (left-- > 0) {
      const { runId } = await node.api.submit(run);
      const view = await node.api.wait(runId);
      if (view.phase !== 'succeeded') throw new Error(`run ${runId} ${view.phase}`);
    }
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, runs) }, lane));
  return performance.now() - began;
}

async function* randomPieces(bytes: number): AsyncGenerator<Uint8Array> {
  for (let left = bytes; left > 0; left -= PIECE_BYTES)
    yield randomBytes(Math.min(left, PIECE_BYTES));
}

/** Yields Skein's own source files, repeated up to the given size. */
async function* sourcePieces(bytes: number): AsyncGenerator<Uint8Array> {
  const folder = new URL('../src/', import.meta.url);
  const files = (await readdir(folder, { recursive: true }))
    .filter((name) => name.endsWith('.ts'))
    .toSorted();
  for (let i = 0, left = bytes; left > 0; i += 1) {
    const piece = (await readFile(new URL(files[i % files.length]!, folder))).subarray(0, left);
    left -= piece.byteLength;
    yield piece;
  }
}

/** Stores small files in packs, as the CLI does. */
async function putSmall({
  files,
  bytes,
}: Extract<ProgramCommand, { op: 'blobPut' }>): Promise<string[]> {
  const cids: string[] = [];
  for (let left = files; left > 0; left -= PACK_FILES) {
    const pack = encodePack(
      Array.from({ length: Math.min(left, PACK_FILES) }, () => randomBytes(bytes)),
    );
    for (const { cid } of await node.blobs.putPack(Readable.from([pack]))) cids.push(cid);
  }
  return cids;
}

async function perform(command: ProgramCommand): Promise<unknown> {
  switch (command.op) {
    case 'status':
      return node.api.status();
    case 'usage':
      return usage();
    case 'memory':
      profiler.connect();
      await profiler.post('HeapProfiler.collectGarbage');
      profiler.disconnect();
      return process.memoryUsage();
    case 'profile':
      profiler.connect();
      await profiler.post('Profiler.enable');
      await profiler.post('Profiler.setSamplingInterval', { interval: SAMPLE_US });
      return profiler.post('Profiler.start');
    case 'profileEnd': {
      const { profile } = await profiler.post('Profiler.stop');
      profiler.disconnect();
      return writeFile(command.file, JSON.stringify(profile));
    }
    case 'many':
      return many(command);
    case 'foreach':
      return runForeach(node.api, command.items, command.source);
    case 'submitIdle': {
      const run = spec(command.modules, { type: 'registered', function: 'nobody has this' });
      await sleep(10);
      watch.longestMs();
      return node.api.submit(run);
    }
    case 'summary':
      return node.api.summary(command.runId);
    case 'submit':
      return node.api.submit(command.spec);
    case 'watch':
      unwatch?.();
      claims.length = 0;
      // Filter by run, because a restarted node also reports the claims that it replays.
      unwatch = node.api.watch('', undefined, (event) => {
        if (event.type === 'module' && event.phase === 'running' && event.runId === command.runId)
          claims.push(Date.now());
      });
      return undefined;
    case 'claims':
      return claims.splice(0);
    case 'log':
      return log;
    case 'blobPut': {
      if (command.sources === true)
        return [(await node.blobs.put(sourcePieces(command.bytes))).cid];
      if (command.files > 1 && command.bytes <= PACKED_BYTES_MAX) return putSmall(command);
      const lanes = Array.from(
        { length: Math.min(PUTS_AT_ONCE, command.files) },
        async (_, lane) => {
          const cids: string[] = [];
          for (let i = lane; i < command.files; i += PUTS_AT_ONCE)
            cids.push((await node.blobs.put(randomPieces(command.bytes))).cid);
          return cids;
        },
      );
      return (await Promise.all(lanes)).flat();
    }
    case 'blobFetch': {
      const began = performance.now();
      await Promise.all(command.cids.map((cid) => node.blobs.fetch(cid)));
      return performance.now() - began;
    }
    case 'blobRemove':
      return removeBlobs(command.cids);
    case 'blobSent':
      return node.blobs.sentBytes;
    case 'runOnce': {
      const { runId } = await node.api.submit(command.spec);
      return node.api.wait(runId);
    }
    case 'cancelAll':
      for (const run of await node.api.runs())
        if (run.finishedAt === 0) await node.api.cancel(run.runId).catch(() => undefined);
      return undefined;
    case 'run': {
      const times: number[] = [];
      for (let round = 0; round < command.rounds; round += 1) {
        const began = performance.now();
        const { runId } = await node.api.submit(command.spec);
        const view = await node.api.wait(runId);
        times.push(performance.now() - began);
        if (view.phase !== 'succeeded') throw new Error(`run ${runId} ${view.phase}`);
      }
      return times;
    }
  }
}

process.on('message', (command: ProgramCommand) => {
  void perform(command).then(
    (value) => process.send?.({ id: command.id, value }),
    (error: unknown) => process.send?.({ id: command.id, error: String(error) }),
  );
});
process.send?.({
  id: 0,
  value: { addresses: node.addresses, httpUrl: node.httpUrl, nodeId: node.nodeId },
});
