/**
 * Goal: entries are applied once and in order. Entries behind a large one wait, while the event
 * loop keeps running.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { stateHash } from '../../../src/core/cell/snapshot/snapshot.ts';
import { createCell, withoutParts, type CellState } from '../../../src/core/cell/state/state.ts';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import type { Slice } from '../../../src/core/lib/slice.ts';
import type { Entry } from '../../../src/core/raft/types.ts';
import { Applier } from '../../../src/runtime/member/applier.ts';
import { PendingReads } from '../../../src/runtime/member/pending-reads.ts';
import { restoreImage, SnapshotImage } from '../../../src/runtime/member/snapshot-image.ts';
import { cellName, module, spec, start } from '../../core/cell/support/cells.ts';
import { over } from '../../core/cell/support/foreach-cells.ts';
import { FakeContext } from '../fake-context.ts';

const genesis: Command = {
  type: 'genesis',
  cellId: cellName,
  clusterName: 'test',
  createdAt: start,
  founder: nodeId('a'),
};
const submit = (requestKey: string, modules: number): Command => ({
  type: 'submit',
  now: start,
  requestKey,
  spec: spec(Array.from({ length: modules }, (_, i) => module(`m${i}`))),
});
const drain: Command = { type: 'nodeDrain', now: start, node: nodeId('a'), on: true };

class Fixture {
  readonly fake = new FakeContext();
  readonly log: string[] = [];
  readonly commands: (Command | undefined)[];
  readonly applier: Applier;
  onApplied: (index: number) => void = () => undefined;

  constructor(commands: (Command | undefined)[], entryBytes = 0) {
    this.commands = commands;
    this.applier = new Applier(this.fake.context, createCell(withoutParts), 0, {
      entry: (index): Entry => ({
        index,
        term: 1,
        kind: this.commands[index - 1] === undefined ? 'noop' : 'command',
        data: new Uint8Array(entryBytes),
      }),
      command: (entry) => this.commands[entry.index - 1]!,
      applied: (entry, command, applied) => {
        assert.equal(this.applier.index, entry.index);
        assert.equal(this.applier.state.appliedIndex, entry.index);
        this.log.push(`${entry.index} ${command?.type ?? 'noop'} ${applied?.reply.type ?? '-'}`);
        this.onApplied(entry.index);
      },
      continued: () => void this.log.push('…'),
      leads: () => true,
    });
  }
}

test('applies small log entries immediately and in order', () => {
  const { applier, log } = new Fixture([genesis, undefined, submit('a', 2), drain]);
  applier.commit(3);
  assert.deepEqual(log, ['1 genesis ok', '2 noop -', '3 submit run']);
  applier.commit(4);
  applier.commit(4);
  assert.deepEqual(log.slice(3), ['4 nodeDrain ok']);
});

test('large entries that are committed one by one share the budget of a turn', () => {
  const { applier, fake } = new Fixture([genesis, drain, drain, drain, drain], 100_000);
  for (let index = 1; index <= 5; index++) applier.commit(index);
  assert.equal(applier.index, 2);
  fake.pass();
  assert.equal(applier.index, 5);
});

test('runs that are committed one by one share the budget of a turn', () => {
  const runs = Array.from({ length: 100 }, (_, at) => submit(`key-${at}`, 1));
  const { applier, fake } = new Fixture([genesis, ...runs]);
  for (let index = 1; index <= 101; index++) applier.commit(index);
  assert.equal(applier.state.runs.size, 64);
  fake.pass();
  assert.equal(applier.state.runs.size, 100);
});

test('a slow CPU applies fewer entries in a turn', (t) => {
  const fixture = new Fixture([genesis, drain, drain, drain, drain]);
  let now = 0;
  t.mock.method(fixture.fake.context, 'now', () => now);
  fixture.onApplied = () => void (now += 20);
  fixture.applier.commit(5);
  assert.equal(fixture.applier.index, 2);
  fixture.fake.pass();
  assert.equal(fixture.applier.index, 5);
});

test('later log entries wait while a large submission is applied incrementally', () => {
  const { applier, log, fake } = new Fixture([
    genesis,
    submit('large', 5000),
    drain,
    submit('b', 1),
  ]);
  applier.commit(3);
  assert.deepEqual(log, ['1 genesis ok']);
  // Entries committed in the meantime must not overtake the large one.
  applier.commit(4);
  assert.equal(applier.state.runs.size, 0);
  fake.pass();
  const turns = log.indexOf('2 submit run') - 1;
  assert.ok(turns >= 5, `${turns} turns`);
  assert.deepEqual(
    log.filter((line) => line !== '…'),
    ['1 genesis ok', '2 submit run', '3 nodeDrain ok', '4 submit run'],
  );
  assert.equal(applier.state.runs.get(2)?.modules.length, 5000);
});

test('restoring a snapshot discards a partially applied log entry', () => {
  const { applier, log, fake } = new Fixture([genesis, submit('large', 5000), drain, drain, drain]);
  applier.commit(3);
  const other = new Fixture([genesis, undefined, undefined, drain]);
  other.applier.commit(4);
  applier.replace(other.applier.state, 4);
  fake.pass();
  applier.commit(5);
  assert.deepEqual(
    log.filter((line) => line !== '…'),
    ['1 genesis ok', '5 nodeDrain ok'],
  );
  assert.equal(applier.state.runs.size, 0);
});

test('incremental snapshot encoding runs between entries, and restarts if the state is replaced', () => {
  const { applier, log, fake } = new Fixture([genesis, submit('large', 2000), drain, drain, drain]);
  applier.commit(2);
  fake.pass();
  const turns: number[] = [];
  const hashes: string[] = [];
  const capture = function* (
    state: CellState,
    index: number,
    slice: Slice,
  ): Generator<undefined, void> {
    const before = stateHash(state);
    const work = new SnapshotImage().encode(state, slice);
    for (let turn = 0; ; turn += 1) {
      const next = work.next();
      assert.equal(state.appliedIndex, index);
      if (next.done === true) {
        turns.push(turn);
        hashes.push(before, stateHash(restoreImage(next.value)));
        log.push(`snapshot at ${index}`);
        return;
      }
      yield undefined;
    }
  };
  applier.between(capture);
  applier.commit(3);
  fake.pass();
  applier.between(capture);
  applier.commit(4);
  const other = new Fixture([genesis, undefined, undefined, undefined, drain]);
  other.applier.commit(4);
  applier.replace(other.applier.state, 4);
  applier.commit(5);
  fake.pass();
  assert.deepEqual(
    log.filter((line) => line !== '…'),
    [
      '1 genesis ok',
      '2 submit run',
      'snapshot at 2',
      '3 nodeDrain ok',
      'snapshot at 4',
      '5 nodeDrain ok',
    ],
  );
  assert.ok(turns[0]! >= 1, `${turns[0]} turns`);
  for (let i = 0; i < hashes.length; i += 2) assert.equal(hashes[i], hashes[i + 1]);
});

test('a stopped member applies no more log entries', () => {
  const { applier, log, fake } = new Fixture([genesis, submit('large', 5000), drain]);
  applier.commit(3);
  applier.stop();
  fake.pass();
  assert.deepEqual(log, ['1 genesis ok']);
});

test('a log entry that commits while another is being applied is applied afterwards', () => {
  const fixture = new Fixture([genesis, drain, drain, undefined]);
  fixture.onApplied = (index) => {
    if (index === 1) fixture.applier.commit(4);
  };
  fixture.applier.commit(1);
  assert.deepEqual(fixture.log, ['1 genesis ok', '2 nodeDrain ok', '3 nodeDrain ok', '4 noop -']);
});

test('a linearizable read is answered once its read index is confirmed and applied', () => {
  const reads = new PendingReads();
  const log: string[] = [];
  const ask = (name: string): number => reads.add((index) => void log.push(`${name} ${index}`));
  const [early, late, lost, refused] = [ask('early'), ask('late'), ask('lost'), ask('refused')];
  reads.confirmed(early, 5, 5);
  reads.confirmed(late, 7, 5);
  reads.failed(refused);
  reads.applied(6);
  assert.deepEqual(log, ['early 5', 'refused undefined']);
  reads.applied(7);
  reads.confirmed(lost, 9, 7);
  reads.failAll();
  reads.applied(9);
  assert.deepEqual(log, ['early 5', 'refused undefined', 'late 7', 'lost undefined']);
});

test('the expansion of a long list ends its turn, and its memos are filled before the next entry', () => {
  const values = Array.from({ length: 5000 }, (_, at) => at);
  const each = module('each', [], over({ type: 'list', values }));
  const long: Command = { type: 'submit', now: start, requestKey: 'long', spec: spec([each]) };
  const fixture = new Fixture([genesis, long, drain]);
  const hashes: string[] = [];
  fixture.onApplied = () => {
    for (const run of fixture.applier.state.runs.values()) hashes.push(run.modules[0]!.inputsHash);
  };
  fixture.applier.commit(3);
  assert.equal(fixture.log.at(-1), '2 submit run');
  fixture.fake.pass();
  assert.deepEqual(
    hashes.map((hash) => hash !== ''),
    [false, true],
  );
});

test('is preparing from the entry that expands a long list until its memos are filled', () => {
  const values = Array.from({ length: 2500 }, (_, at) => at);
  const long = spec([module('each', [], over({ type: 'list', values }))]);
  const commands: Command[] = [
    genesis,
    { type: 'submit', now: start, requestKey: 'long', spec: long },
  ];
  const fixture = new Fixture([...commands, drain]);
  const seen: boolean[] = [];
  fixture.onApplied = () => void seen.push(fixture.applier.isPreparing);
  fixture.applier.commit(3);
  fixture.fake.pass();
  assert.deepEqual(seen, [false, true, false]);
});

test('a backlog of small runs is applied over several turns', () => {
  const submits = Array.from({ length: 100 }, (_, at) => submit(`key-${at}`, 1));
  const { applier, fake } = new Fixture([genesis, ...submits]);
  applier.commit(101);
  assert.equal(applier.state.runs.size, 64);
  fake.pass();
  assert.equal(applier.state.runs.size, 100);
});
