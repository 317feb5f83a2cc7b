/**
 * Goal: a subscriber receives all of a run's events in order, despite snapshots, lost messages and
 * changes of the serving node.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId, type NodeId } from '../../../../src/core/lib/ids.ts';
import { advanceEvents } from '../../../../src/core/cell/state/lineage/lineage.ts';
import type { CellState } from '../../../../src/core/cell/state/state.ts';
import type { WorkMessage } from '../../../../src/protocol/messages.ts';
import type { RunEvent } from '../../../../src/runtime/api.ts';
import {
  endTopicOf,
  EventFeed,
  newestSequence,
} from '../../../../src/runtime/client/events/event-feed.ts';
import { WatchClient, WatchServer } from '../../../../src/runtime/client/events/watch.ts';
import { cellName, module, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { FakeContext } from '../../fake-context.ts';

/** A cell whose events go to a feed, as those of a replica do. */
class Followed {
  readonly cell = new TestCell();
  readonly feed = new EventFeed();
  readonly session = this.cell.open('a');

  push(): void {
    this.feed.push(this.cell.index, this.cell.events, this.cell.state);
  }

  submit(): number {
    const run = this.cell.submit([module('one')]);
    this.push();
    return run;
  }

  claim(run: number): number {
    const fence = this.cell.claim(run, 0, this.session);
    this.push();
    return fence;
  }

  finish(run: number, fence: number): void {
    this.cell.result(run, 0, fence, succeeded());
    this.push();
  }
}

const phases = (events: readonly RunEvent[]): string[] =>
  events.map(({ type, phase }) => `${type} ${phase}`);
const rising = (events: readonly RunEvent[]): boolean =>
  events.every(({ sequence }, at) => at === 0 || sequence >= events[at - 1]!.sequence);

test('the event feed starts before a run only while it has all events since', () => {
  const followed = new Followed();
  const { feed, cell } = followed;
  const runs = [followed.submit(), followed.submit(), followed.submit()];
  for (const run of runs) followed.finish(run, followed.claim(run));
  const replayFrom = (wanted: number, awaited = 1): [first: number, ends: number] => {
    const { run, after } = feed.startBefore(wanted, awaited, cell.state);
    const heard: RunEvent[] = [];
    feed.watch(0, after, cell.state, (events) => heard.push(...events))();
    return [run, phases(heard).filter((phase) => phase === 'run succeeded').length];
  };
  assert.deepEqual(replayFrom(runs[0]!), [runs[0], 3]);
  assert.deepEqual(replayFrom(runs[0]!, 0), [cell.index + 1, 0], 'nothing is awaited');
  assert.deepEqual(replayFrom(cell.index + 100), [cell.index + 1, 0], 'the node is behind');
  feed.reset(cell.state);
  assert.deepEqual(replayFrom(runs[0]!), [cell.index + 1, 0], 'after a snapshot');

  const beforeMerge = followed.submit();
  advanceEvents(cell.state, 0);
  const afterMerge = followed.submit();
  followed.finish(afterMerge, followed.claim(afterMerge));
  assert.deepEqual(replayFrom(beforeMerge), [afterMerge, 1]);
  assert.deepEqual(replayFrom(afterMerge), [afterMerge, 1]);
});

test('the event feed reports pausing and resuming both as events and in the current state', () => {
  const followed = new Followed();
  const run = followed.submit();
  const pause = (on: boolean, reason = ''): void => {
    followed.cell.apply({ type: 'runPause', run, on, reason });
    followed.push();
  };
  const heard: RunEvent[] = [];
  followed.feed.watch(run, 0, followed.cell.state, (events) => heard.push(...events));
  pause(true, 'first');
  pause(false);
  const fence = followed.claim(run);
  pause(true, 'second');
  assert.deepEqual(
    heard.map(({ phase, note }) => `${phase} ${note}`.trim()),
    ['queued', 'paused first', 'queued', 'running', 'paused second'],
  );
  followed.feed.reset(followed.cell.state);
  const late: RunEvent[] = [];
  followed.feed.watch(run, 0, followed.cell.state, (events) => late.push(...events));
  assert.deepEqual(phases(late), ['run queued', 'module running', 'run paused']);
  pause(false);
  followed.finish(run, fence);
  assert.deepEqual(phases(late).slice(3), ['run running', 'module succeeded', 'run succeeded']);
});

test('a subscriber waiting for a run to finish receives only the final event', () => {
  const followed = new Followed();
  const [run, other] = [followed.submit(), followed.submit()];
  const watch = (): RunEvent[] => {
    const heard: RunEvent[] = [];
    followed.feed.watch(endTopicOf(run), 0, followed.cell.state, (events) => heard.push(...events));
    return heard;
  };
  const early = watch();
  followed.finish(other, followed.claim(other));
  const fence = followed.claim(run);
  assert.deepEqual(early, []);
  followed.finish(run, fence);
  for (const heard of [early, watch()]) assert.deepEqual(phases(heard), ['run succeeded']);
  followed.feed.reset(followed.cell.state);
  assert.deepEqual(phases(watch()), ['run succeeded']);
});

test('the event feed reports when a module is hedged and when one of its executions ends', () => {
  const cell = new TestCell();
  const feed = new EventFeed();
  const [a, b] = [cell.open('a'), cell.open('b')];
  const apply = (...command: Parameters<TestCell['apply']>): void => {
    cell.apply(...command);
    feed.push(cell.index, cell.events, cell.state);
  };
  const run = cell.submit([
    module('one', [], { policy: { priority: 0, limits: [], hedgeFactor: 2 } }),
  ]);
  const heard: RunEvent[] = [];
  const end = feed.watch(run, undefined, cell.state, (events) => heard.push(...events));
  apply({ type: 'claimBatch', claims: [{ run, module: 0, session: a }] });
  apply({ type: 'hedgeBatch', claims: [{ run, module: 0, session: b }] });
  const { fence } = cell.module(run, 0).hedge!;
  apply({ type: 'release', claims: [{ run, module: 0, fence }], reason: 'declined' });
  end();
  const other = cell.submit([
    module('two', [], { policy: { priority: 0, limits: [], hedgeFactor: 2 } }),
  ]);
  apply({ type: 'claimBatch', claims: [{ run: other, module: 0, session: a }] });
  apply({ type: 'hedgeBatch', claims: [{ run: other, module: 0, session: b }] });
  const late: RunEvent[] = [];
  feed.reset(cell.state);
  feed.watch(other, 0, cell.state, (events) => late.push(...events));
  const told = heard
    .filter(({ type }) => type === 'copy')
    .map(({ node, note, module: name, fence: of }) => [
      node,
      note.split(':')[0],
      name,
      of === fence,
    ]);
  assert.deepEqual(told, [
    ['node-b', 'a second copy was started', 'one', true],
    ['node-b', 'one of two copies ended', 'one', true],
  ]);
  assert.deepEqual(
    late.slice(0, 3).map(({ type, node }) => `${type} ${node}`.trim()),
    ['run', 'module node-a', 'copy node-b'],
  );
});

test("the event feed replays a run's history from any point, then streams its new events", () => {
  const followed = new Followed();
  const run = followed.submit();
  const other = followed.submit();
  const heard: RunEvent[] = [];
  const end = followed.feed.watch(run, 0, followed.cell.state, (events) => heard.push(...events));
  const fence = followed.claim(run);
  followed.claim(other);
  const late: RunEvent[] = [];
  followed.feed.watch(run, heard.at(-1)!.sequence, followed.cell.state, (events) =>
    late.push(...events),
  );
  followed.finish(run, fence);
  assert.deepEqual(phases(heard), [
    'run queued',
    'module running',
    'module succeeded',
    'run succeeded',
  ]);
  assert.deepEqual(phases(late), ['module succeeded', 'run succeeded']);
  assert.ok(rising(heard));
  end();
  followed.submit();
  assert.equal(heard.length, 4);
});

test('the event feed sends the current run state if earlier events have been compacted', () => {
  const followed = new Followed();
  const run = followed.submit();
  const heard: RunEvent[] = [];
  followed.feed.watch(run, 0, followed.cell.state, (events) => heard.push(...events));
  const before = heard.at(-1)!.sequence;
  followed.cell.result(run, 0, followed.cell.claim(run, 0, followed.session), succeeded()); // This result is never pushed, as if it had arrived in a snapshot.
  followed.feed.reset(followed.cell.state);
  assert.deepEqual(phases(heard).slice(-3), ['run queued', 'module succeeded', 'run succeeded']);
  assert.ok(rising(heard));
  assert.equal(heard.at(-1)!.sequence, newestSequence(followed.cell.state));
  assert.deepEqual(
    heard.slice(-3, -1).map(({ sequence }) => sequence),
    [before, before],
    'only the last moves a watcher on',
  );
  const known = heard.length;
  followed.feed.reset(followed.cell.state);
  assert.equal(heard.length, known, 'told once');
});

test('a lagging node does not repeat events that another node delivered', () => {
  const followed = new Followed();
  const run = followed.submit();
  const heard: RunEvent[] = [];
  followed.feed.watch(
    run,
    newestSequence(followed.cell.state) + 2 ** 21,
    followed.cell.state,
    (events) => heard.push(...events),
  );
  const fence = followed.claim(run);
  followed.finish(run, fence);
  assert.deepEqual(phases(heard), ['module succeeded', 'run succeeded'].slice(0, heard.length));
  assert.ok(!phases(heard).includes('module running'));
});

interface Pair {
  readonly followed: Followed;
  readonly server: FakeContext;
  readonly client: FakeContext;
  readonly watches: WatchClient;
  readonly watchServer: WatchServer;
  serves: CellState | undefined;
  local: boolean;
  /** Delivers the sent messages, dropping those for which `lose` returns true. */
  carry(lose?: (message: WorkMessage) => boolean): void;
}

const there = nodeId('there');
const here = nodeId('self');

function pair(): Pair {
  const followed = new Followed();
  const [server, client] = [new FakeContext({ self: 'there' }), new FakeContext()];
  server.connected.add(here);
  client.connected.add(there);
  const local = new EventFeed();
  const made: Pair = {
    followed,
    server,
    client,
    serves: followed.cell.state,
    local: false,
    watchServer: new WatchServer(server.context, followed.feed, () => made.serves),
    watches: new WatchClient(client.context, {
      target: () => ({ cell: cellName, node: there }),
      local: () => (made.local ? { feed: local, state: followed.cell.state } : undefined),
    }),
    carry: (lose = () => false) => {
      for (let round = 0; round < 4; round += 1) {
        server.pass();
        client.pass();
        for (const { message } of client.takeWork())
          if (message.type === 'watch' && !lose(message))
            server.process.run(() => made.watchServer.receive(here, message));
        for (const { message } of server.takeWork())
          if (message.type === 'watchEvents' && !lose(message))
            made.watches.receive(there, message);
      }
    },
  };
  return made;
}

function follow(made: Pair, run: number): RunEvent[] {
  const heard: RunEvent[] = [];
  made.watches.watch(run, 0, (event) => heard.push(event));
  made.carry();
  return heard;
}

function passBoth(made: Pair, ms: number): void {
  for (let at = 0; at < ms; at += 250) {
    made.client.pass(250);
    made.server.pass(250);
    made.carry();
  }
}

test('a node that stores no log still delivers all events in order', () => {
  const made = pair();
  const run = made.followed.submit();
  const heard = follow(made, run);
  made.followed.finish(run, made.followed.claim(run));
  made.carry();
  assert.deepEqual(phases(heard), [
    'run queued',
    'module running',
    'module succeeded',
    'run succeeded',
  ]);
});

test('throttles events on a slow link, and does not repeat them when the subscription is renewed', () => {
  const made = pair();
  const { followed, server } = made;
  const count = 3000;
  const run = followed.cell.submit(Array.from({ length: count }, (_, at) => module(`m${at}`)));
  followed.push();
  const heard = follow(made, run);
  passBoth(made, 1000);
  heard.length = 0;
  server.holdsMessages = true;
  followed.cell.apply({ type: 'cancel', run, reason: '' });
  followed.push();
  for (let renewal = 0; renewal < 3; renewal += 1) {
    server.pass(5000);
    made.client.pass(5000);
    for (const { message } of made.client.takeWork())
      if (message.type === 'watch') made.watchServer.receive(here, message);
    assert.ok(server.context.ports.transport.queued(here, 'work') < 200_000);
    for (const { message } of server.takeWork())
      if (message.type === 'watchEvents') made.watches.receive(there, message);
  }
  passBoth(made, 2000);
  assert.equal(heard.length, count + 1);
});

test('resends events that were lost when a connection closed', () => {
  const made = pair();
  const run = made.followed.submit();
  const heard = follow(made, run);
  made.followed.finish(run, made.followed.claim(run));
  made.carry((message) => message.type === 'watchEvents');
  made.watches.peerDown(there);
  made.watchServer.peerDown(here);
  passBoth(made, 500);
  assert.deepEqual(phases(heard).slice(-2), ['module succeeded', 'run succeeded']);
});

test('events that were silently dropped are resent when the subscription is renewed', () => {
  const made = pair();
  const run = made.followed.submit();
  const heard = follow(made, run);
  made.followed.finish(run, made.followed.claim(run));
  made.carry((message) => message.type === 'watchEvents');
  passBoth(made, 15_000);
  assert.deepEqual(phases(heard), [
    'run queued',
    'module running',
    'module succeeded',
    'run succeeded',
  ]);
});

test('an event subscriber resubscribes when the serving node reports that it lost its log', () => {
  const made = pair();
  const run = made.followed.submit();
  const heard = follow(made, run);
  made.serves = undefined;
  passBoth(made, 10_000);
  made.serves = made.followed.cell.state;
  made.followed.finish(run, made.followed.claim(run));
  passBoth(made, 1000);
  assert.deepEqual(phases(heard).slice(-2), ['module succeeded', 'run succeeded']);
});

test('a subscriber ignores events from the wrong node or after the subscription has ended', () => {
  const made = pair();
  const run = made.followed.submit();
  const heard: RunEvent[] = [];
  const end = made.watches.watch(run, 0, (event) => heard.push(event));
  made.client.pass();
  const [asked] = made.client.takeWork();
  assert.ok(asked?.message.type === 'watch');
  const { id } = asked.message;
  const event = { sequence: 1, type: 'run', phase: 'queued' } as unknown as RunEvent;
  const tell = (from: NodeId): void =>
    made.watches.receive(from, { type: 'watchEvents', id, events: [event as never], gone: false });
  tell(nodeId('stranger'));
  made.client.pass();
  assert.equal(heard.length, 0);
  tell(there);
  end();
  made.client.pass();
  assert.equal(heard.length, 0, 'it was ended before its turn');
});

test('a subscription expires on the server unless it is renewed', () => {
  const made = pair();
  const run = made.followed.submit();
  follow(made, run);
  made.server.pass(40_000);
  made.followed.claim(run);
  made.server.pass();
  assert.deepEqual(made.server.takeWork(), []);
});

test('the event feed delivers thousands of completion events in batches shared by all subscribers', () => {
  const turns: (() => void)[] = [];
  const feed = new EventFeed({ later: (turn) => turns.push(turn), stepsPerTurn: 20_000 });
  const cell = new TestCell();
  const run = cell.submit(Array.from({ length: 3000 }, (_, i) => module(`m${i}`)));
  feed.push(cell.index, cell.events, cell.state);
  const heard: (readonly RunEvent[])[][] = [[], [], []];
  for (const lists of heard)
    feed.watch(run, 0, cell.state, (events) => events.length > 0 && lists.push(events));
  for (const lists of heard) lists.splice(0);
  const told = (): number => heard[0]!.flat().length;
  cell.apply({ type: 'cancel', run, reason: '' });
  feed.push(cell.index, cell.events, cell.state);
  assert.ok(told() < 1000, 'one turn tells a part');
  let count = 0;
  for (let turn = turns.shift(); turn !== undefined; turn = turns.shift(), count++) turn();
  assert.ok(count > 5 && count < 50, `${count} turns`);
  assert.equal(heard[0]!.flat().filter(({ phase }) => phase === 'cancelled').length, 3001);
  assert.ok(rising(heard[0]!.flat()));
  for (const lists of heard.slice(1))
    assert.ok(lists.length === heard[0]!.length && lists.every((list, i) => list === heard[0]![i]));
});
