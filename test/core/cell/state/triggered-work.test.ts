/** Which modules the side that has taken over leaves to the other side. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { isHeldForOtherSide } from '../../../../src/core/cell/state/lineage/triggered-work.ts';
import type { CellState } from '../../../../src/core/cell/state/state.ts';
import { succeed } from '../../../../src/core/cell/successor.ts';
import type { CellId, NodeId } from '../../../../src/core/lib/ids.ts';
import { BacklogCell, taskRun } from '../support/backlog-cell.ts';
import type { ModuleSketch } from '../support/cells.ts';

/** Returns whether a job from before a takeover is held, after `change` has made it another run. */
function isHeld(
  sketch: ModuleSketch,
  change: (spec: RunSpec) => object = () => ({}),
  {
    level,
    isNew,
    merge,
  }: { level?: number; isNew?: boolean; merge?: (run: number) => object } = {},
): boolean {
  const cell = new BacklogCell(taskRun('mail', sketch));
  cell.start({ storeFrom: 100 });
  const state: CellState = cell.state;
  const succession = { cellId: 'next' as CellId, absent: ['leader' as NodeId], yields: false };
  succeed(state, { ...succession, agreed: state.appliedIndex, level: state.level });
  const [run] = state.runs.values();
  Object.assign(run!, { spec: { ...run!.spec, ...change(run!.spec) } });
  if (isNew) Object.assign(run!, { submittedAt: state.now + 1 });
  for (const other of merge ? state.lineage.divergedCells.values() : [])
    Object.assign(other, { sharesNewWork: true, ...merge!(run!.number) });
  if (level !== undefined) state.level = level;
  return isHeldForOtherSide(state, run!.modules[0]!);
}

const ofKind =
  (kind: string, commit = '') =>
  ({ trigger, occasion }: RunSpec) => ({
    trigger: { ...trigger, kind },
    occasion: { ...occasion, subject: { ...occasion!.subject, commit } },
  });

test('holds a job unless it is cached or says that it has no effects', () => {
  assert.deepEqual(
    [{}, { cache: true as const }, { hasNoEffects: true }].map((sketch) => isHeld(sketch)),
    [true, false, false],
  );
});

test('holds times, files and earlier deliveries, but no push and no new delivery', () => {
  for (const kind of ['schedule', 'files', 'webhook']) assert.ok(isHeld({}, ofKind(kind)), kind);
  assert.ok(isHeld({}, ofKind('schedule', 'abc'), { isNew: true }));
  assert.ok(!isHeld({}, ofKind('webhook', 'abc')));
  assert.ok(!isHeld({}, ofKind('webhook'), { isNew: true }));
});

test('after an interrupted merge, holds a new delivery only if that merge may have brought it', () => {
  const held = (merge: (run: number) => object) =>
    isHeld({}, ofKind('webhook'), { isNew: true, merge });
  const having = (...runs: number[]) => ({ imports: { runs: new Set(runs), triggers: new Set() } });
  assert.deepEqual([held(() => ({})), held(having), held(() => having())], [true, true, false]);
});

test('holds a submitted run only if it has the options of a job', () => {
  assert.ok(!isHeld({}, () => ({ trigger: undefined })));
  assert.ok(isHeld({}, () => ({ trigger: undefined, unique: 'u' })));
});

test('decides as the previous release does until the level is raised', () => {
  assert.ok(!isHeld({}, undefined, { level: LEVEL_MIN }));
});
