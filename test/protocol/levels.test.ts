/**
 * Goal: this release works beside the previous one. `released/COMMIT.json` has a message of every kind
 * as that release encoded it, in base64.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { decode, encode } from 'cborg';
import { moduleTemplate } from '../../src/records/module.ts';
import { runRest } from '../../src/records/run.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import { memberId, nodeId } from '../../src/core/lib/ids.ts';
import { decodeHello } from '../../src/io/libp2p/channels/hello.ts';
import { decodeBlob, encodeBlob } from '../../src/protocol/blobs/blob-codec.ts';
import {
  decodeBeacon,
  decodeBulk,
  encodeBeacon,
  encodeBulk,
} from '../../src/protocol/bulk-codec.ts';
import { decodeCommand, encodeCommand, commandAtLevel } from '../../src/protocol/command-codec.ts';
import { decodeRaft, encodeRaft, withNodes, withoutNodes } from '../../src/protocol/raft-codec.ts';
import { decodeSpec, encodeSpec } from '../../src/protocol/spec-codec.ts';
import { decodeWork, encodeWork } from '../../src/protocol/work-codec.ts';
import { LAST_RELEASE } from './releases.ts';
import { cell, raftMessages, spec, workMessages } from './samples.ts';
import { recordedFormats } from './formats.ts';

const { commit, level } = LAST_RELEASE;
const said = JSON.parse(
  readFileSync(new URL(`./released/${commit}.json`, import.meta.url), 'utf8'),
) as Record<string, string[]>;

const bytesOf = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'base64'));

/** Each reads a message and writes it for a node of the previous release. */
const again: Record<string, (bytes: Uint8Array) => Uint8Array> = {
  command: (bytes) => encodeCommand(commandAtLevel(decodeCommand(bytes), level)),
  work: (bytes) => encodeWork(decodeWork(bytes), level),
  raft: (bytes) => encodeRaft(decodeRaft(bytes)),
  bulk: (bytes) => encodeBulk(decodeBulk(bytes)),
  blob: (bytes) => encodeBlob(decodeBlob(bytes)),
  beacon: (bytes) => encodeBeacon(decodeBeacon(bytes)),
  // Without its memory of the bytes that it read.
  spec: (bytes) => encodeSpec(structuredClone(decodeSpec(bytes))),
};

for (const [kind, rewrite] of Object.entries(again)) {
  test(`${kind}: data written by the previous release is re-encoded to the same bytes`, () => {
    assert.ok(said[kind]!.length > 0);
    for (const text of said[kind]!)
      assert.equal(Buffer.from(rewrite(bytesOf(text))).toString('base64'), text);
  });
}

test(`a handshake from the previous release is decoded as level ${level}`, () => {
  assert.equal(decodeHello(bytesOf(said['hello']![0]!)).level, level);
});

test(`a level ${level} node receives only the messages and fields that it supports`, () => {
  const known = new Map<unknown, number>();
  for (const text of said['work']!) {
    const [type, ...fields] = decode(bytesOf(text)) as unknown[];
    known.set(type, Math.max(fields.length, known.get(type) ?? 0));
  }
  const types = recordedFormats(commit)['work']!;
  for (const message of workMessages.filter(({ type }) => types.includes(type))) {
    const [type, ...fields] = decode(encodeWork(message, level)) as unknown[];
    assert.ok(fields.length <= (known.get(type) ?? -1), message.type);
  }
});

test('Raft messages omit node IDs that are known from the connection', () => {
  const [sender, receiver] = [nodeId('s'.repeat(52)), nodeId('r'.repeat(52))];
  for (const message of raftMessages) {
    const whole = { cell, from: memberId(sender, 'a1'), to: memberId(receiver, 'b2'), message };
    const bytes = encodeRaft(withoutNodes(whole));
    assert.ok(bytes.length <= encodeRaft(whole).length - 104);
    for (const sent of [bytes, encodeRaft(whole)])
      assert.deepEqual(withNodes(decodeRaft(sent), sender, receiver), whole);
  }
});

test('the decoder skips message fields added by a later version', () => {
  const fieldsOf = (message: (typeof workMessages)[number]) =>
    decode(encodeWork(message, LEVEL)) as unknown[];
  for (const message of workMessages) {
    const fields = fieldsOf(message);
    // A later version writes null for the absent optional fields that precede its own.
    const alike = workMessages.filter(({ type }) => type === message.type);
    const known = Math.max(...alike.map((each) => fieldsOf(each).length));
    const absent = Array.from({ length: known - fields.length }, () => null);
    assert.deepEqual(
      decodeWork(encode([...fields, ...absent, 'more', [1]])),
      message,
      message.type,
    );
  }
});

/** As a later version might encode it: each list in it that is a record of ours, with one more field. */
function grown(original: RunSpec): Uint8Array {
  const fields = decode(encodeSpec(original)) as unknown[];
  const templates = fields[5] as unknown[][];
  const known = Object.keys(moduleTemplate.fields).length;
  fields[5] = templates.map((template) => [
    ...template,
    ...Array.from({ length: known - template.length }, () => null),
    'news',
  ]);
  const all = 7 + Object.keys(runRest.fields).length;
  const absent = Array.from({ length: all - fields.length }, () => null);
  return encode([...fields, ...absent, { more: true }]);
}

test('the decoder drops run specification fields added by a later version', () => {
  const bytes = grown(spec);
  const read = decodeSpec(bytes);
  assert.deepEqual(read, spec);
  assert.deepEqual(encodeSpec(read), encodeSpec(structuredClone(spec)));
});

test('rejects a log entry with unknown fields, to prevent state divergence', () => {
  const fields = decode(bytesOf(said['command']![0]!)) as unknown[];
  assert.throws(() => decodeCommand(encode([...fields, 1])), /trailing fields/);
});
