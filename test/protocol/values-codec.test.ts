/** Goal: large output values travel as text . */
import assert from 'node:assert/strict';
import test, { mock } from 'node:test';
import fc from 'fast-check';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import type { Command, ResultItem } from '../../src/core/cell/spec/types.ts';
import { nodeId } from '../../src/core/lib/ids.ts';
import { OpaqueJson } from '../../src/core/lib/values/opaque-json.ts';
import {
  heldList,
  heldValue,
  heldValues,
  type OutputValues,
} from '../../src/core/lib/values/output-values.ts';
import {
  decodeResult,
  encodeResult,
} from '../../src/features/http-workers/runtime/result-bytes.ts';
import { decodeCommand, encodeCommand } from '../../src/protocol/command-codec.ts';
import type { WorkMessage } from '../../src/protocol/messages.ts';
import { decodeWork, encodeWork } from '../../src/protocol/work-codec.ts';
import { sliceCount, sliceOf } from '../../src/runtime/paced-sender.ts';
import { CheckedWork } from '../../src/runtime/rpc/checked-work.ts';
import { cellName as cell, succeeded } from '../core/cell/support/cells.ts';
import { largeValue, smallValue } from '../core/lib/value-arbitraries.ts';
import { FakeContext } from '../runtime/fake-context.ts';
import { workMessages } from './samples.ts';
import { withItemText } from '../../src/runtime/leader/claims/item-values.ts';
import { Slice } from '../../src/core/lib/slice.ts';
import {
  encodeSnapshotValue,
  encodeSnapshotValueInSlices,
} from '../../src/protocol/snapshot-value-codec.ts';

const claim = { run: 1, module: 0, generation: 1, fence: 1, inputsHash: '' };

function result(values: OutputValues): ResultItem {
  return { ...claim, outcome: { ...succeeded(), values } };
}

function command(values: OutputValues): Command {
  return { type: 'results', now: 1, jitter: 0, items: [result(values)] };
}

function results(values: OutputValues): WorkMessage {
  return { type: 'results', cell, id: 1, items: [result(values)] };
}

function assign(values: OutputValues): WorkMessage {
  const rest = { attempt: 1, inputs: [], inputHolders: [], checkpoint: null, item: null };
  return { type: 'assign', cell, session: 1, items: [{ ...claim, ...rest, needs: [values] }] };
}

test('opaque values reach another node as they are', () => {
  fc.assert(
    fc.property(largeValue, smallValue, (large, small) => {
      const held = { large: heldValue(large), list: heldList([large, small].map(heldValue)) };
      for (const message of [results, assign])
        assert.deepEqual(decodeWork(encodeWork(message(held), LEVEL)), message(held));
      assert.deepEqual(decodeCommand(encodeCommand(command(held))), command(held));
      assert.deepEqual(decodeResult(encodeResult(result(held), LEVEL)), result(held));
    }),
  );
});

const long = `"${'x'.repeat(300)}"`;
const nested = (depth: number): string => '['.repeat(depth) + long + ']'.repeat(depth);
const unchecked = (text: string): OutputValues => ({ value: OpaqueJson.unchecked(text) });

test('a message or command with invalid text in the place of a value is refused', () => {
  const texts = ['1', `[${long}`, `${long}\n`, `[${long},1e+999]`, `\uFEFF${long}`, nested(34)];
  for (const values of texts.map(unchecked)) {
    const refusal = { code: 'FRAME_INVALID' };
    assert.throws(() => decodeCommand(encodeCommand(command(values))), refusal);
    for (const message of [results, assign])
      assert.throws(() => decodeWork(encodeWork(message(values), LEVEL)), refusal);
  }
  const bytes = encodeWork(results(unchecked(long)), LEVEL);
  bytes[bytes.lastIndexOf(0x78)] = 0xff;
  assert.throws(() => decodeWork(bytes), { code: 'FRAME_INVALID' });
  assert.equal(decodeResult('m!'), undefined);
});

test('only a gathered list may be nested one level deeper than a value', () => {
  decodeWork(encodeWork(assign(unchecked(nested(33))), LEVEL));
  decodeWork(encodeWork(results(unchecked(nested(32))), LEVEL));
  assert.throws(() => decodeWork(encodeWork(results(unchecked(nested(33))), LEVEL)), {
    code: 'FRAME_INVALID',
  });
});

test("a node's messages wait while its large values are checked, and those of other nodes do not", () => {
  const fake = new FakeContext();
  const seen: string[] = [];
  const work = new CheckedWork(fake.context, {
    handle: (from, { type }) => seen.push(`${from} ${type}`),
    renew: () => assert.fail('no keepalive was sent'),
    malformed: (from) => seen.push(`${from} malformed`),
  });
  const receive = (from: string, message: WorkMessage): void =>
    work.receive(nodeId(from), encodeWork(message, LEVEL));
  const stop: WorkMessage = { type: 'stop', cell, session: 1, fences: [1], reason: 'cancelled' };
  const large = assign(heldValues({ list: Array.from({ length: 100_000 }, (_, at) => at) }));
  for (const message of [large, assign(unchecked(`[${long}`)), stop]) receive('leader', message);
  receive('gone', large);
  work.peerDown(nodeId('gone'));
  receive('other', stop);
  assert.deepEqual(seen, ['other stop']);
  fake.pass(100);
  receive('leader', stop);
  assert.deepEqual(seen.slice(1), [
    'leader assign',
    'leader malformed',
    'leader stop',
    'leader stop',
  ]);
});

test('a claim with a large item starts in a later turn, and its stop does not overtake it', () => {
  const fake = new FakeContext();
  const seen: string[] = [];
  const work = new CheckedWork(fake.context, {
    handle: (_from, { type }) => seen.push(type),
    renew: () => assert.fail('no keepalive was sent'),
    malformed: () => assert.fail('every message is valid'),
  });
  const plain = assign({}) as Extract<WorkMessage, { type: 'assign' }>;
  const source = { type: 'value', value: ['x'.repeat(300_000)] } as const;
  const items = [withItemText({ ...plain.items[0]!, item: { template: 0, number: 0, source } })];
  const stop: WorkMessage = { type: 'stop', cell, session: 1, fences: [1], reason: 'cancelled' };
  for (const message of [{ ...plain, items }, stop])
    work.receive(nodeId('leader'), encodeWork(message, LEVEL));
  assert.equal(seen.length, 0);
  fake.pass(100);
  assert.deepEqual(seen, ['assign', 'stop']);
});

test('a message that came in parts is decoded only when its turn has come', () => {
  const fake = new FakeContext();
  const seen: string[] = [];
  const work = new CheckedWork(fake.context, {
    handle: (_from, { type }) => seen.push(type),
    renew: () => assert.fail('no keepalive was sent'),
    malformed: () => seen.push('malformed'),
  });
  const values = heldValues({ list: Array.from({ length: 100_000 }, (_, at) => at) });
  const messages = [assign(values), results(values)].map((each) => encodeWork(each, LEVEL));
  for (const [id, whole] of messages.toSpliced(1, 0, messages[0]!.slice(0, -1)).entries())
    for (let part = 0, parts = sliceCount(whole); part < parts; part++) {
      const piece = { type: 'messagePart', id, part, parts, bytes: sliceOf(whole, part) } as const;
      work.receive(nodeId('leader'), encodeWork(piece, LEVEL));
    }
  assert.equal(seen.length, 0);
  fake.pass(100);
  assert.deepEqual(seen, ['assign', 'malformed', 'results']);
});

test('leases are renewed while large values are checked, but stop lists and keepalives wait', () => {
  const fake = new FakeContext();
  const seen: string[] = [];
  const work = new CheckedWork(fake.context, {
    handle: (_from, message) =>
      seen.push(
        message.type === 'keepaliveReply' ? `reply [${message.stop.join()}]` : message.type,
      ),
    renew: () => seen.push('renew'),
    malformed: () => assert.fail('every message is valid'),
  });
  const sample = <T extends WorkMessage['type']>(type: T) =>
    workMessages.find((one): one is Extract<WorkMessage, { type: T }> => one.type === type)!;
  const messages: WorkMessage[] = [
    assign(heldValues({ list: Array.from({ length: 100_000 }, (_, at) => at) })),
    { ...sample('keepaliveReply'), stop: [1] },
    { ...sample('keepaliveReply'), stop: [] },
    ...(['sessionReply', 'pollVoter', 'voterReport', 'keepalive'] as const).map(sample),
  ];
  for (const message of messages) work.receive(nodeId('peer'), encodeWork(message, LEVEL));
  assert.deepEqual(seen.splice(0), [
    'reply []',
    'reply []',
    'sessionReply',
    'pollVoter',
    'voterReport',
    'renew',
  ]);
  fake.pass(100);
  assert.deepEqual(seen, ['assign', 'reply [1]', 'keepalive']);
});

test('another node gets the keys of small values in their own order', () => {
  const text = '{"map":{"name":"x","id":[{"b":1,"a":2}]}}';
  for (const message of [results, assign]) {
    const sent = message(JSON.parse(text) as OutputValues);
    assert.ok(JSON.stringify(decodeWork(encodeWork(sent, LEVEL))).includes(text));
  }
});

test("a large item is sent as text, and arrives as the item's value", () => {
  const value = Array.from({ length: 1000 }, (_, id) => ({ name: 'row', id }));
  const plain = assign({}) as Extract<WorkMessage, { type: 'assign' }>;
  const item = { template: 0, number: 0, source: { type: 'value', value } } as const;
  const claims = [{ ...plain.items[0]!, item }];
  const held = { ...plain, items: claims.map(withItemText) };
  assert.ok(Buffer.from(encodeWork(held, LEVEL)).includes('{"name":"row","id":999}'));
  assert.deepEqual(decodeWork(encodeWork(held, LEVEL)), { ...plain, items: claims });
  const broken = { ...plain, items: [{ ...claims[0]!, item: { ...item, text: '[' } }] };
  assert.throws(() => decodeWork(encodeWork(broken, LEVEL)), { code: 'FRAME_INVALID' });
});

test('a snapshot of many large values is encoded one value at a time', () => {
  const modules = Array.from({ length: 101 }, (_, at) => [at, ['x'.repeat(at < 8 ? 300_000 : 0)]]);
  const work = encodeSnapshotValueInSlices(modules, new Slice(Infinity));
  const spent = mock.method(Slice.prototype, 'spent');
  assert.deepEqual(work.next().value, new Uint8Array(encodeSnapshotValue(modules)));
  const mostSteps = Math.max(...spent.mock.calls.map(({ arguments: [steps] }) => steps));
  spent.mock.restore();
  assert.ok(mostSteps < 300_000, `${mostSteps} steps`);
});
