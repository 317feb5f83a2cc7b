/**
 * Goal: declared records match the hand-written encodings of released versions, and added fields
 * stay compatible with them.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { recordCodecOf } from '../../src/core/cell/spec/encoding/record-encoding.ts';
import { readSpec, encodeSpecInSlices } from '../../src/core/cell/spec/encoding/spec-encoding.ts';
import { summarySpec } from '../../src/core/cell/spec/summary-spec.ts';
import { EncodedReader, type EncodedValue } from '../../src/core/lib/encoded-value.ts';
import { runToCompletion } from '../../src/core/lib/slice.ts';
import { codecOf } from '../../src/protocol/record-codec.ts';
import { encodeWire } from '../../src/protocol/encoding/message-bytes.ts';
import { decodeWire } from '../../src/protocol/encoding/reader.ts';
import { decodeSpec, encodeSpec } from '../../src/protocol/spec-codec.ts';
import { atLevel } from '../../src/records/level.ts';
import { readEntireList } from '../../src/records/positional.ts';
import {
  added,
  flag,
  list,
  optional,
  struct,
  text,
  values,
  whole,
  trailingList,
} from '../../src/records/shape.ts';
import { specs } from './released-specs.ts';
import { firstReleaseForm } from '../../src/upgrade/requests/request-identity.ts';

interface Recorded {
  readonly wire: string;
  readonly plain: EncodedValue;
}

const recorded = JSON.parse(
  readFileSync(new URL('released-64ead81.json', import.meta.url), 'utf8'),
) as Readonly<Record<string, Recorded>>;

test('run specifications are encoded and decoded exactly as an earlier version recorded them', () => {
  assert.deepEqual(Object.keys(specs), Object.keys(recorded));
  for (const [name, spec] of Object.entries(specs)) {
    const { wire, plain } = recorded[name]!;
    const bytes = new Uint8Array(Buffer.from(wire, 'base64'));
    assert.equal(Buffer.from(encodeSpec(spec)).toString('base64'), wire, name);
    assert.deepEqual(decodeSpec(bytes), spec, name);
    assert.deepEqual(
      runToCompletion((slice) => encodeSpecInSlices(spec, false, slice)),
      plain,
      name,
    );
    assert.deepEqual(readSpec(plain, false), spec, name);
  }
});

const before = struct({ name: text(10), count: whole(0, 9) });
const after = struct({
  name: text(10),
  count: whole(0, 9),
  note: added(1, text(20)),
  loud: added(1, flag),
});

test('a field added to a record is encoded only when set, and round-trips', () => {
  const [old, present] = [codecOf(before), codecOf(after)];
  const [oldPlain, presentPlain] = [recordCodecOf(before, 'it'), recordCodecOf(after, 'it')];
  const bare = { name: 'a', count: 1 };
  assert.deepEqual(present.fields(bare), old.fields(bare));
  assert.deepEqual(presentPlain.fields(bare), oldPlain.fields(bare));
  for (const value of [
    bare,
    { ...bare, note: '' },
    { ...bare, loud: false },
    { ...bare, note: 'x', loud: true },
  ]) {
    const bytes = encodeWire(present.fields(value));
    assert.deepEqual(readEntireList(present, decodeWire(bytes)), value);
    assert.deepEqual(presentPlain.read(new EncodedReader(presentPlain.fields(value), 'it')), value);
  }
});

test('a missing record field is decoded as its default value', () => {
  const told = struct({ name: text(10), wall: added(1, whole(0, 99), 0) });
  const codec = codecOf(told);
  assert.deepEqual(codec.fields({ name: 'a', wall: 0 }), ['a', 0]);
  assert.deepEqual(codec.fields(atLevel(told, 0)({ name: 'a', wall: 7 })), ['a']);
  assert.deepEqual(readEntireList(codec, decodeWire(encodeWire(['a']))), { name: 'a', wall: 0 });
});

test('a trailing list is omitted while it is empty', () => {
  const codec = codecOf(struct({ name: text(10), tags: trailingList(values(text(9), 9)) }));
  assert.deepEqual(codec.fields({ name: 'a', tags: [] }), ['a']);
  assert.deepEqual(readEntireList(codec, decodeWire(encodeWire(['a']))), { name: 'a', tags: [] });
});

test('a derived record keeps its field positions when its base record gains fields', () => {
  const troubles = trailingList(values(text(9), 9));
  const [small, grown] = [
    codecOf(struct({ ...before.fields, troubles })),
    codecOf(struct({ ...before.fields, gpus: added(2, whole(0, 9)), troubles })),
  ];
  const value = { name: 'a', count: 1, troubles: ['hot'] };
  assert.deepEqual(grown.fields(value), small.fields(value));
  const more = encodeWire(grown.fields({ ...value, gpus: 3 }));
  assert.deepEqual(small.read(decodeWire(more)), value);
  assert.deepEqual(readEntireList(grown, decodeWire(more)), { ...value, gpus: 3 });
});

test('encodes only the fields that the target version supports, including in nested records', () => {
  const outer = struct({ one: optional(after), all: list(after, 9), late: added(2, flag) });
  const known = { name: 'a', count: 1 };
  const value = { one: { ...known, note: 'x' }, all: [known, { ...known, loud: true }] };
  assert.deepEqual(atLevel(outer, 1)({ ...value, late: true }), value);
  assert.deepEqual(atLevel(outer, 0)({ ...value, late: true }), {
    one: known,
    all: [known, known],
  });
  for (const [told, level] of [
    [value, 1],
    [{ all: [known] }, 0],
  ] as const)
    assert.equal(atLevel(outer, level)(told), told);
});

test('a `description` field is encoded and kept in summaries', () => {
  const [module] = specs['plain']!.modules;
  const described = { ...module!, description: 'Says hello.' };
  const spec = { ...specs['plain']!, modules: [described, module!] };
  assert.deepEqual(decodeSpec(encodeSpec(spec)).modules, spec.modules);
  const summary = summarySpec(spec);
  assert.deepEqual(
    summary.modules.map(({ description }) => description),
    ['Says hello.', undefined],
  );
  for (const [form, short] of [
    [spec, false],
    [summary, true],
  ] as const)
    assert.deepEqual(
      readSpec(
        runToCompletion((slice) => encodeSpecInSlices(form, short, slice)),
        short,
      ).modules,
      form.modules,
    );
});

test('retry conditions are encoded and stored', () => {
  const [module] = specs['plain']!.modules;
  const retry = { ...module!.retry, only: ['75', 'MODULE_TIMEOUT'], never: ['2'] };
  const spec = { ...specs['plain']!, modules: [{ ...module!, retry }] };
  assert.deepEqual(decodeSpec(encodeSpec(spec)).modules, spec.modules);
  const plain = runToCompletion((slice) => encodeSpecInSlices(spec, false, slice));
  assert.deepEqual(readSpec(plain, false).modules, spec.modules);
});

test('a numeric item keeps its spelling, which the first release stored for commands only', () => {
  const [module] = specs['plain']!.modules;
  const source = { type: 'list', values: [3.1, 2], written: ['3.10', 2] } as const;
  const foreach = { source, failFast: true, parallelMax: 0 };
  const command = { ...module!, action: { type: 'run', command: 'x' } as const, foreach };
  const call = { ...module!, action: { type: 'registered', function: 'f' } as const, foreach };
  const spec = { ...specs['plain']!, modules: [command, call] };
  assert.deepEqual(decodeSpec(encodeSpec(spec)).modules, spec.modules);
  assert.deepEqual(
    firstReleaseForm(spec).modules.map((known) => known.foreach?.source),
    [
      { type: 'list', values: ['3.10', 2] },
      { type: 'list', values: [3.1, 2] },
    ],
  );
});
