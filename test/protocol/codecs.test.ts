/** Every message survives its way over the wire; nothing a peer can send does more than be refused with FRAME_INVALID. */
import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { encode } from 'cborg';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { isSkeinError } from '../../src/errors.ts';
import { decodeBlob, encodeBlob } from '../../src/protocol/blobs/blob-codec.ts';
import {
  decodeBeacon,
  decodeBulk,
  encodeBeacon,
  encodeBulk,
} from '../../src/protocol/bulk-codec.ts';
import { decodeCommand, encodeCommand } from '../../src/protocol/command-codec.ts';
import type { WorkMessage } from '../../src/protocol/messages.ts';
import {
  decodeSnapshotValue,
  encodeSnapshotValue,
} from '../../src/protocol/snapshot-value-codec.ts';
import { decodeRaft, encodeRaft } from '../../src/protocol/raft-codec.ts';
import { decodeSpec, encodeSpec } from '../../src/protocol/spec-codec.ts';
import { decodeWork, encodeWork } from '../../src/protocol/work-codec.ts';
import {
  beacons,
  blobMessages,
  bulkMessages,
  cell,
  commands,
  member,
  raftMessages,
  spec,
  stepsSpec,
  workMessages,
} from './samples.ts';

interface Codec {
  readonly name: string;
  readonly samples: readonly unknown[];
  readonly encode: (message: never) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => unknown;
}

const envelopes = raftMessages.map((message) => ({ cell, from: member, to: member, message }));
const encodeNewest = (message: WorkMessage): Uint8Array => encodeWork(message, LEVEL);
const codecs: Codec[] = [
  { name: 'command', samples: commands, encode: encodeCommand, decode: decodeCommand },
  { name: 'work', samples: workMessages, encode: encodeNewest, decode: decodeWork },
  { name: 'raft', samples: envelopes, encode: encodeRaft, decode: decodeRaft },
  { name: 'bulk', samples: bulkMessages, encode: encodeBulk, decode: decodeBulk },
  { name: 'blob', samples: blobMessages, encode: encodeBlob, decode: decodeBlob },
  { name: 'beacon', samples: beacons, encode: encodeBeacon, decode: decodeBeacon },
  { name: 'spec', samples: [spec, stepsSpec], encode: encodeSpec, decode: decodeSpec },
  {
    name: 'plain',
    samples: [[1, 'a', null, true, new Uint8Array([1]), [[]]]],
    encode: encodeSnapshotValue,
    decode: decodeSnapshotValue,
  },
];

/** Own keys only, prototypes aside: records come back as plain objects. */
function plain(value: unknown): unknown {
  return structuredClone(value);
}

function refusesOrDecodes(decode: (bytes: Uint8Array) => unknown, bytes: Uint8Array): void {
  try {
    decode(bytes);
  } catch (error) {
    assert.ok(isSkeinError(error, 'FRAME_INVALID'), `threw ${String(error)}`);
  }
}

for (const { name, samples, encode: encodeMessage, decode } of codecs) {
  test(`${name}: every message round-trips`, () => {
    for (const sample of samples)
      assert.deepEqual(plain(decode(encodeMessage(sample as never))), plain(sample));
  });

  test(`${name}: arbitrary bytes are either decoded or rejected with FRAME_INVALID`, () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => refusesOrDecodes(decode, bytes)),
      { numRuns: 500 },
    );
  });

  test(`${name}: arbitrary CBOR lists are decoded or cleanly rejected`, () => {
    const value = fc.letrec((tie) => ({
      item: fc.oneof(
        { depthSize: 'small' },
        fc.integer(),
        fc.double({ noNaN: true }),
        fc.string(),
        fc.boolean(),
        fc.constant(null),
        fc.uint8Array({ maxLength: 5 }),
        fc.array(tie('item'), { maxLength: 8 }),
        fc.dictionary(fc.string(), tie('item'), { maxKeys: 3 }),
      ),
    })).item;
    fc.assert(
      fc.property(
        fc.integer({ min: 0, max: 20 }),
        fc.array(value, { maxLength: 14 }),
        (code, rest) => refusesOrDecodes(decode, encode([code, ...rest])),
      ),
      { numRuns: 500 },
    );
  });

  test(`${name}: a message with one changed, missing or added byte is decoded or cleanly rejected`, () => {
    const encoded = samples.map((sample) => Uint8Array.from(encodeMessage(sample as never)));
    fc.assert(
      fc.property(
        fc.nat(encoded.length - 1),
        fc.nat(),
        fc.nat(255),
        fc.constantFrom('change', 'cut', 'append'),
        (which, at, byte, how) => {
          const bytes = Uint8Array.from(encoded[which]!);
          const position = at % bytes.length;
          if (how === 'change') bytes[position] = byte;
          const hostile =
            how === 'cut'
              ? bytes.subarray(0, position)
              : how === 'append'
                ? Uint8Array.from([...bytes, byte])
                : bytes;
          refusesOrDecodes(decode, hostile);
        },
      ),
      { numRuns: 2000 },
    );
  });
}

test('object keys sent by a peer cannot cause prototype pollution', () => {
  const hostile = {
    ...spec,
    params: JSON.parse('{"__proto__": {"polluted": 1}, "constructor": 2}') as never,
  };
  const decoded = decodeSpec(Uint8Array.from(encodeSpec(hostile)));
  assert.equal(Object.getPrototypeOf(decoded.params), Object.prototype);
  assert.deepEqual(Object.keys(decoded.params).sort(), ['__proto__', 'constructor']);
  assert.equal(({} as Record<string, unknown>)['polluted'], undefined);
});

test('10,000 identical modules take little more space to encode than their names alone', () => {
  const template = spec.modules[2]!;
  const modules = Array.from({ length: 10_000 }, (_, index) => ({
    ...template,
    name: `m${index}`,
    needs: [],
  }));
  const bytes = encodeSpec({ ...spec, modules });
  assert.ok(bytes.length < 150_000, `${bytes.length} bytes`);
  assert.deepEqual(decodeSpec(Uint8Array.from(bytes)).modules[9999], modules[9999]);
});

test('decodes oversized node capabilities so that the leader can reject them', () => {
  const [open] = workMessages;
  assert.ok(open?.type === 'sessionOpen');
  const capabilities = {
    ...open.capabilities,
    gpus: Array.from({ length: 1001 }, (_gpu, i) => `gpu ${i}`),
    labels: { zone: 'z'.repeat(250) },
  };
  const message = { ...open, capabilities };
  assert.deepEqual(decodeWork(encodeWork(message, LEVEL)), message);
});

test('a long error message is truncated so that the receiver does not reject it', () => {
  const message = 'x'.repeat(10_000);
  const told = decodeWork(
    encodeWork(
      {
        type: 'forwardReply',
        id: 1,
        reply: { type: 'error', code: 'PIPELINE_INVALID', message },
        hint: { cell: '', node: '', addresses: [] },
      },
      LEVEL,
    ),
  );
  assert.ok(told.type === 'forwardReply' && told.reply?.type === 'error');
  assert.equal(told.reply.message, message.slice(0, 4096));
});

test('an encoded log command does not keep a larger buffer in memory', () => {
  for (const command of commands) {
    const { buffer, byteLength } = encodeCommand(command);
    assert.equal(buffer.byteLength, byteLength, command.type);
  }
});

test('a beacon from before shares keeps its build and its bytes', () => {
  const sent =
    'jmFjYW5hYmFuYTEB9ZgaZWxpbnV4Y3g2NAEBgICAgID29vb29vb29vb29vb29vb2gYJoYTgwODI2MzIGAAAAgPT2';
  const beacon = decodeBeacon(Buffer.from(sent, 'base64'));
  assert.deepEqual(beacon.build, { commit: 'a8082632', level: 6 });
  assert.equal(Buffer.from(encodeBeacon(beacon)).toString('base64'), sent);
});
