/** Cells that were one, or become one, for tests of lineage and merges. */
import assert from 'node:assert/strict';
import {
  householdPlain,
  runParcel,
  senderOf,
  tablesParcel,
} from '../../../src/core/cell/merge/import.ts';
import { homeOf, homesOf } from '../../../src/core/cell/state/lineage.ts';
import { TABLES_LEVEL } from '../../../src/core/cell/spec/level.ts';
import { fromSections, stateHash, toSections } from '../../../src/core/cell/snapshot/snapshot.ts';
import type { CellState } from '../../../src/core/cell/state/state.ts';
import { succeed } from '../../../src/core/cell/successor.ts';
import { cellId, nodeId, type CellId } from '../../../src/core/lib/ids.ts';
import type { Plain } from '../../../src/core/lib/plain.ts';
import { encodePlain } from '../../../src/protocol/plain-codec.ts';
import { hooks, TestCell } from './cells.ts';

export const successor = cellId('ffeeddccbbaa99887766554433221100');

/** The same cell in another memory, as a copy of its log makes it. */
export function copyOf({ state, now, index }: TestCell): TestCell {
  const copy = new TestCell(false);
  const { header, runs } = toSections(state);
  copy.state = fromSections(
    header,
    runs.map((run) => run.plain()),
    hooks,
  );
  return Object.assign(copy, { now, index });
}

export function goOn(
  cell: TestCell,
  absent: readonly string[],
  { name = successor, ...more }: { yields?: boolean; agreed?: number; name?: CellId } = {},
): void {
  succeed(cell.state, {
    cellId: name,
    agreed: 0,
    absent: absent.map(nodeId),
    yields: false,
    level: 3,
    ...more,
  });
  cell.index = cell.state.appliedIndex;
}

/** What comes before its runs. */
export function household(absent: readonly string[], from?: CellState): Plain {
  const sender =
    from === undefined ? { position: 0, now: 0, partedAt: 0, level: 0 } : senderOf(from, from.now);
  return householdPlain(sender, {
    absent: absent.map(nodeId),
    exclusive: true,
    requests: Array.from(from?.requests ?? [], ([key, { run, at, home }]) => ({
      key,
      at,
      ...(home ?? homeOf(from!, run)),
      isKept: from!.runs.has(run),
    })),
    requestHorizon: from?.requestHorizon ?? 0,
    nodeNames: [],
    drained: [...(from?.drained ?? [])],
    queuePaused: from?.queuePaused ?? null,
    rivals: [...(from?.kin.rivals.values() ?? [])],
  });
}

/** Everything that `from` has is given to `to`. */
export function handOver(from: CellState, to: TestCell, cell = from.cellId as CellId): void {
  const { runs } = toSections(from);
  const parcels: Plain[] = [
    household(['a'], from),
    ...(Math.min(from.level, to.state.level) < TABLES_LEVEL
      ? []
      : [tablesParcel(senderOf(from, from.now), from)]),
    ...runs.map((run) => runParcel(senderOf(from, from.now), homesOf(from, run.run), run.plain())),
  ];
  for (const [number, parcel] of parcels.entries()) {
    const reply = to.apply({
      type: 'adopt',
      cell,
      key: String(number),
      part: 0,
      parts: 1,
      bytes: encodePlain(parcel),
    });
    assert.deepEqual(reply, { type: 'ok' });
  }
}

export function isWhole({ state }: TestCell): void {
  const { header, runs } = toSections(state);
  const again = fromSections(
    header,
    runs.map((run) => run.plain()),
    hooks,
  );
  assert.equal(stateHash(again), stateHash(state));
}
