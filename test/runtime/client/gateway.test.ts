/**
 * Goal: a request reaches the leader, is retried until it is answered or times out, and ignores
 * responses from other nodes.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decode, encode } from 'cborg';
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import { nodeId, type CellId, type NodeId, type RunId } from '../../../src/core/lib/ids.ts';
import type { Command, Json, Reply } from '../../../src/core/cell/spec/types.ts';
import { SkeinError } from '../../../src/errors.ts';
import type { LeaderHint, WorkMessage } from '../../../src/protocol/messages.ts';
import { runRest } from '../../../src/records/run.ts';
import { encodedSpec, encodeSpec, type EncodedSpec } from '../../../src/protocol/spec-codec.ts';
import { WINDOW_INITIAL } from '../../../src/runtime/client/admission/window.ts';
import { Gateway } from '../../../src/runtime/client/gateway.ts';
import { keyUsed } from '../../../src/runtime/client/key-used.ts';
import type { Leader } from '../../../src/runtime/leader/leader.ts';
import { answerQuery } from '../../../src/runtime/client/queries.ts';
import { ReadFloor } from '../../../src/runtime/client/read-floor.ts';
import { SLICE_BYTES } from '../../../src/runtime/paced-sender.ts';
import { cellName, module, spec, TestCell } from '../../core/cell/support/cells.ts';
import { FakeContext } from '../fake-context.ts';

const [one, two] = [nodeId('one'), nodeId('two')];
const noHint: LeaderHint = { cell: '', node: '', addresses: [] };
const answerOk: Reply = { type: 'run', run: 5, runId: 'run-5' as RunId, duplicate: false };

class Fixture {
  readonly fake = new FakeContext();
  node: NodeId | '' = one;
  stalled = false;
  hint = noHint;
  leader: Leader | undefined;
  answer: Json | SkeinError | undefined;
  /** The log index of the state that responses come from. */
  index = 1;
  readonly floor = new ReadFloor();
  readonly done: unknown[] = [];
  readonly gateway: Gateway;

  constructor() {
    this.fake.connected.add(one).add(two);
    this.gateway = new Gateway(this.fake.context, {
      leader: () => this.leader,
      target: () => ({ cell: cellName, node: this.node }),
      hint: () => this.hint,
      hinted: (hint) => (this.node = hint.node === '' ? this.node : hint.node),
      stalled: () => this.stalled,
      upgradeWait: () => '',
      standIn: () => '',
      demandCell: () => undefined,
      isUndivided: () => true,
      leavesTo: () => false,
      storedSpec: () => undefined,
      answer: (_query, _argument, _strong, done) =>
        done(this.answer === undefined ? undefined : { index: this.index, value: this.answer }),
      floor: this.floor,
    });
  }

  submit(): void {
    this.gateway.submit(spec([module('one')]), 'key', 30_000, (error, reply) =>
      this.done.push(error?.code ?? reply),
    );
  }

  read(): void {
    this.gateway.read('runs', {}, false, 10_000, (error, answer) =>
      this.done.push(error?.code ?? answer),
    );
  }

  take<T extends WorkMessage['type']>(
    type: T,
  ): { readonly to: NodeId; readonly message: Extract<WorkMessage, { type: T }> }[] {
    this.fake.pass();
    return this.fake
      .takeWork()
      .flatMap(({ to, message }) =>
        message.type === type
          ? [{ to, message: message as Extract<WorkMessage, { type: T }> }]
          : [],
      );
  }

  /** Drains the send queue once a second. */
  overSlowLink<T extends WorkMessage['type']>(
    type: T,
    seconds: number,
  ): Extract<WorkMessage, { type: T }>[] {
    return Array.from({ length: seconds }, () => {
      this.fake.pass(1000);
      return this.take(type).map(({ message }) => message);
    }).flat();
  }

  submitLarge(slices: number): void {
    this.fake.holdsMessages = true;
    const large = { bytes: new Uint8Array(slices * SLICE_BYTES) } as EncodedSpec;
    this.gateway.submit(large, 'key', 30_000, (error, reply) =>
      this.done.push(error?.code ?? reply),
    );
  }

  reply(from: NodeId, id: number, reply: Reply | null, hint: LeaderHint = noHint): void {
    this.gateway.answered(from, { type: 'forwardReply', id, reply, hint });
  }

  readReply(from: NodeId, id: number, text: string, part = 0, parts = 1): void {
    this.gateway.answered(from, {
      type: 'readReply',
      id,
      index: this.index,
      code: '',
      message: '',
      part,
      parts,
      bytes: new TextEncoder().encode(text),
      hint: noHint,
    });
  }
}

test('a write is redirected to the new leader and completes only once', () => {
  const fixture = new Fixture();
  fixture.submit();
  const [first] = fixture.take('forward');
  assert.equal(first?.to, one);
  const { id } = first.message;
  fixture.reply(two, id, answerOk);
  assert.deepEqual(fixture.done, [], 'nobody has asked that one');
  fixture.reply(one, id, null, { cell: cellName, node: two, addresses: [] });
  fixture.fake.pass(100);
  assert.deepEqual(
    fixture.take('forward').map(({ to }) => to),
    [two],
  );
  fixture.reply(one, id, answerOk); // The first leader replies after all. It was asked, and the request key makes it the same run.
  fixture.reply(two, id, answerOk);
  assert.deepEqual(fixture.done, [answerOk]);
});

test('an unanswered write is resent, then fails with NO_LEADER or NO_QUORUM', () => {
  const fixture = new Fixture();
  fixture.submit();
  fixture.fake.pass(2200);
  assert.equal(fixture.take('forward').length, 2);
  fixture.node = '';
  fixture.fake.pass(28_000);
  assert.deepEqual(fixture.done, ['NO_LEADER']);
  fixture.stalled = true;
  fixture.submit();
  fixture.fake.pass(31_000);
  assert.deepEqual(fixture.done, ['NO_LEADER', 'NO_QUORUM']);
});

test('a large write is not resent when its transfer outlasts the timeout', () => {
  const fixture = new Fixture();
  fixture.submitLarge(100);
  const sent = fixture.overSlowLink('forward', 70);
  assert.deepEqual(
    sent.map(({ part }) => part),
    [...Array.from({ length: 100 }).keys()],
  );
  fixture.reply(one, sent[0]!.id, answerOk);
  assert.deepEqual(fixture.done, [answerOk]);
});

test('a large write request copes with a reconnection, a rejection or a stalled transfer', () => {
  const fixture = new Fixture();
  fixture.submitLarge(100);
  fixture.take('forward');
  fixture.fake.context.paced.peerDown(one);
  const sent = fixture.overSlowLink('forward', 1);
  assert.deepEqual(
    sent.map(({ part }) => part),
    [0, 1],
  );
  fixture.take('forward');
  fixture.reply(one, sent[0]!.id, keyUsed);
  assert.deepEqual(fixture.overSlowLink('forward', 3), []);
  fixture.submitLarge(100);
  fixture.fake.pass(31_000);
  assert.deepEqual(fixture.done, ['REQUEST_KEY_USED', 'NO_LEADER']);
});

test('a large merge message is imported once, even if its receiver is re-elected during the transfer', () => {
  const fixture = new Fixture();
  const appended: ((reply: Reply | undefined) => void)[] = [];
  const leader = {
    stamp: () => 1,
    acceptedBy: () => undefined,
    duties: { beforeRequest: () => undefined },
    agreedClock: { now: () => 0 },
    level: LEVEL,
    command: (_list: unknown, done: (typeof appended)[number]) => void appended.push(done),
  } as unknown as Leader;
  const send = (key: string): void => {
    const request = { type: 'adopt', cell: cellName, key } as const;
    const bytes = new Uint8Array(600_000);
    for (const part of [0, 1])
      fixture.gateway.desk.forwarded(one, {
        type: 'forward',
        id: 1,
        cell: cellName,
        request,
        part,
        parts: 2,
        bytes,
      });
  };
  const replies = (): unknown[] => fixture.take('forwardReply').map(({ message }) => message.reply);
  fixture.hint = { ...noHint, cell: cellName };
  fixture.leader = leader;
  send('7@20');
  fixture.leader = undefined;
  appended.shift()!(undefined);
  fixture.fake.pass(2000);
  fixture.leader = leader;
  fixture.fake.pass(100);
  appended.shift()!({ type: 'ok' });
  send('7@20');
  assert.deepEqual([replies(), appended], [[{ type: 'ok' }, { type: 'ok' }], []]);
  send('7@21');
  fixture.hint = { ...fixture.hint, node: two };
  appended.shift()!(undefined);
  fixture.fake.pass(100);
  assert.deepEqual(replies(), [null], 'another node leads');
});

test('at most four large writes are sent at a time, and they do not block small writes', () => {
  const fixture = new Fixture();
  for (let count = 0; count < 6; count += 1) fixture.submitLarge(100);
  fixture.submit();
  const sent = fixture.overSlowLink('forward', 10);
  assert.ok(sent.slice(0, 8).some(({ parts }) => parts === 1));
  assert.equal(new Set(sent.map(({ id }) => id)).size, 5);
});

test('a slow multipart reply is not interrupted by the read timeout or by later read requests', () => {
  const fixture = new Fixture();
  fixture.read();
  const { id } = fixture.take('read')[0]!.message;
  for (let part = 0; part < 20; part += 1) {
    fixture.readReply(one, id, '1', part, 20);
    fixture.floor.raise(cellName, 2 + part);
    fixture.fake.pass(1000);
  }
  assert.deepEqual(fixture.take('read'), []);
  assert.deepEqual(fixture.done, [Number('1'.repeat(20))]);
});

test('a request waits for a disconnected leader instead of assuming that it runs an old version', () => {
  const fixture = new Fixture();
  fixture.fake.connected.delete(one);
  const condition = { text: 'always()', under: 15, open: false };
  fixture.gateway.submit(spec([module('a', [], { condition })]), 'key', 30_000, (error, reply) =>
    fixture.done.push(error?.message ?? reply),
  );
  fixture.gateway.write({ type: 'removeRun', run: 5 }, 30_000, (error) =>
    fixture.done.push(error?.message),
  );
  assert.equal(fixture.take('forward').length, 0);
  fixture.fake.pass(500);
  assert.deepEqual(fixture.done, []);
  fixture.fake.connected.add(one);
  fixture.fake.pass(100);
  assert.deepEqual(
    fixture.take('forward').map(({ message }) => message.request.type),
    ['submit', 'removeRun'],
  );
});

test('a write on the leader is retried after a loss of leadership, but not after a rejection', () => {
  const fixture = new Fixture();
  fixture.node = nodeId('self');
  const replies: (Reply | undefined)[] = [
    undefined,
    { type: 'error', code: 'KEY_EXPIRED', message: '' },
  ];
  const commands: (readonly Command[])[] = [];
  fixture.leader = {
    stamp: () => 1,
    acceptedBy: () => undefined,
    duties: { beforeRequest: () => undefined },
    agreedClock: { now: () => 0 },
    level: LEVEL,
    command: (list: readonly Command[], done: (reply: Reply | undefined) => void) => {
      commands.push(list);
      done(replies.shift());
    },
  } as unknown as Leader;
  fixture.submit();
  assert.deepEqual(fixture.done, []);
  fixture.fake.pass(200);
  assert.deepEqual(fixture.done, ['KEY_EXPIRED']);
  assert.deepEqual(
    commands.map((list) => list.map(({ type }) => type)),
    [['submit'], ['submit']],
  );
});

/** Six modules that together exceed the size limit of a log entry. */
const sixLarge = Array.from({ length: 6 }, (_, index) =>
  module(`m${index}`, [], { action: { type: 'run', command: String(index).repeat(60_000) } }),
);

test('splits a submission that exceeds the log entry size limit', () => {
  const fixture = new Fixture();
  const large = spec(sixLarge);
  const commands: Command[] = [];
  fixture.leader = {
    stamp: () => 1,
    acceptedBy: () => undefined,
    duties: { beforeRequest: () => undefined },
    agreedClock: { now: () => 0 },
    level: LEVEL,
    command: (list: readonly Command[]) => void commands.push(...list),
  } as unknown as Leader;
  const bytes = encodeSpec(large);
  fixture.gateway.desk.forwarded(one, {
    type: 'forward',
    id: 3,
    cell: cellName,
    request: { type: 'submit', requestKey: 'k' },
    part: 0,
    parts: 2,
    bytes: bytes.subarray(0, 1000),
  });
  assert.deepEqual(commands, []);
  fixture.gateway.desk.forwarded(one, {
    type: 'forward',
    id: 3,
    cell: cellName,
    request: { type: 'submit', requestKey: 'k' },
    part: 1,
    parts: 2,
    bytes: bytes.subarray(1000),
  });
  assert.deepEqual(
    commands.map(({ type }) => type),
    ['submitPart', 'submitPart'],
  );
});

test('removes unknown fields from a large submission before appending it to the log', () => {
  const fixture = new Fixture();
  fixture.fake.levels.set(two, LEVEL + 1);
  const large = spec(sixLarge);
  const parts: Uint8Array[] = [];
  fixture.leader = {
    stamp: () => 1,
    acceptedBy: () => undefined,
    duties: { beforeRequest: () => undefined },
    agreedClock: { now: () => 0 },
    level: LEVEL,
    command: (list: readonly Command[]) =>
      void parts.push(
        ...list.map((command) => {
          assert.ok(command.type === 'submitPart');
          return command.bytes;
        }),
      ),
  } as unknown as Leader;
  const bytes = encodeSpec(large);
  const known = decode(bytes) as unknown[];
  // Placeholders for the fields that this specification omits.
  const absent = Array.from(
    { length: 7 + Object.keys(runRest.fields).length - known.length },
    () => null,
  );
  const grown = encode([...known, ...absent, 'more']);
  fixture.gateway.desk.forwarded(two, {
    type: 'forward',
    id: 3,
    cell: cellName,
    request: { type: 'submit', requestKey: 'k' },
    part: 0,
    parts: 1,
    bytes: grown,
  });
  fixture.fake.pass(1000);
  assert.ok(Buffer.concat(parts).equals(bytes));
});

test('a large submission is converted for older nodes without blocking the event loop', () => {
  const fixture = new Fixture();
  const commands: Command[] = [];
  fixture.leader = {
    stamp: () => 1,
    acceptedBy: () => undefined,
    duties: { beforeRequest: () => undefined },
    agreedClock: { now: () => 0 },
    level: LEVEL_MIN,
    command: (list: readonly Command[]) => void commands.push(...list),
  } as unknown as Leader;
  const large = spec(Array.from({ length: 10_000 }, (_, index) => module(`m${index}`)));
  // Encode in advance, so that only the code under test uses extra turns.
  encodeSpec(large);
  fixture.node = nodeId('self');
  fixture.gateway.submit(large, 'key', 30_000, () => undefined);
  assert.equal(commands.length, 0);
  fixture.fake.pass();
  assert.equal(commands[0]?.type, 'submitPart');
  // The same applies to an older leader.
  fixture.node = two;
  fixture.fake.levels.set(two, LEVEL_MIN);
  fixture.gateway.submit(large, 'other', 30_000, () => undefined);
  assert.equal(fixture.fake.sent.length, 0);
  assert.equal(fixture.take('forward')[0]?.to, two);
});

test('rejects an undecodable request without throwing', () => {
  const fixture = new Fixture();
  fixture.leader = {
    stamp: () => 1,
    acceptedBy: () => undefined,
    duties: { beforeRequest: () => undefined },
    agreedClock: { now: () => 0 },
    level: LEVEL,
    command: () => assert.fail('nothing to propose'),
  } as unknown as Leader;
  fixture.gateway.desk.forwarded(one, {
    type: 'forward',
    id: 3,
    cell: cellName,
    request: { type: 'submit', requestKey: 'k' },
    part: 0,
    parts: 1,
    bytes: Uint8Array.of(1, 2),
  });
  const [answer] = fixture.take('forwardReply');
  assert.ok(
    answer?.message.reply?.type === 'error' && answer.message.reply.code === 'REQUEST_INVALID',
  );
});

test('a read request never combines partial replies from two nodes, and discards invalid JSON', () => {
  const fixture = new Fixture();
  fixture.read();
  const [asked] = fixture.take('read');
  const { id } = asked!.message;
  fixture.readReply(one, id, '[1,', 0, 2);
  fixture.node = two;
  fixture.fake.pass(100);
  assert.deepEqual(
    fixture.take('read').map(({ to }) => to),
    [two],
  );
  fixture.readReply(two, id, '3]', 1, 2);
  assert.deepEqual(fixture.done, []);
  assert.throws(
    () => fixture.readReply(two, id, '[1'),
    (error: SkeinError) => error.code === 'FRAME_INVALID',
  );
  fixture.readReply(one, id, '2]', 1, 2);
  assert.deepEqual(fixture.done, [[1, 2]]);
});

test('retries a local or remote read that returns older data than a previous read', () => {
  const fixture = new Fixture();
  fixture.floor.raise(cellName, 10);
  fixture.index = 9;
  fixture.read();
  const [asked] = fixture.take('read');
  fixture.readReply(one, asked!.message.id, '[]');
  assert.deepEqual(fixture.done, []);
  fixture.fake.pass(100);
  assert.equal(fixture.take('read').length, 1, 'not only after the time of a try');
  fixture.index = 12;
  fixture.readReply(one, asked!.message.id, '[1]');
  assert.deepEqual(fixture.done, [[1]]);
  assert.equal(fixture.floor.of(cellName), 12);
  fixture.node = fixture.fake.context.self;
  fixture.answer = [2];
  fixture.index = 11;
  fixture.read();
  fixture.fake.pass(100);
  assert.equal(fixture.done.length, 1);
  fixture.index = 13;
  fixture.fake.pass(100);
  assert.deepEqual(fixture.done, [[1], [2]]);
});

test('monotonic reads are enforced separately for each cell', () => {
  const floor = new ReadFloor();
  const other = 'other' as CellId;
  floor.raise(cellName, 10);
  floor.raise(cellName, 5);
  assert.deepEqual([floor.of(cellName), floor.of(other), floor.of('')], [10, 0, 0]);
  floor.raise(other, 3);
  assert.deepEqual([floor.of(cellName), floor.of(other)], [0, 3]);
});

test('a node answers a read request in several parts, or replies that it is not the leader', () => {
  const fixture = new Fixture();
  fixture.answer = 'x'.repeat(1.5 * SLICE_BYTES);
  fixture.gateway.desk.asked(one, {
    type: 'read',
    id: 1,
    cell: cellName,
    strong: false,
    query: 'runs',
    argument: {},
  });
  fixture.fake.pass(1);
  assert.deepEqual(
    fixture.take('readReply').map(({ message }) => [message.index, message.part, message.parts]),
    [
      [1, 0, 2],
      [1, 1, 2],
    ],
  );
  fixture.answer = undefined;
  fixture.gateway.desk.asked(one, {
    type: 'read',
    id: 2,
    cell: cellName,
    strong: true,
    query: 'runs',
    argument: {},
  });
  assert.deepEqual(
    fixture.take('readReply').map(({ message }) => message.code),
    ['NO_LEADER'],
  );
});

test('a repeated read request is ignored while its reply is still being sent', () => {
  const fixture = new Fixture();
  fixture.fake.holdsMessages = true;
  fixture.answer = 'x'.repeat(2.5 * SLICE_BYTES);
  const ask = (): void =>
    fixture.gateway.desk.asked(one, {
      type: 'read',
      id: 1,
      cell: cellName,
      strong: false,
      query: 'runs',
      argument: {},
    });
  ask();
  ask();
  assert.deepEqual(
    fixture.overSlowLink('readReply', 5).map(({ part }) => part),
    [0, 1, 2],
  );
  ask();
  assert.equal(fixture.take('readReply').length, 2, 'the first answer may be lost');
});

test('a node that is shutting down rejects both pending and new requests', () => {
  const fixture = new Fixture();
  fixture.submit();
  fixture.gateway.stop();
  fixture.read();
  assert.deepEqual(fixture.done, ['NODE_STOPPING', 'NODE_STOPPING']);
});

test('queries return JSON and reject malformed peer input', () => {
  const cell = new TestCell();
  cell.open('a');
  const run = cell.submit([module('one')]);
  const { runId } = cell.state.runs.get(run)!;
  const ask = (query: string, argument: Json): Json | SkeinError =>
    answerQuery(cell.state, () => ({}), query, argument);
  const code = (answer: Json | SkeinError): string =>
    answer instanceof SkeinError ? answer.code : '';
  assert.equal((ask('runs', {}) as { runId: string }[])[0]?.runId, runId);
  assert.deepEqual(ask('runs', { phase: 'failed', limit: 3 }), []);
  const list = ask('runs', { list: { limit: 3, find: runId.slice(0, 4) } }) as { count: number };
  assert.equal(list.count, 1);
  assert.equal(code(ask('runs', { list: { limit: 3, after: 'gone' } })), 'REQUEST_INVALID');
  assert.deepEqual(ask('counts', null), { live: 1, finished: 0 });
  assert.equal((ask('resolve', runId.slice(0, 6)) as { number: number }).number, run);
  assert.equal(
    (ask('run', runId) as { moduleList: { name: string }[] }).moduleList[0]?.name,
    'one',
  );
  assert.equal(code(ask('run', 'nothing')), 'RUN_NOT_FOUND');
  assert.equal(code(ask('run', null)), 'RUN_NOT_FOUND');
  // Submit enough runs that two IDs start with the same character.
  const ids = Array.from(
    { length: 40 },
    () => cell.state.runs.get(cell.submit([module('one')]))!.shortId,
  );
  const sign = ids.find((id) => ids.filter((other) => other[0] === id[0]).length > 1)![0]!;
  assert.match(
    (ask('run', sign) as SkeinError).message,
    new RegExp(`^\\d+ runs have an id that begins with "${sign}": ${sign}\\w+ \\(`),
  );
  assert.equal(code(ask('runs', null)), 'REQUEST_INVALID');
  assert.equal(code(ask('other', null)), 'REQUEST_INVALID');
});

/** Returns a gateway on a leader that commits only when a test calls the entries of `appended`. */
function onSlowLeader() {
  const fixture = new Fixture();
  const cell = new TestCell();
  const appended: (() => void)[] = [];
  fixture.node = fixture.fake.context.self;
  fixture.leader = {
    stamp: () => cell.now,
    acceptedBy: () => undefined,
    duties: { beforeRequest: () => undefined },
    agreedClock: { now: () => 0 },
    level: LEVEL,
    run: (number: number) => cell.state.runs.get(number),
    command: ([command]: Command[], done: (reply: Reply) => void) =>
      void appended.push(() => done(cell.apply(command!))),
  } as unknown as Leader;
  const submit = (...names: string[]) =>
    fixture.gateway.submit(spec(names.map((name) => module(name))), 'key', 30_000, (error, reply) =>
      fixture.done.push(error?.code ?? (reply!.duplicate ? 'duplicate' : 'new')),
    );
  return { fixture, appended, submit };
}

test('a slow leader appends a submission once, however often it is sent', () => {
  const { fixture, appended, submit } = onSlowLeader();
  for (const name of ['one', 'one', 'other']) submit(name);
  fixture.fake.pass(10_000);
  assert.deepEqual([appended.length, fixture.done], [1, []]);
  appended.shift()!();
  fixture.fake.pass(10_000);
  assert.deepEqual([appended, fixture.done], [[], ['new', 'duplicate', 'REQUEST_KEY_USED']]);
});

test('a submission that waits for an invalid one with its key is still accepted', () => {
  const { fixture, appended, submit } = onSlowLeader();
  submit('twice', 'twice');
  submit('one');
  for (const commit of appended) commit();
  assert.deepEqual(fixture.done, ['PIPELINE_INVALID', 'new']);
});

test('a burst of runs holds up no other request, and a new leader gets only one window', () => {
  const fixture = new Fixture();
  const { gateway, fake } = fixture;
  const run = encodedSpec(spec([module('one')]));
  for (let at = 0; at < 10_000; at++) gateway.submit(run, `key-${at}`, 30_000, () => undefined);
  assert.equal(fixture.take('forward').length, WINDOW_INITIAL);
  const fire = {
    type: 'fire',
    name: run.name!,
    row: 'r',
    version: 'v',
    occasion: 'o',
    spec: '',
  } as const;
  gateway.request({ ...fire, kind: 'webhook' }, 30_000, () => undefined);
  gateway.write({ type: 'cancel', run: 1, reason: '' }, 30_000, () => undefined);
  fixture.read();
  assert.deepEqual(
    fixture.take('forward').map(({ message }) => message.request.type),
    ['fire', 'cancel'],
  );
  assert.deepEqual(fixture.done, []);
  fixture.node = two;
  fake.pass(100);
  assert.equal(fixture.take('forward').length, WINDOW_INITIAL + 2);
});

test('runs that wait for admission during an outage fail like those that were sent', () => {
  const fixture = new Fixture();
  fixture.node = '';
  for (let at = 0; at < 100; at++) fixture.submit();
  fixture.fake.pass(30_200);
  assert.deepEqual(
    fixture.done,
    Array.from({ length: 100 }, () => 'NO_LEADER'),
  );
});

test('after an election, the pending requests are resent over several turns', (t) => {
  const fixture = new Fixture();
  const { fake } = fixture;
  for (let at = 0; at < 250; at++) fixture.read();
  const turns: number[] = [];
  t.mock.method(fake.context, 'sendWork', () => turns.push(fake.kernel.turn) > 0);
  fixture.node = two;
  fake.pass(100);
  assert.deepEqual([turns.length, new Set(turns).size], [250, 3]);
});

test('a timeout tells the client to keep trying only while a burst is being committed', () => {
  for (const runs of [1, 100]) {
    const fixture = new Fixture();
    const { gateway, fake } = fixture;
    for (let at = 0; at < runs; at++) fixture.submit();
    const { id } = fixture.take('forward')[0]!.message;
    gateway.answered(one, { type: 'forwardReply', id, reply: answerOk, hint: noHint });
    let error: SkeinError | undefined;
    gateway.read('runs', {}, true, 10_000, (failure) => (error = failure));
    fake.pass(10_200);
    assert.deepEqual([error?.code, error?.data['retryable'] === true], ['NO_LEADER', runs > 1]);
  }
});
