/**
 * Sends many small files through a run: one module produces them, a second consumes them on another
 * node, and they are then downloaded. Besides the duration, it measures each node's memory and its
 * longest event loop stall, which delays heartbeats.
 */
import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { ClusterStatus, RunView } from '../src/runtime/api.ts';
import type { ModuleSpec, RunSpec } from '../src/core/cell/spec/types.ts';
import { BenchCluster, type BenchNode } from './cluster.ts';
import type { Usage } from './node-program.ts';
import { spec } from './specs.ts';

const MIB = 1024 * 1024;
const SAMPLE_MS = 250;
/** The number of files per directory. */
const PER_FOLDER = 1000;
const cli = fileURLToPath(new URL('../src/node.ts', import.meta.url));

/** The load on one node during one phase of the benchmark. */
export interface Load {
  readonly loopMs: number;
  readonly cpuMs: number;
  readonly peakBytes: number;
}

export interface FilesPart {
  readonly name: string;
  readonly ms: number;
  /** The load on the producing node and on the consuming node. */
  readonly load: readonly Load[];
}

export interface FilesFigures {
  readonly files: number;
  readonly parts: readonly FilesPart[];
  /**
   * The number of terms that started during the benchmark. It is 0 if the leader did not change.
   */
  readonly terms: number;
}

export async function measureFiles(files: number): Promise<FilesFigures> {
  const cluster = new BenchCluster();
  try {
    await cluster.start([1, 1], [{ at: 'producer' }, { at: 'consumer' }]);
    const [producer, consumer] = cluster.nodes as [BenchNode, BenchNode];
    const status = (): Promise<ClusterStatus> => producer.request<ClusterStatus>({ op: 'status' });
    const { term } = await status();
    const parts: FilesPart[] = [];
    const part = async <T>(name: string, work: () => Promise<T>): Promise<T> => {
      const watched = [new LoadWatch(producer), new LoadWatch(consumer)];
      const began = performance.now();
      const value = await work();
      parts.push({
        name,
        ms: performance.now() - began,
        load: await Promise.all(watched.map((watch) => watch.end())),
      });
      return value;
    };
    const run = await part('produced, fetched and consumed', () =>
      producer.request<RunView>({ op: 'runOnce', spec: runOf(files) }),
    );
    if (run.phase !== 'succeeded')
      throw new Error(
        `the run ${run.phase}: ${JSON.stringify(run.moduleList.map(({ name, phase, error }) => [name, phase, error]))}`,
      );
    await part('downloaded', () => download(cluster, consumer, run.runId, files));
    return { files, parts, terms: (await status()).term - term };
  } finally {
    await cluster.stop();
  }
}

function runOf(files: number): RunSpec {
  const [made, taken] = spec(2, { type: 'run', command: '' }).modules as [ModuleSpec, ModuleSpec];
  const make = `i=0; while [ $i -lt ${Math.ceil(files / PER_FOLDER)} ]; do mkdir -p d/$i; (cd d/$i; seq $((i * ${PER_FOLDER} + 1)) $((i * ${PER_FOLDER} + ${PER_FOLDER})) | head -n $((${files} - i * ${PER_FOLDER})) | split -l 1 -a 3 -d - f); i=$((i + 1)); done`;
  const take = `n=$(find "$IN" -type f | wc -l); [ "$n" -eq ${files} ] && find "$IN" -type f -exec cat {} + | sort -n | cksum > sum`;
  return {
    name: 'files',
    params: {},
    env: {},
    bundles: {},
    modules: [
      {
        ...made,
        action: { type: 'run', command: make },
        requires: { ...made.requires, labels: ['at=producer'] },
        files: { inputs: [], outputs: [{ name: 'all', pattern: 'd/**' }] },
      },
      {
        ...taken,
        needs: [0],
        action: { type: 'run', command: take },
        requires: { ...taken.requires, labels: ['at=consumer'] },
        files: {
          inputs: [{ variable: 'IN', module: 0, output: 'all' }],
          outputs: [{ name: 'sum', pattern: 'sum' }],
        },
      },
    ],
  };
}

async function download(
  cluster: BenchCluster,
  node: BenchNode,
  runId: string,
  files: number,
): Promise<void> {
  const out = join(cluster.root, 'out');
  const child = spawn(
    process.execPath,
    [cli, 'runs', 'download', runId, '--data-dir', node.init.dataDir, '--out', out],
    { stdio: ['ignore', 'ignore', 'inherit'] },
  );
  const code = await new Promise<number | null>((resolve) => child.once('exit', resolve));
  const found = readdirSync(out, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isFile(),
  ).length;
  // The download also contains `sum` and run.json.
  if (code !== 0 || found !== files + 2)
    throw new Error(`the download exited with code ${code} and wrote ${found} files`);
}

class LoadWatch {
  readonly #node: BenchNode;
  #over = false;
  readonly #load: Promise<Load>;

  constructor(node: BenchNode) {
    this.#node = node;
    this.#load = this.#watch();
  }

  async #watch(): Promise<Load> {
    await this.#node.request<Usage>({ op: 'usage' });
    let [loopMs, cpuMs, peakBytes] = [0, 0, 0];
    for (let last = false; !last;) {
      last = this.#over;
      const usage = await this.#node.request<Usage>({ op: 'usage' });
      loopMs = Math.max(loopMs, usage.loopMs);
      cpuMs += usage.cpuMs;
      peakBytes = Math.max(peakBytes, usage.rssBytes);
      await sleep(SAMPLE_MS);
    }
    return { loopMs, cpuMs, peakBytes };
  }

  end(): Promise<Load> {
    this.#over = true;
    return this.#load;
  }
}

export function describeFiles({ files, parts, terms }: FilesFigures): string {
  return [
    `${files} files of a few bytes, two nodes on this host, leader ${terms === 0 ? 'unchanged' : `changed ${terms} times`}:`,
    ...parts.flatMap(({ name, ms, load }) => [
      `  ${name}: ${(ms / 1000).toFixed(1)} s`,
      ...load.map(
        ({ loopMs, cpuMs, peakBytes }, at) =>
          `    ${at === 0 ? 'producer' : 'consumer'}  longest loop stall ${Math.round(loopMs)} ms, ${(cpuMs / 1000).toFixed(1)} s of CPU, peak ${Math.round(peakBytes / MIB)} MiB resident`,
      ),
    ]),
  ].join('\n');
}
