import assert from 'node:assert/strict';
import test from 'node:test';
import { isOlder } from '../../../../src/core/cell/rules/requests/group-order.ts';
import { stateHash } from '../../../../src/core/cell/snapshot/snapshot.ts';
import type { Reply } from '../../../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import {
  rememberFile,
  seenCount,
  seenIn,
} from '../../../../src/features/triggers/core/seen-files.ts';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { Hasher } from '../../../../src/core/lib/hash.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import {
  FILE_TRIGGERS_MAX,
  SEEN_FILES_MAX,
  type FilesTrigger,
} from '../../../../src/records/automation/files.ts';
import { LIVE_RUNS_PER_TRIGGER_MAX } from '../../../../src/records/automation/trigger-limits.ts';
import { listTriggers } from '../../../../src/features/triggers/runtime/views.ts';
import {
  fileAdmission,
  watchedTriggers,
  watchRevision,
} from '../../../../src/features/triggers/runtime/watch-queries.ts';
import { module, spec, start, TestCell } from '../../../core/cell/support/cells.ts';
import { copyOf, goOn, handOver } from '../../../core/cell/support/halves.ts';

const [HERE, THERE] = ['00000001', '00000002'];
const name = 'scans';

function put(cell: TestCell, more: Partial<FilesTrigger> = {}, key = name): Reply {
  const times = { settledMs: 1000, pollMs: 1000 };
  const files = { path: '/in', glob: ['*'], ...times, param: 'f', labels: [], node: 'a', ...more };
  const value = encodeValue('triggers', {
    on: { schedule: [], overlap: 'default', catchUpMs: 0, files },
    spec: encodeStoredRun(spec([module('m')])),
    by: '',
    placeholders: [],
  });
  return cell.apply({ type: 'trigger', wall: start, action: 'put', name: key, row: '', value });
}

function withTrigger(more: Partial<FilesTrigger> = {}): { cell: TestCell; row: string } {
  const cell = new TestCell();
  assert.equal(put(cell, more).type, 'ok');
  return { cell, row: cell.state.tables.triggers.rows.get(name)![0]!.id };
}

function change(cell: TestCell, row: string, action: 'pause' | 'resume' | 'remove'): void {
  const value = action === 'pause' ? encodeValue('triggerPauses', { reason: '', by: '' }) : '';
  assert.equal(cell.apply({ type: 'trigger', wall: start, action, name, row, value }).type, 'ok');
}

function digestOf(path: string): string {
  return new Hasher().text(path).hex().slice(16);
}

/** @returns `fired`, `duplicate`, or why the file started no run. */
function fire(cell: TestCell, path: string, place = HERE, digest = digestOf(path)): string {
  const { id: row, versions } = cell.state.tables.triggers.rows.get(name)![0]!;
  const reply = cell.apply({
    type: 'fire',
    wall: ++cell.now,
    name,
    row,
    version: versions[0].id,
    kind: 'files',
    occasion: path,
    spec: '',
    file: { digest, place },
  });
  if (reply.type === 'run') return reply.duplicate ? 'duplicate' : 'fired';
  return reply.type === 'skipped' ? reply.reason : reply.type;
}

test('a trigger remembers processed files after an edit, a snapshot and the loss of its history', () => {
  const { cell } = withTrigger();
  assert.deepEqual([fire(cell, 'a'), fire(cell, 'a', THERE)], ['fired', 'duplicate']);
  put(cell, { path: '/elsewhere' });
  const copy = copyOf(cell);
  assert.equal(stateHash(copy.state), stateHash(cell.state));
  copy.state.requests.clear();
  copy.state.tables.triggerProgress.rows.clear();
  assert.deepEqual([fire(copy, 'a'), fire(copy, 'b')], ['duplicate', 'fired']);
  assert.equal(fire(copy, 'c', HERE, 'not a digest'), 'error');
});

test('a trigger marks a file as processed only after starting a run for it', () => {
  const { cell, row } = withTrigger();
  const admission = () => fileAdmission(cell.state, { trigger: row, digests: [digestOf('a')] });
  change(cell, row, 'pause');
  assert.equal(fire(cell, 'a'), 'paused');
  assert.deepEqual(admission(), { seen: [], seenCount: 0, capacity: 0 });
  change(cell, row, 'resume');
  for (let at = 0; at < LIVE_RUNS_PER_TRIGGER_MAX; at++) fire(cell, `f${at}`);
  assert.deepEqual([fire(cell, 'a'), admission().capacity], ['full', 0]);
  cell.apply({ type: 'cancel', run: [...cell.state.runs.keys()][0]!, reason: '' });
  assert.deepEqual([admission().capacity, fire(cell, 'a')], [1, 'fired']);
  assert.deepEqual(admission().seen, [digestOf('a')]);
});

test("a merge combines both sides' lists of processed files unless the trigger was removed", () => {
  const { cell, row } = withTrigger();
  const other = copyOf(cell);
  goOn(other, ['a']);
  for (let at = 0; at < 300; at++) {
    const [digest, place] = [digestOf(`f${at}`), at % 2 === 0 ? HERE : THERE];
    if (at < 200) rememberFile(cell.state, row, { digest, place });
    if (at >= 100) rememberFile(other.state, row, { digest, place: THERE });
  }
  const [first, second] = [copyOf(cell), copyOf(other)];
  handOver(other.state, first);
  handOver(cell.state, second);
  assert.equal(seenCount(first.state, row), 300);
  assert.deepEqual(first.state.tables.triggerFiles, second.state.tables.triggerFiles);
  change(other, row, 'remove');
  handOver(cell.state, other);
  assert.equal(other.state.tables.triggerFiles.rows.size, 0);
});

test("clearing a trigger's file history is idempotent and affects only the given location", () => {
  const { cell, row } = withTrigger();
  fire(cell, 'a');
  fire(cell, 'b', THERE);
  const digests = ['a', 'b'].map(digestOf);
  const forget = { type: 'forgetFiles', row, place: HERE, digests, write: 'w' } as const;
  cell.apply(forget);
  assert.deepEqual([seenCount(cell.state, row), seenIn(cell.state, row, HERE)], [1, []]);
  fire(cell, 'a');
  cell.apply(forget);
  assert.deepEqual(seenIn(cell.state, row, HERE), [digestOf('a')]);
});

test('a trigger rejects new files once its list of processed files is full', () => {
  const { cell, row } = withTrigger();
  const entries = `${'0'.repeat(16)}:${HERE},`.repeat(SEEN_FILES_MAX - 1);
  const version = { id: '', count: 1, value: JSON.stringify([entries]), replaced: [] };
  cell.state.tables.triggerFiles.rows.set(`${row}/00`, [{ id: '', at: 0, versions: [version] }]);
  assert.deepEqual(
    ['a', 'b', 'a'].map((path) => fire(cell, path)),
    ['fired', 'refused', 'duplicate'],
  );
  assert.equal(fileAdmission(cell.state, { trigger: row, digests: [] }).capacity, 0);
});

test('existing file triggers can still be edited when the trigger limit is reached', () => {
  const { cell } = withTrigger();
  for (let at = 1; at < FILE_TRIGGERS_MAX; at++) assert.equal(put(cell, {}, `t${at}`).type, 'ok');
  assert.equal(put(cell, {}, 'one more').type, 'error');
  assert.equal(put(cell, { path: '/other' }).type, 'ok');
});

test("a trigger's status shows which nodes watch for files and why the others do not", () => {
  const { cell, row } = withTrigger({ labels: ['nas'] });
  const watch = () => listTriggers(cell.state)[0]!.watch;
  cell.open('a');
  const none = 'no node watches, because none that is online has the labels nas';
  assert.deepEqual(watch(), { watchers: [], seen: 0, problems: [none] });
  for (const node of 'bcd')
    cell.open(node, { capabilities: { labels: { nas: '' }, slots: node === 'c' ? 0 : 1 } });
  cell.apply({ type: 'nodeDrain', node: nodeId('d'), on: true });
  cell.apply({ type: 'watcher', name, row, node: 'b', problem: 'cannot read /in' });
  assert.deepEqual(watch(), {
    watchers: ['node-b'],
    seen: 0,
    problems: [
      'node-b: cannot read /in',
      'node-c does not watch, because it runs no modules (--slots 0)',
      'node-d does not watch, because it is drained',
    ],
  });
  assert.deepEqual(watchedTriggers(cell.state, 'd'), []);
});

test('the watch revision changes when a trigger or watcher changes, but not when a file arrives', () => {
  const { cell, row } = withTrigger();
  const changes = (act: () => unknown): boolean => {
    const before = watchRevision(cell.state);
    act();
    return watchRevision(cell.state) !== before;
  };
  assert.ok(!changes(() => fire(cell, 'a')));
  assert.ok(changes(() => put(cell, { glob: ['*.pdf'] })));
  assert.ok(changes(() => cell.apply({ type: 'watcher', name, row, node: 'a', problem: 'x' })));
  assert.ok(changes(() => cell.apply({ type: 'nodeDrain', node: nodeId('a'), on: true })));
  change(cell, row, 'remove');
  assert.deepEqual(
    [watchRevision(cell.state), cell.state.tables.triggerWatchers.rows.size],
    ['', 0],
  );
});

test("a merge orders a trigger's runs from oldest to newest", () => {
  const { cell } = withTrigger();
  for (const path of 'abcdefgh') fire(cell, path);
  const runs = [...cell.state.runs.values()];
  assert.equal(runs.length, 8);
  for (const [at, run] of runs.entries())
    for (const [otherAt, other] of runs.entries())
      assert.equal(isOlder(cell.state, run, other), at < otherAt);
});
