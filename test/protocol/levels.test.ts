/**
 * Goal: two versions work in one cluster. `released` has a message of every kind as each released version encoded it
 * (base64), and a data directory of the last one (test/e2e/releases/released.e2e.ts).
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
import {
  commandAtLevel0,
  commandAtLevel,
  withoutLogDetails,
} from '../../src/protocol/downgrade.ts';
import { decodeBlob, encodeBlob } from '../../src/protocol/blobs/blob-codec.ts';
import {
  decodeBeacon,
  decodeBulk,
  encodeBeacon,
  encodeBulk,
} from '../../src/protocol/bulk-codec.ts';
import { decodeCommand, encodeCommand } from '../../src/protocol/command-codec.ts';
import { decodeRaft, encodeRaft, withNodes, withoutNodes } from '../../src/protocol/raft-codec.ts';
import { decodeSpec, encodeSpec } from '../../src/protocol/spec-codec.ts';
import { decodeWork, encodeWork } from '../../src/protocol/work-codec.ts';
import { RELEASES } from './releases.ts';
import { cell, commands, raftMessages, spec, workMessages } from './samples.ts';

/** Its level, and what it said. */
const releases = RELEASES.map(({ commit, level }) => {
  const text = readFileSync(new URL(`./released/${commit}.json`, import.meta.url), 'utf8');
  return { commit, level, said: JSON.parse(text) as Record<string, string[]> };
});
const released = releases[0]!.said;

const bytesOf = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'base64'));

/** Each reads a message and writes it for a node of that level. */
const again: Record<string, (bytes: Uint8Array, level: number) => Uint8Array> = {
  command: (bytes) => encodeCommand(decodeCommand(bytes)),
  work: (bytes, level) => encodeWork(decodeWork(bytes), level),
  raft: (bytes) => encodeRaft(decodeRaft(bytes)),
  bulk: (bytes) => encodeBulk(decodeBulk(bytes)),
  blob: (bytes) => encodeBlob(decodeBlob(bytes)),
  beacon: (bytes) => encodeBeacon(decodeBeacon(bytes)),
  // Without its memory of the bytes that it read.
  spec: (bytes) => encodeSpec(structuredClone(decodeSpec(bytes))),
};

for (const { commit, level, said } of releases) {
  for (const [kind, rewrite] of Object.entries(again)) {
    test(`${kind}: data written by an earlier version (commit ${commit}) is re-encoded to the same bytes`, () => {
      assert.ok(said[kind]!.length > 0);
      for (const text of said[kind]!)
        assert.equal(Buffer.from(rewrite(bytesOf(text), level)).toString('base64'), text);
    });
  }

  test(`a handshake from an earlier version (commit ${commit}) is decoded as level ${level}`, () => {
    assert.equal(decodeHello(bytesOf(said['hello']![0]!)).level, level);
  });

  test(`a level ${level} node receives only the messages and fields that it supports`, () => {
    const known = new Map<unknown, number>();
    for (const text of said['work']!) {
      const [type, ...fields] = decode(bytesOf(text)) as unknown[];
      known.set(type, Math.max(fields.length, known.get(type) ?? 0));
    }
    // These concern only the claims of containers, which an older node neither grants nor holds.
    const aboutImages = ['pin', 'pinReply'];
    // These are sent only to nodes of level 5.
    const ofLevel5 = level < 5 ? [...aboutImages, 'backlog', 'wake'] : [];
    const ofLevel6 =
      level < 6
        ? ['messagePart', 'started', 'recall', 'roster', 'rosterReply', 'findTools', 'foundTools']
        : [];
    const ofLevel7 = level < 7 ? ['pollVoter', 'voterReport', 'cellClosed'] : [];
    const ofLevel8 = level < 8 ? ['askDigest', 'stateDigest'] : [];
    const ofLevel9 = level < 9 ? ['termHistory'] : [];
    const newer = [...ofLevel5, ...ofLevel6, ...ofLevel7, ...ofLevel8, ...ofLevel9];
    for (const message of workMessages.filter(({ type }) => !newer.includes(type))) {
      const [type, ...fields] = decode(encodeWork(message, level)) as unknown[];
      assert.ok(fields.length <= (known.get(type) ?? -1), message.type);
    }
  });
}

test('level 0 nodes and logs receive only the file metadata that they support', () => {
  const known = /"(?:marks|details)":/;
  const told = workMessages.filter((message) => known.test(JSON.stringify(message)));
  assert.deepEqual([...new Set(told.map(({ type }) => type))].toSorted(), [
    'assign',
    'checkpoint',
    'results',
  ]);
  for (const message of told)
    assert.doesNotMatch(JSON.stringify(decodeWork(encodeWork(message, 0))), known, message.type);
  const kept = commands.filter((command) => known.test(JSON.stringify(command)));
  assert.deepEqual([...new Set(kept.map(({ type }) => type))].toSorted(), [
    'checkpoint',
    'results',
  ]);
  for (const command of kept) {
    assert.deepEqual(decodeCommand(encodeCommand(command)), command);
    assert.doesNotMatch(JSON.stringify(commandAtLevel0(command)), known);
  }
});

test('a log below level 2 does not record how long an execution took to start', () => {
  const told = commands.filter((command) => JSON.stringify(command).includes('"beginning"'));
  assert.ok(told.length > 0);
  for (const command of told) {
    assert.equal(commandAtLevel(command, LEVEL), command);
    assert.match(JSON.stringify(commandAtLevel(command, 2)), /"beginning"/);
    for (const level of [0, 1])
      assert.doesNotMatch(JSON.stringify(commandAtLevel(command, level)), /"beginning"/);
  }
});

test('log entries and messages below level 3 omit the file names of items and diagnostic notes', () => {
  const isTold = (told: unknown): boolean => /harbour\.jpg|a value was/.test(JSON.stringify(told));
  assert.ok(commands.some((command) => isTold(commandAtLevel(command, 3))));
  assert.ok(!commands.some((command) => isTold(commandAtLevel(command, 2))));
  const read = (level: number): unknown =>
    workMessages.map((message) => decodeWork(encodeWork(message, level)));
  assert.ok(isTold(read(3)) && !isTold(read(2)));
});

test('claims sent to older nodes omit dependency outcomes', () => {
  const told = workMessages.filter((message) => JSON.stringify(message).includes('needEnds'));
  assert.equal(told.length, 1);
  for (const level of [0, 1])
    assert.doesNotMatch(JSON.stringify(decodeWork(encodeWork(told[0]!, level))), /needEnds|b\.jpg/);
  assert.deepEqual(decodeWork(encodeWork(told[0]!, LEVEL)), told[0]);
});

test('memory usage is not encoded for nodes below level 3', () => {
  const telling = /memory/i;
  const told = commands.filter(
    (command) => telling.test(JSON.stringify(command)) && command.type === 'results',
  );
  assert.ok(told.length > 0);
  for (const command of told) {
    assert.deepEqual(commandAtLevel(command, 3), withoutLogDetails(command));
    for (const level of [0, 1, 2])
      assert.doesNotMatch(JSON.stringify(commandAtLevel(command, level)), telling);
  }
  const messages = workMessages.filter(
    (message) =>
      telling.test(JSON.stringify(message)) && ['results', 'assign'].includes(message.type),
  );
  assert.deepEqual([...new Set(messages.map(({ type }) => type))].toSorted(), [
    'assign',
    'results',
  ]);
  for (const message of messages) {
    assert.deepEqual(decodeWork(encodeWork(message, 3)), withoutLogDetails(message));
    for (const level of [0, 1, 2])
      assert.doesNotMatch(JSON.stringify(decodeWork(encodeWork(message, level))), telling);
  }
});

test('module results omit their exact usage below level 6, and `isFinal` below level 9', () => {
  const command = commands.find((one) => one.type === 'results')!;
  const message = workMessages.find((one) => one.type === 'results')!;
  const item = command.items[0]!;
  for (const [since, fields] of [
    [6, { cpuMs: 0 }],
    [6, { memoryExact: true, cpuMs: 7 }],
    [6, { memoryExact: true }],
    [9, { isFinal: true }],
  ] as const) {
    const items = [{ ...item, outcome: { ...item.outcome, ...fields } }];
    for (const level of [since - 1, since]) {
      const kept = level === since ? items : [item];
      const logged = encodeCommand(commandAtLevel({ ...command, items }, level));
      assert.deepEqual(decodeCommand(logged), { ...command, items: kept });
      const sent = encodeWork({ ...message, items }, level);
      assert.deepEqual(decodeWork(sent), { ...message, items: kept });
    }
  }
});

test('module results below level 5 omit the log index, failed step and retained directory', () => {
  const details = /"(?:logIndex|index|step|keptDirectory)":/g;
  const results = [...commands, ...workMessages].filter(({ type }) => type === 'results');
  assert.equal(new Set(JSON.stringify(results).match(details)).size, 4);
  for (const command of commands.filter(({ type }) => type === 'results'))
    assert.doesNotMatch(JSON.stringify(commandAtLevel(command, 4)), details);
  for (const message of workMessages.filter(({ type }) => type === 'results'))
    assert.doesNotMatch(JSON.stringify(decodeWork(encodeWork(message, 4))), details);
});

test('at level 3 and above, Raft messages omit node IDs that are known from the connection', () => {
  const [sender, receiver] = [nodeId('s'.repeat(52)), nodeId('r'.repeat(52))];
  for (const message of raftMessages) {
    const whole = { cell, from: memberId(sender, 'a1'), to: memberId(receiver, 'b2'), message };
    const bytes = (level: number): Uint8Array => encodeRaft(withoutNodes(whole, level));
    assert.deepEqual(bytes(2), encodeRaft(whole));
    assert.ok(bytes(3).length <= bytes(2).length - 104);
    for (const level of [2, 3])
      assert.deepEqual(withNodes(decodeRaft(bytes(level)), sender, receiver), whole);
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
  const fields = decode(bytesOf(released['command']![0]!)) as unknown[];
  assert.throws(() => decodeCommand(encode([...fields, 1])), /trailing fields/);
});

test('a log below level 8 omits early files, whose claims older members would refuse', () => {
  const list = { cid: 'list', count: 3, arrived: 0, failed: [] };
  const report = { type: 'upload', now: 1, key: 'k', sequence: 1, node: 'a', problem: '' } as const;
  const command = { ...report, lists: [{ ...list, early: [2] }] };
  assert.deepEqual(commandAtLevel(command, 7), { ...report, lists: [list] });
  assert.deepEqual(commandAtLevel(command, 8), command);
});
