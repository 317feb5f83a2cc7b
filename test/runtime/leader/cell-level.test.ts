/**
 * Goal: the protocol level rises once all members are upgraded, and older nodes cannot become
 * members afterwards.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import { memberId, nodeId } from '../../../src/core/lib/ids.ts';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { CellLevel } from '../../../src/runtime/leader/cell-level.ts';
import type { ProposalDone } from '../../../src/runtime/member/proposals.ts';
import type { Replica } from '../../../src/runtime/member/replica.ts';
import { Stage } from '../../../sim/runner/stage.ts';
import { TestCell } from '../../core/cell/support/cells.ts';
import { FakeContext } from '../fake-context.ts';

const [self, one, two] = [nodeId('self'), nodeId('one'), nodeId('two')];
const members = [self, one, two].map((node) => memberId(node, 'disk'));

class Fixture {
  readonly fake = new FakeContext();
  readonly cell = new TestCell();
  readonly level: CellLevel;
  /** Proposals that are not committed yet. */
  readonly open: (() => void)[] = [];

  constructor() {
    this.fake.connected.add(one).add(two);
    const replica = {
      state: this.cell.state,
      stamp: () => this.cell.now,
      propose: (command: Command, done: ProposalDone) =>
        void this.open.push(() =>
          done({ reply: this.cell.apply(command), index: this.cell.index }),
        ),
    };
    this.level = new CellLevel(this.fake.context, replica as unknown as Replica);
  }

  /** Calls `look` every 250 ms for `ms`. Returns whether the level was being raised at the end. */
  pass(ms: number): boolean {
    let raising = false;
    for (let at = 0; at <= ms; at += 250) {
      this.fake.pass(250);
      raising = this.level.look(members);
    }
    return raising;
  }
}

test("the leader raises the cell's level once all members are upgraded and have been online for a while", () => {
  const fixture = new Fixture();
  fixture.fake.levels.set(two, LEVEL_MIN);
  assert.equal(fixture.pass(60_000), false);
  fixture.fake.levels.delete(two);
  assert.equal(fixture.pass(5_000), false);
  fixture.fake.connected.delete(one);
  assert.equal(fixture.pass(60_000), false, 'nobody knows with which version it comes back');
  fixture.fake.connected.add(one);
  assert.equal(fixture.pass(11_000), true);
  assert.equal(fixture.open.length, 1);
  assert.equal(fixture.cell.state.level, LEVEL_MIN);
  fixture.open.pop()!();
  assert.equal(fixture.cell.state.level, LEVEL);
  assert.equal(fixture.pass(60_000), false);
  assert.equal(fixture.open.length, 0);
});

test('a node that is too old for the log format cannot replicate the log, and is reported once', () => {
  const fixture = new Fixture();
  fixture.fake.levels.set(two, LEVEL_MIN);
  assert.ok(fixture.level.isUnderstoodBy(two));
  fixture.cell.apply({ type: 'level', level: LEVEL });
  assert.equal(fixture.level.isUnderstoodBy(two, '0.0.1'), false);
  assert.equal(fixture.level.isUnderstoodBy(two, '0.0.1'), false);
  assert.ok(fixture.level.isUnderstoodBy(one));
  assert.ok(fixture.level.isUnderstoodBy(self));
  assert.deepEqual(
    fixture.fake.notes.map(({ event }) => event),
    ['node-too-old'],
  );
  fixture.fake.connected.delete(two);
  assert.ok(fixture.level.isUnderstoodBy(two), 'it may come back with another version');
});

test('a member that cannot apply the log exits instead of diverging', () => {
  const stage = new Stage({ seed: '1', mutants: new Set() }, { nodes: 1 });
  stage.form();
  const { leader } = stage;
  stage.call(leader, (replica) =>
    replica.propose({ type: 'level', now: replica.stamp(), level: LEVEL + 1 }),
  );
  stage.cluster.run(1000);
  assert.match(stage.cluster.violation?.message ?? '', /needs a newer version of Skein/);
  assert.equal(leader.state, 'down');
});
