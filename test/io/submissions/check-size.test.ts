/** A run passes the size check only if its parts are accepted. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  PART_BYTES_MAX,
  PARTS_PER_SUBMIT_MAX,
  SUBMIT_BYTES_MAX,
} from '../../../src/core/cell/spec/limits.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { checkSize } from '../../../src/io/submissions/check-size.ts';
import { RUN_BYTES_MAX, SUBMIT_PART_BYTES } from '../../../src/protocol/limits.ts';
import { fakeSpec } from '../../support/fake-node.ts';

function runWithCommands(count: number, commandLength: number): RunSpec {
  const names = Array.from({ length: count }, (_, index) => `m${index}`);
  const spec = fakeSpec(Object.fromEntries(names.map((name) => [name, []])));
  // Make each command unique, because text that modules share is sent only once.
  const command = (name: string): string => `${name} ${'x'.repeat(commandLength)}`;
  return {
    ...spec,
    modules: spec.modules.map((module) => ({
      ...module,
      action: { type: 'run', command: command(module.name) },
    })),
  };
}

test("a maximum-size run stays within a cell's submission limits", () => {
  assert.ok(Math.ceil(RUN_BYTES_MAX / SUBMIT_PART_BYTES) <= PARTS_PER_SUBMIT_MAX);
  assert.ok(SUBMIT_PART_BYTES <= PART_BYTES_MAX && RUN_BYTES_MAX <= SUBMIT_BYTES_MAX);
});

test('rejects an oversized run and reports its size [full]', () => {
  assert.throws(
    () => checkSize(runWithCommands(700, 50_000)),
    (error) =>
      isSkeinError(error, 'REQUEST_TOO_LARGE') &&
      /700 modules take 33\.\d MiB, but the limit is 30 MiB/.test(error.message),
  );
});
