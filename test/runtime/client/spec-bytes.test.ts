/** Tests that older versions never receive a specification that they would run incorrectly. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { SkeinError } from '../../../src/errors.ts';
import { decodeSpec, encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { specBytesAt } from '../../../src/runtime/client/spec-bytes.ts';
import { module, spec } from '../../core/cell/support/cells.ts';

test('rejects `if` conditions and retry filters until all members support them', () => {
  const condition = { text: 'always()', under: 15, open: false };
  const bytesAt = (level: number, more: object): Uint8Array | SkeinError =>
    runToCompletion((slice) =>
      specBytesAt(level, encodeSpec(spec([module('a', [], more)])), false, slice),
    );
  for (const more of [
    { condition },
    { continueOnError: true },
    { retry: { only: ['75'] } },
    { retry: { never: ['2'] } },
  ]) {
    const refused = bytesAt(1, more);
    assert.ok(refused instanceof SkeinError && refused.code === 'VERSION_MISMATCH');
    assert.ok(bytesAt(2, more) instanceof Uint8Array);
  }
  for (const more of [
    { graceMs: 60_000 },
    { retry: { memoryFactor: 2 } },
    { files: { inputs: [], outputs: [{ name: 'log', pattern: '*.log', optional: true }] } },
    { caches: [{ key: 'k', restoreKeys: [], paths: ['deps'], policy: 'pull', when: 'always' }] },
  ]) {
    const refused = bytesAt(2, more);
    assert.ok(refused instanceof SkeinError && refused.code === 'VERSION_MISMATCH');
    assert.ok(bytesAt(3, more) instanceof Uint8Array);
  }
  assert.ok(bytesAt(1, {}) instanceof Uint8Array);
});

test('rejects the features used by a matrix of reusable pipelines until all members support them', () => {
  const files = {
    inputs: [0, 1].map((from) => ({ variable: 'LOGS', module: from, output: 'log' })),
    outputs: [],
  };
  for (const more of [{ after: [0] }, { together: ['ship'] }, { files }]) {
    const bytes = encodeSpec(spec([module('a'), module('b'), module('c', [0, 1], more)]));
    const refused = runToCompletion((slice) => specBytesAt(2, bytes, false, slice));
    assert.ok(refused instanceof SkeinError && refused.code === 'VERSION_MISMATCH');
    assert.ok(
      runToCompletion((slice) => specBytesAt(3, bytes, false, slice)) instanceof Uint8Array,
    );
  }
});

test('rejects `concurrency` until all members support it', () => {
  const concurrency = { group: 'deploy', cancelInProgress: false, queue: 'single' } as const;
  const bytes = encodeSpec({ ...spec([module('a')]), concurrency });
  const [before, since] = [2, 3].map((level) =>
    runToCompletion((slice) => specBytesAt(level, bytes, false, slice)),
  );
  assert.ok(before instanceof SkeinError && before.code === 'VERSION_MISMATCH');
  assert.ok(since instanceof Uint8Array);
  assert.deepEqual(decodeSpec(structuredClone(since)).concurrency, concurrency);
});
