/** Cells that were one, or become one, for tests of lineage and merges. */
import assert from 'node:assert/strict';
import {
  encodeMergeHeader,
  runChunk,
  senderOf,
  tablesChunk,
} from '../../../../src/core/cell/merge/chunks.ts';
import { LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';
import { originOf, originsOf } from '../../../../src/core/cell/state/lineage/lineage.ts';
import { PART_BYTES_MAX } from '../../../../src/core/cell/spec/limits.ts';
import {
  encodeBody,
  fromSections,
  stateHash,
  toSections,
} from '../../../../src/core/cell/snapshot/snapshot.ts';
import type { CellState } from '../../../../src/core/cell/state/state.ts';
import { succeed, type Succession } from '../../../../src/core/cell/successor.ts';
import { cellId, nodeId, type CellId } from '../../../../src/core/lib/ids.ts';
import type { EncodedValue } from '../../../../src/core/lib/encoded-value.ts';
import { encodeSnapshotValue } from '../../../../src/protocol/snapshot-value-codec.ts';
import { hooks, TestCell } from './cells.ts';
import { tombstoneHorizon } from '../../../../src/core/cell/state/lineage/tombstones.ts';

export const successor = cellId('ffeeddccbbaa99887766554433221100');

/** The same cell in another memory, as a copy of its log makes it. */
export function copyOf({ state, now, index }: TestCell): TestCell {
  const copy = new TestCell(false);
  const sections = toSections(state);
  copy.state = fromSections(sections.header, encodeBody(sections), hooks);
  return Object.assign(copy, { now, index });
}

export function goOn(
  cell: TestCell,
  absent: readonly string[],
  {
    name = successor,
    ...more
  }: Partial<Pick<Succession, 'yields' | 'agreed' | 'fork'>> & { name?: CellId } = {},
): void {
  succeed(cell.state, {
    cellId: name,
    agreed: 0,
    absent: absent.map(nodeId),
    yields: false,
    level: cell.state.level,
    ...more,
  });
  cell.index = cell.state.appliedIndex;
}

/** What comes before its runs. */
export function household(absent: readonly string[], from?: CellState): EncodedValue {
  const sender =
    from === undefined
      ? { position: 0, now: 0, partedAt: 0, level: LEVEL_MIN, doubted: [] }
      : senderOf(from, from.now);
  return encodeMergeHeader(sender, {
    absent: absent.map(nodeId),
    exclusive: true,
    requests: Array.from(from?.requests ?? [], ([key, { run, at, home, isJoined }]) => ({
      key,
      at,
      ...(home ?? originOf(from!, run)),
      isKept: from!.runs.has(run),
      ...(isJoined && { isJoined }),
    })),
    requestHorizon: from?.requestHorizon ?? 0,
    tombstoneHorizon: from === undefined ? 0 : tombstoneHorizon(from),
    nodeNames: [],
    drained: [...(from?.drained ?? [])],
    queuePaused: from?.queuePaused ?? null,
    divergedCells: [...(from?.lineage.divergedCells.values() ?? [])],
  });
}

/** Imports everything that `from` has into `to`. */
export function handOver(from: CellState, to: TestCell, cell = from.cellId as CellId): void {
  importChunks(to, cell, chunksOf(from));
}

/** Returns the chunks of a merge, in the order in which they are sent. */
export function chunksOf(from: CellState): EncodedValue[] {
  const { runs } = toSections(from);
  return [
    household(['a'], from),
    tablesChunk(senderOf(from, from.now), from),
    ...runs.map((run) =>
      runChunk(senderOf(from, from.now), originsOf(from, run.run), run.encode()),
    ),
  ];
}

export function importChunks(to: TestCell, cell: CellId, chunks: readonly EncodedValue[]): void {
  for (const [number, chunk] of chunks.entries()) {
    const whole = encodeSnapshotValue(chunk);
    const parts = Math.ceil(whole.length / PART_BYTES_MAX);
    for (let part = 0; part < parts; part++) {
      const bytes = whole.subarray(part * PART_BYTES_MAX, (part + 1) * PART_BYTES_MAX);
      const reply = to.apply({ type: 'adopt', cell, key: String(number), part, parts, bytes });
      assert.deepEqual(reply, { type: 'ok' });
    }
  }
}

export function isWhole({ state }: TestCell): void {
  const sections = toSections(state);
  const again = fromSections(sections.header, encodeBody(sections), hooks);
  assert.equal(stateHash(again), stateHash(state));
  assert.deepEqual(state.liveByLabel, again.liveByLabel);
  assert.deepEqual(repairNumbers(state), repairNumbers(again));
  const live = [...state.runs.values()].filter(({ summary }) => !summary);
  assert.ok(live.every((run) => state.live.has(run)));
  assert.deepEqual([state.live.size, again.live.size], [live.length, live.length]);
}

function repairNumbers({ finishedRepairs }: CellState): Map<string, Set<number>> {
  return new Map(
    Array.from(finishedRepairs, ([id, runs]) => [
      id,
      new Set([...runs].map(({ number }) => number)),
    ]),
  );
}
