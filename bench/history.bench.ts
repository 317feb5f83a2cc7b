/**
 * Measures what a long history costs a real node: its memory, and the time of a page over HTTP. The
 * segments are generated and restored, which is much faster than completing that many runs.
 */
import { createHash } from 'node:crypto';
import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { apply } from '../src/core/cell/cell.ts';
import { NO_PERIOD } from '../src/features/history/core/mark.ts';
import type { HistorySegment } from '../src/features/history/core/segments.ts';
import { LEVEL } from '../src/core/cell/spec/level.ts';
import { createCell } from '../src/core/cell/state/state.ts';
import { cellId, nodeId, type RunId } from '../src/core/lib/ids.ts';
import { runToCompletion } from '../src/core/lib/slice.ts';
import type { HistoryJson } from '../src/features/history/http/views.ts';
import { encodeBackup, recordOf } from '../src/io/backup/format.ts';
import { restoreBackup } from '../src/io/backup/restore.ts';
import { DirectoryBlobStore } from '../src/io/blobs/directory-store.ts';
import { cidOf } from '../src/protocol/blobs/cid.ts';
import type { StoredSummary } from '../src/runtime/api/history.ts';
import { groupsOf } from '../src/features/history/runtime/compaction.ts';
import { encodeSegment, rowOf, type Row } from '../src/features/history/runtime/format.ts';
import { cellHooks, SnapshotImage } from '../src/runtime/member/snapshot-image.ts';
import { BenchNode } from './cluster.ts';
import { spread, spreadText, type Spread } from './figures.ts';
import type { Usage } from './node-program.ts';

const CELL = cellId('00112233445566778899aabbccddeeff');
const SPAN_MS = 390 * 24 * 3_600_000;
const PAGE = 50;
const MB = 1e6;
/** One run in this many belongs to the pipeline `monthly`. */
const RARE_EVERY = 40_000;

export interface HistoryFigures {
  readonly runs: number;
  readonly segments: number;
  readonly diskMb: number;
  /** The growth over a node without a history, after all searches and a full collection. */
  readonly heapMb: number;
  readonly buffersMb: number;
  readonly pages: readonly {
    readonly query: string;
    readonly found: number;
    readonly ms: Spread;
    /** The node's CPU time per page. */
    readonly cpuMs: number;
  }[];
}

export async function measureHistory(runs: number, rounds: number): Promise<HistoryFigures> {
  const root = mkdtempSync(join(tmpdir(), 'skein-bench-'));
  try {
    const empty = await measureNode(root, 0, 1);
    const { memory, pages, segments } = await measureNode(root, runs, rounds);
    const growth = (name: 'heapUsed' | 'external'): number =>
      Math.round(((memory[name] - empty.memory[name]) / MB) * 10) / 10;
    return {
      runs,
      segments: segments.length,
      diskMb: Math.round(segments.reduce((sum, { size }) => sum + size, 0) / MB),
      heapMb: growth('heapUsed'),
      buffersMb: growth('external'),
      pages,
    };
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

export function describeHistory(figures: HistoryFigures): string {
  const { runs, segments, diskMb, heapMb, buffersMb, pages } = figures;
  return [
    `history of ${runs} runs: ${diskMb} MB in ${segments} segments; the heap grows by ${heapMb} MB, buffers by ${buffersMb} MB`,
    ...pages.map(
      ({ query, found, ms, cpuMs }) =>
        `  ?${query}: ${found} runs, ${spreadText(ms, 'ms')}, ${cpuMs} ms of CPU`,
    ),
  ].join('\n');
}

async function measureNode(root: string, runs: number, rounds: number) {
  const dataDir = join(root, `node-${runs}`);
  const now = Date.now();
  const segments = await restoreHistory(dataDir, runs, now);
  const keyFile = join(root, 'cluster.key');
  const node = new BenchNode({ name: 'a', dataDir, keyFile, bootstrap: [], slots: 1 });
  try {
    const { httpUrl } = await node.started;
    const read = async (query: string): Promise<HistoryJson> => {
      const response = await fetch(`${httpUrl}/api/v1/history?limit=${PAGE}&${query}`);
      const page = (await response.json()) as HistoryJson;
      if (!response.ok || page.gaps.length > 0) throw new Error(JSON.stringify(page));
      return page;
    };
    await read('consistency=strong');
    const pages = [];
    for (const query of queriesAt(now)) {
      const times: number[] = [];
      let found = 0;
      await node.request({ op: 'usage' });
      for (let round = 0; round < rounds; round++) {
        const began = performance.now();
        found = (await read(query)).runs.length;
        times.push(performance.now() - began);
      }
      const { cpuMs } = await node.request<Usage>({ op: 'usage' });
      pages.push({ query, found, ms: spread(times), cpuMs: Math.round(cpuMs / rounds) });
    }
    return { segments, pages, memory: await node.request<NodeJS.MemoryUsage>({ op: 'memory' }) };
  } finally {
    await node.kill('SIGKILL');
  }
}

/** The first three fill their page early. The others must search every segment. */
function queriesAt(now: number): string[] {
  return [
    'pipeline=service-3',
    'pipeline=service-3&phase=failed&branch=main',
    `phase=failed&until=${new Date(now - SPAN_MS / 2).toISOString()}`,
    'trigger=monthly',
    `commit=${commitOf(0).slice(0, 7)}`,
    'find=ticket%3D1234',
    'find=deadbeef',
    'name=service-*&branch=main&phase=cancelled',
  ];
}

function commitOf(at: number): string {
  return (Math.imul(at + 1, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0').repeat(5);
}

/** Yields runs of five modules, each with its own commit and parameters. One in 19 has failed. */
function* rowsOf(runs: number, now: number): Generator<Row> {
  for (let at = 0; at < runs; at++) {
    const submittedAt = Math.floor(now - SPAN_MS + (at * SPAN_MS) / runs);
    const name = at % RARE_EVERY === 0 ? 'monthly' : `service-${at % 20}`;
    const phase = at % 19 === 0 ? 'failed' : 'succeeded';
    const shortId = (at + 32 ** 4).toString(32);
    const failure = { module: 'test', code: 'MODULE_EXIT', message: 'exited with code 1' };
    const branch = at % 3 === 0 ? 'main' : `feature/${at % 997}`;
    const commit = commitOf(at);
    const summary: StoredSummary = {
      runId: `${shortId}-${CELL}` as RunId,
      shortId,
      name,
      phase,
      submittedAt,
      startedAt: submittedAt + 20,
      finishedAt: submittedAt + 30_000,
      reason: phase === 'failed' ? 'test failed' : '',
      rerunOf: '',
      startedBy: `trigger ${name}`,
      trigger: { name, kind: 'webhook', time: submittedAt },
      git: { branch, tag: '', commit, dirty: false },
      ...(phase === 'failed' && { failure }),
      params: { region: 'eu-west', ticket: String(at) },
      paramsOmitted: 0,
      moduleList: ['fetch', 'lint', 'build', 'test', 'publish'].map((module) => ({
        name: module,
        phase: module === 'test' ? phase : 'succeeded',
        durationMs: 5000 + (at % 1000),
      })),
      modulesOmitted: 0,
    };
    const key = commit.slice(0, 16);
    yield rowOf(summary, [key], { isDecisive: phase === 'succeeded', version: 1 });
  }
}

/** Makes a data directory whose cluster has only a history. */
async function restoreHistory(
  dataDir: string,
  runs: number,
  now: number,
): Promise<HistorySegment[]> {
  const blobs = `${dataDir}-blobs`;
  const store = new DirectoryBlobStore(blobs);
  const added: HistorySegment[] = [];
  for (const rows of groupsOf(rowsOf(runs, now))) {
    const { bytes, ...facts } = encodeSegment(String(added.length), rows);
    const cid = cidOf('raw', createHash('sha256').update(bytes).digest());
    await promisify(store.write.bind(store))(cid, bytes);
    await promisify(store.sync.bind(store))(cid);
    added.push({ cid, size: bytes.length, ...facts });
  }
  store.close();

  const state = createCell(cellHooks);
  const founder = nodeId('founder');
  apply(state, 1, { type: 'genesis', cellId: CELL, clusterName: 'bench', createdAt: now, founder });
  apply(state, 2, { type: 'level', now, level: LEVEL });
  const unchanged = { removed: [], storedIndex: 0, purgedIndex: 0, dropped: NO_PERIOD };
  apply(state, 3, { type: 'archive', now, added, ...unchanged });
  const sections = runToCompletion((slice) => new SnapshotImage().encode(state, slice));
  const records = sections.map((section) => recordOf('section', section));
  await restoreBackup(encodeBackup([...records, recordOf('summary', '{}')]), dataDir, {}, now);
  rmSync(join(dataDir, 'blobs'), { recursive: true });
  renameSync(blobs, join(dataDir, 'blobs'));
  return added;
}
