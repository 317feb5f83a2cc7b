/**
 * Encodes every combination of the optional fields that 0.5.0 has in a claim, an outcome and a
 * module. The digests are those of that release's encoders, and must never change.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import test from 'node:test';
import { encodeModule } from '../../src/core/cell/snapshot/snapshot.ts';
import { encodeOutcome } from '../../src/core/cell/spec/encoding/outcome-encoding.ts';
import type { Outcome } from '../../src/core/cell/spec/types.ts';
import { STORED } from '../../src/core/cell/state/notes/note-codes.ts';
import type { ModuleRecord } from '../../src/core/cell/state/state.ts';
import type { Cid, NodeId } from '../../src/core/lib/ids.ts';
import { assignFields, type AssignItem } from '../../src/protocol/assign-codec.ts';

/** Returns `base` with each subset of the changes. */
function combinations<T>(base: T, changes: readonly Partial<T>[]): T[] {
  let all = [base];
  for (const change of changes) all = [...all, ...all.map((one) => ({ ...one, ...change }))];
  return all;
}

function digestOf(encoded: readonly unknown[]): string {
  // JSON would write an undefined element as null.
  const text = JSON.stringify(encoded, (_key, value) => (value === undefined ? 'unset' : value));
  return `${encoded.length} ${createHash('sha256').update(text).digest('hex').slice(0, 32)}`;
}

const claim: AssignItem = {
  run: 1,
  module: 2,
  fence: 3,
  generation: 4,
  attempt: 5,
  inputsHash: 'inputs',
  needs: [],
  inputs: [],
  inputHolders: [],
  checkpoint: null,
  item: null,
};

test('claims have the bytes of 0.5.0', () => {
  const sources = combinations<NonNullable<AssignItem['item']>['source']>(
    { type: 'value', value: 3 },
    [{ written: '3.0' }, { types: 1 }],
  );
  const publishers = [{ submittedAt: 7 }, { submittedAt: 7, inputItems: [['item']] }];
  const rows = combinations<Partial<AssignItem>>({}, [
    { booleanColumns: ['ok'] },
    { isFirstExecution: true },
  ]);
  const claims = sources.flatMap((source) =>
    [...publishers, ...rows].flatMap((kind) =>
      combinations<AssignItem>({ ...claim, ...kind, item: { template: 0, number: 1, source } }, [
        { needEnds: [{ result: 'failure', outcome: 'failure', failures: ['build'] }] },
        { memory: 6 },
        { idempotencyKey: 'key' },
        { secrets: { version: 'v', list: [{ name: 'TOKEN', count: 1, sealed: ['a', 'b'] }] } },
        { reusablePackages: ['digest'] },
        { submitter: 'ada' },
        { needsKey: 'needs' },
      ]),
    ),
  );
  assert.equal(digestOf(claims.map(assignFields)), '3072 0c7a73afda5c0a260a62882d756a1629');
});

test("a claim cannot have both a publisher's fields and a row's", () => {
  for (const row of [
    { booleanColumns: ['ok'] },
    { isFirstExecution: true },
    { streams: true },
  ] as const)
    assert.throws(() => assignFields({ ...claim, submittedAt: 7, ...row }), /publisher/);
});

test('outcomes have the bytes of 0.5.0', () => {
  const outcomes = combinations<Outcome>(
    { ok: true, values: {}, error: null, exitCode: 0, tail: '', startedAt: 1, durationMs: 2 },
    [
      { beginning: { filesMs: 3, beganMs: 4 } },
      { names: { out: 'a.txt' } },
      { memoryUsed: 5 },
      { memoryAsked: 6 },
      { logIndex: 'index' },
      { packedValues: { cid: 'values' as Cid, size: 7, key: 'v' } },
      { packedLog: { cid: 'log' as Cid, size: 8, key: 'l' } },
      { unread: 9 },
      { memoryExact: true },
      { cpuMs: 10 },
      { milliCpuAsked: 11 },
      { inputsDiffered: true },
      { keepsOrder: true },
    ],
  );
  assert.equal(digestOf(outcomes.map(encodeOutcome)), '8192 9e240a3f4943814ab412f998e965ae9f');
});

test('modules in a snapshot have the bytes of 0.5.0', () => {
  const started: Partial<ModuleRecord> = {
    phase: 'ready',
    fence: 1,
    earlier: [],
    hedge: null,
    outcome: null,
    checkpoint: null,
    executions: [],
    holders: [],
    readyAt: 0,
    past: [],
    memoryRaised: 0,
    workerClaim: null,
    noteCodes: 0,
  };
  const times = { readyAt: 3, claimedAt: 4, endedAt: 5, durationMs: 6, beginning: undefined };
  const modules = [0, 1, STORED | 1].flatMap((noteCodes) =>
    combinations({ ...started, noteCodes } as ModuleRecord, [
      { readyAt: 2 },
      { past: [{ fence: 1, attempt: 1, nodeId: 'a' as NodeId, end: 'lost', code: '', ...times }] },
      { memoryRaised: 7 },
      { workerClaim: { key: 'k', inputsHash: 'h', logBytes: 8, logTail: 't', logReport: 'r' } },
    ]),
  );
  assert.equal(
    digestOf(modules.map((module) => encodeModule(module, () => 0))),
    '48 89ca8c8077678ab674b616d68a8e18b3',
  );
});
