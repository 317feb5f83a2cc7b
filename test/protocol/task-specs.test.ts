import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { stateHash } from '../../src/core/cell/snapshot/snapshot.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { TASK_EXPORT } from '../../src/core/cell/spec/task-modules.ts';
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import { decodeSpec, encodeSpec } from '../../src/protocol/spec-codec.ts';
import { module, spec, TestCell } from '../core/cell/support/cells.ts';
import { copyOf, goOn, handOver } from '../core/cell/support/halves.ts';
import { byTier } from '../support/tiers.ts';
import { withJobSettings } from '../../src/core/cell/spec/job-settings.ts';
import { workOfChanges } from '../../src/core/cell/occasions/subject.ts';
import { firedRun } from '../../src/core/cell/occasions/fired-run.ts';

function taskWith(env: Record<string, string>): RunSpec {
  const action = {
    type: 'bundle',
    bundle: 'code',
    export: TASK_EXPORT,
    sourceName: './jobs.ts',
  } as const;
  return { ...spec([{ ...module('job'), action, env }]), bundles: { code: 'text' } };
}

const base = taskWith({ A: '1' });
const versions = [
  base,
  taskWith({ A: '2' }),
  taskWith({ A: '\ufeff1' }),
  { ...base, deadlineMs: 1e9 },
];
const displacer = encodeSpec(taskWith({ OTHER: '1' }));
const params = fc.dictionary(
  fc.constantFrom('input', 'x'),
  fc.oneof(fc.string({ unit: 'grapheme' }), fc.constant('\ufeffx'), fc.nat()),
  { noNullPrototype: true },
);
const runs = fc.array(
  fc
    .tuple(fc.constantFrom(...versions), params)
    .map(([version, given]): RunSpec => ({ ...version, params: given })),
);

/** Decodes without the help of an earlier run. */
function decodeAlone(bytes: Uint8Array): RunSpec {
  decodeSpec(displacer);
  return decodeSpec(bytes);
}

/** Submits the runs, of which the second half goes to a restored copy, and merges the two cells. */
function hashAfterMerge(specs: readonly RunSpec[]): string {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const submit = (side: TestCell, one: RunSpec): void => {
    const reply = side.apply({
      type: 'submit',
      requestKey: `key-${specs.indexOf(one)}`,
      spec: one,
    });
    assert.ok(reply.type === 'run');
    if (reply.run % 3 === 0) side.apply({ type: 'cancel', run: reply.run, reason: '' });
  };
  for (const one of specs.slice(0, specs.length >> 1)) submit(cell, one);
  const other = copyOf(cell);
  goOn(other, ['a']);
  for (const one of specs.slice(specs.length >> 1)) submit(other, one);
  handOver(other.state, cell);
  assert.equal(cell.state.runs.size, specs.length);
  return stateHash(cell.state);
}

test('the runs of a task share their modules', () => {
  const [first, second] = ['1', '2'].map((input) =>
    decodeSpec(encodeSpec({ ...base, params: { input } })),
  );
  assert.equal(first!.modules, second!.modules);
});

test('the jobs of a trigger have the bytes that each would have alone', () => {
  const firing = { name: 'mail', trigger: 't', version: { id: 'v', count: 1 }, queued: false };
  const jobs = ['1', 'é'.repeat(200), '\ufeffx'].flatMap((input, at) =>
    [{ input }, { input, unique: input }, {}].map((settings) => {
      const given = withJobSettings(base, settings);
      const own = { occasion: input, time: 1000 ** at, work: workOfChanges(given, base) };
      return firedRun(given, { ...firing, ...own, kind: 'manual' });
    }),
  );
  for (const first of jobs)
    for (const job of jobs) {
      encodeSpec({ ...first });
      assert.deepEqual(encodeSpec({ ...job }), encodeSpec(structuredClone(job)));
    }
});

test('an earlier run changes neither the bytes of a run, nor its spec, nor the state [both]', () => {
  fc.assert(
    fc.property(runs, (specs) => {
      const encoded = specs.map(encodeSpec);
      assert.deepEqual(
        encoded,
        specs.map((one) => encodeSpec(structuredClone(one))),
      );
      const [shared, alone] = [encoded.map(decodeSpec), encoded.map(decodeAlone)];
      assert.deepEqual(shared, alone);
      assert.equal(hashAfterMerge(shared), hashAfterMerge(alone));
    }),
    { numRuns: byTier(20, 300) },
  );
});
