/**
 * Goal: repeated session requests append one entry and each get a reply, and a node cannot open a
 * session for another.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { memberId, nodeId, type MemberId, type NodeId } from '../../../../src/core/lib/ids.ts';
import type { Command } from '../../../../src/core/cell/spec/types.ts';
import { LeaderSessions } from '../../../../src/runtime/leader/sessions/leader-sessions.ts';
import type { ProposalDone } from '../../../../src/runtime/member/proposals.ts';
import type { Replica } from '../../../../src/runtime/member/replica.ts';
import { SessionOpenings } from '../../../../src/runtime/leader/sessions/session-openings.ts';
import { capabilities, cellName, TestCell } from '../../../core/cell/support/cells.ts';
import { goOn } from '../../../core/cell/support/halves.ts';
import { FakeContext } from '../../fake-context.ts';

const node = nodeId('worker');
const member = memberId(node, 's1');

class Fixture {
  readonly fake = new FakeContext();
  readonly cell = new TestCell();
  readonly sessions = new LeaderSessions();
  readonly proposed: { readonly command: Command; readonly done: ProposalDone }[] = [];
  removed: MemberId[] = [];
  mayPlan = true;
  givenUp = false;
  readonly openings: SessionOpenings;

  constructor() {
    this.fake.connected.add(node);
    const replica = {
      state: this.cell.state,
      stamp: () => this.cell.now,
      mayPlan: () => this.mayPlan,
      evicted: (one: MemberId | '') => one !== '' && this.removed.includes(one),
      propose: (command: Command, done: ProposalDone) => this.proposed.push({ command, done }),
    };
    this.openings = new SessionOpenings({
      hasJustWoken: () => false,
      context: this.fake.context,
      replica: replica as unknown as Replica,
      sessions: this.sessions,
      hint: () => ({ cell: cellName, node: '', addresses: [] }),
      lease: () => ({}),
      givenUp: () => this.givenUp,
      heard: () => undefined,
    });
  }

  ask(
    id: number,
    more: {
      readonly member?: MemberId | '';
      readonly bootId?: string;
      readonly from?: NodeId;
      readonly tools?: Readonly<Record<string, string>>;
    } = {},
  ): void {
    const { bootId = 'b1', from = node, tools = {} } = more;
    this.openings.receive(from, {
      type: 'sessionOpen',
      id,
      cell: cellName,
      member: more.member ?? member,
      bootId,
      name: 'w',
      version: '0',
      capabilities: capabilities({ tools }),
      addresses: [],
      running: [],
    });
  }

  commit(at: number): void {
    const { command, done } = this.proposed[at]!;
    const reply = this.cell.apply(command);
    for (const event of this.cell.events) {
      if (event.type === 'sessionOpened') this.sessions.open(this.cell.state, event.session, 0);
      else if (event.type === 'sessionClosed') this.sessions.close(event.session);
    }
    done({ reply, index: this.cell.index });
  }

  get answers(): string[] {
    this.fake.pass();
    return this.fake
      .takeWork()
      .map(({ message }) =>
        message.type === 'sessionReply'
          ? `${message.id} ${message.session === 0 ? message.error || 'none' : message.session}`
          : message.type,
      );
  }
}

test('three identical requests open one session, and each gets a reply', () => {
  const fixture = new Fixture();
  fixture.ask(1);
  fixture.ask(2);
  assert.equal(fixture.proposed.length, 1);
  fixture.commit(0);
  const session = fixture.cell.index;
  fixture.ask(3);
  assert.deepEqual(fixture.answers, [`1 ${session}`, `2 ${session}`, `3 ${session}`]);
  assert.equal(fixture.proposed.length, 1);
});

test('a node marked absent gets a new session even if its old one is still open', () => {
  for (const isConfirmedOff of [false, true]) {
    const fixture = new Fixture();
    const { cell } = fixture;
    fixture.ask(1);
    fixture.commit(0);
    goOn(cell, [node]);
    if (isConfirmedOff) cell.apply({ type: 'vouch', node, by: 'an operator' });
    fixture.ask(2);
    assert.equal(fixture.proposed.length, 2);
    fixture.commit(1);
    const { absent, vouched } = cell.state.lineage.divergedCells.get(cellName)!;
    assert.deepEqual([...absent, ...vouched.keys()], []);
    fixture.ask(3);
    assert.equal(fixture.proposed.length, 2);
  }
});

test('a node that restarts or replaces its disk gets a new session even if an earlier request is pending', () => {
  const fixture = new Fixture();
  fixture.ask(1);
  fixture.ask(2, { member: memberId(node, 's2') });
  fixture.ask(3, { member: memberId(node, 's2'), bootId: 'b2' });
  assert.equal(fixture.proposed.length, 3);
  fixture.commit(0);
  fixture.commit(1);
  fixture.proposed[2]!.done(undefined);
  assert.deepEqual(
    fixture.answers.map((answer) => answer.replace(/ \d+$/, ' open')),
    ['1 open', '2 open', '3 none'],
  );
});

test('a change in installed tools opens a new session with the new capabilities', () => {
  const fixture = new Fixture();
  fixture.ask(1);
  fixture.ask(2, { tools: { gzip: '' } });
  assert.equal(fixture.proposed.length, 2);
  fixture.commit(0);
  fixture.commit(1);
  fixture.ask(3, { tools: { gzip: '' } });
  assert.equal(fixture.proposed.length, 2);
  const [session, ...others] = fixture.cell.state.sessions.values();
  assert.deepEqual([session?.capabilities.tools, others], [{ gzip: '' }, []]);
  fixture.ask(4);
  assert.equal(fixture.proposed.length, 3);
});

test("the leader refuses a session request that uses another node's ID or comes from a removed member", () => {
  const fixture = new Fixture();
  fixture.ask(1, { member: memberId(nodeId('other'), 's1') });
  fixture.removed.push(member);
  fixture.ask(2);
  assert.deepEqual(fixture.answers, ['1 REQUEST_INVALID', '2 MEMBER_REMOVED']);
  assert.equal(fixture.proposed.length, 0);
});

test('the leader does not confirm a session if its own lease has expired or the session is expiring', () => {
  const fixture = new Fixture();
  fixture.ask(1);
  fixture.commit(0);
  assert.equal(fixture.answers.length, 1);
  fixture.mayPlan = false;
  fixture.ask(2);
  fixture.mayPlan = true;
  fixture.givenUp = true;
  fixture.ask(3);
  assert.deepEqual(fixture.answers, []);
  assert.equal(fixture.proposed.length, 1);
});
