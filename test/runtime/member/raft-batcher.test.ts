/** Tests which Raft messages are sent at the end of a turn, and which are delayed for batching. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { CellEvent } from '../../../src/core/cell/spec/types.ts';
import {
  memberId,
  nodeId,
  type CellId,
  type MemberId,
  type RunId,
} from '../../../src/core/lib/ids.ts';
import type { RaftMessage } from '../../../src/core/raft/types.ts';
import { decodeRaft, withNodes } from '../../../src/protocol/raft-codec.ts';
import { RaftBatcher, type Sender } from '../../../src/runtime/member/raft-batcher.ts';
import { FakeContext } from '../fake-context.ts';

const cell = 'c'.repeat(32) as CellId;
const self = memberId(nodeId('self'), 's');
const a = memberId(nodeId('a'), 's');
const b = memberId(nodeId('b'), 's');

const ofRun = { runId: 'r' as RunId, run: 5, at: 0 };
const submitted: CellEvent = { type: 'runSubmitted', ...ofRun };
const claimed: CellEvent = {
  type: 'module',
  ...ofRun,
  module: 0,
  phase: 'claimed',
  fence: 1,
  session: 1,
  attempt: 1,
  note: '',
};
const final: CellEvent = { type: 'runFinal', ...ofRun, phase: 'succeeded' };
const timeoutNow: RaftMessage = { type: 'timeoutNow', term: 1, lastIndex: 1, lastTerm: 1 };

/** A leader with the followers a and b, as `RaftBatcher` sees it. */
class Leader {
  readonly fake = new FakeContext();
  readonly mail: RaftBatcher;
  /** The maximum delay of an append. */
  readonly waitMs = Math.min(20, this.fake.context.timing.heartbeatMs / 5);
  voters = [self, a, b];
  reads = 0;
  #last = 0;
  #round = 0;
  #answered: readonly MemberId[] = [];

  constructor() {
    for (const name of ['a', 'b']) this.fake.connected.add(nodeId(name));
    const sender = () => ({
      commitIndex: this.#last,
      config: { voters: this.voters },
      load: { reads: this.reads },
      progress: () =>
        [a, b].map((member) => ({
          member,
          matchIndex: this.#answered.includes(member) ? this.#last : this.#last - 1,
        })),
    });
    this.mail = new RaftBatcher(this.fake.context, cell, self, sender as unknown as () => Sender);
  }

  /** Commits the last entry with these members' acknowledgements, and notifies both followers. */
  commit(answered: readonly MemberId[], ...entries: CellEvent[][]): void {
    this.#answered = answered;
    for (const events of entries) this.mail.committed(this.#last, events);
    this.append(0);
  }

  append(count: number, dataBytes = 1): void {
    const prevIndex = this.#last;
    const entries = Array.from({ length: count }, () => ({
      index: ++this.#last,
      term: 1,
      kind: 'command' as const,
      data: new Uint8Array(dataBytes),
    }));
    const same = { term: 1, prevIndex, prevTerm: 1, entries, commit: prevIndex, sentAt: 0 };
    for (const to of [a, b]) this.mail.send(to, { type: 'append', ...same, round: ++this.#round });
  }

  /**
   * Runs one step of a chain: a commit acknowledged by these members, followed by the next entry.
   */
  step(...answered: MemberId[]): string[] {
    return this.turn(() => {
      this.commit(answered, [claimed]);
      this.append(1);
    });
  }

  turn(work: () => void): string[] {
    this.fake.process.defer(work);
    return this.pass(0);
  }

  /** Advances time and returns the messages sent, where `a 2` is an append of two entries to a. */
  pass(ms: number): string[] {
    this.fake.pass(ms);
    return this.fake.sent.splice(0).map((sent) => {
      const { to, message } = withNodes(decodeRaft(sent.bytes), nodeId('self'), sent.to);
      const what = message.type === 'append' ? message.entries.length : message.type;
      return `${to === a ? 'a' : 'b'} ${what}`;
    });
  }
}

/** Returns a leader that is committing rapidly without needing b. */
function inChain(): Leader {
  const leader = new Leader();
  assert.deepEqual(leader.step(a), ['a 1', 'b 1'], 'the first entries after a pause go to all');
  assert.deepEqual(leader.step(a), ['a 1']);
  return leader;
}

test('Raft messages are batched per event loop iteration, and superseded ones are dropped', () => {
  const { fake, mail } = new Leader();
  const reply = (index: number): RaftMessage => ({
    type: 'appendReply',
    term: 1,
    ok: true,
    index,
    hintTerm: 0,
    sentAt: index,
    round: index,
  });
  fake.process.defer(() => {
    for (const message of [reply(1), reply(2), timeoutNow]) mail.send(a, message);
    assert.equal(fake.sent.length, 0);
  });
  fake.pass();
  assert.deepEqual(
    fake.sent.map((sent) => withNodes(decodeRaft(sent.bytes), nodeId('self'), sent.to)),
    [reply(2), timeoutNow].map((message) => ({ cell, from: self, to: a, message })),
  );
});

test('commit updates are batched when a run starts, but sent immediately when it finishes', () => {
  const leader = new Leader();
  const news = (...entries: CellEvent[][]) => leader.turn(() => leader.commit([a, b], ...entries));
  assert.deepEqual(news([submitted], [claimed]), []);
  assert.deepEqual(
    leader.turn(() => leader.append(1)),
    ['a 1', 'b 1'],
  );
  assert.deepEqual(leader.pass(leader.waitMs), []);
  assert.deepEqual(news([submitted], [claimed]), []);
  assert.deepEqual(leader.pass(1), ['a 0', 'b 0'], 'or alone after a millisecond');
  assert.deepEqual(news([claimed]), []);
  assert.deepEqual(leader.pass(leader.waitMs - 1), []);
  assert.deepEqual(leader.pass(1), ['a 0', 'b 0']);
  assert.deepEqual(news([claimed], [final]), ['a 0', 'b 0']);
  assert.deepEqual(news([]), ['a 0', 'b 0'], 'a change of members, say');
});

test('the leader does not delay commit updates while a read is pending', () => {
  const leader = new Leader();
  leader.reads = 1;
  assert.deepEqual(
    leader.turn(() => leader.commit([a], [submitted])),
    ['a 0', 'b 0'],
  );
});

test('the leader briefly delays entries for a follower that is not needed for the quorum', () => {
  const leader = inChain();
  assert.deepEqual(leader.pass(leader.waitMs - 1), []);
  assert.deepEqual(leader.step(a), ['a 1']);
  assert.deepEqual(leader.pass(1), ['b 2']);
  assert.deepEqual(leader.step(b), ['a 1', 'b 1'], 'b has answered first');
});

test('the leader never delays sending entries to its preferred successor', () => {
  const leader = new Leader();
  for (let i = 0; i < 3; i += 1) assert.deepEqual(leader.step(b), ['a 1', 'b 1']);
  leader.voters = [b, a, self];
  assert.deepEqual(leader.step(b), ['a 1', 'b 1']);
  assert.deepEqual(leader.step(b), ['b 1']);
});

test('Raft messages are not batched when commits are rare, both followers are needed, or there is only one voter', () => {
  const slowDisk = new Leader();
  const seldom = new Leader();
  const twoMachines = new Leader();
  twoMachines.voters = [self];
  for (let i = 0; i < 3; i += 1) {
    assert.deepEqual(slowDisk.step(a, b), ['a 1', 'b 1']);
    assert.deepEqual(twoMachines.step(), ['a 1', 'b 1']);
    assert.deepEqual(seldom.step(a), ['a 1', 'b 1']);
    assert.deepEqual(seldom.pass(seldom.waitMs), []);
  }
});

test('delayed entries are sent within a millisecond of a run being submitted', () => {
  const leader = inChain();
  leader.turn(() => leader.commit([a], [submitted]));
  assert.deepEqual(leader.step(a), ['a 1']);
  assert.deepEqual(leader.pass(1), ['b 2']);
});

test('batched Raft messages are flushed when a run ends, an entry is large or leadership is transferred', () => {
  const [ending, large, handing] = [inChain(), inChain(), inChain()];
  assert.deepEqual(ending.turn(() => ending.commit([a], [final])).toSorted(), ['a 0', 'b 1']);
  assert.deepEqual(large.turn(() => large.append(1, 16 * 1024)).toSorted(), ['a 1', 'b 2']);
  assert.deepEqual(
    handing.turn(() => handing.mail.send(b, timeoutNow)),
    ['b 1', 'b timeoutNow'],
  );
});
