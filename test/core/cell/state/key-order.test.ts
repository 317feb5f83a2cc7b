/** Goal: replicas agree on the order of keys in output values, however they got the values. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  fromSections,
  stateHash,
  toSections,
} from '../../../../src/core/cell/snapshot/snapshot.ts';
import type { Command, Json, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { valuesOfNeed } from '../../../../src/core/cell/state/foreach.ts';
import { inputsHashOf } from '../../../../src/core/cell/state/inputs.ts';
import { heldValues, stringify } from '../../../../src/core/lib/values/output-values.ts';
import { decodeCommand, encodeCommand } from '../../../../src/protocol/command-codec.ts';
import { withKeyOrder } from '../../../../src/runtime/leader/results/result-intake.ts';
import { module, succeeded, TestCell } from '../support/cells.ts';
import { end, list, over, valueOf } from '../support/foreach-cells.ts';

/** The written order is neither the sorted one nor that of CBOR, and those two differ as well. */
const row = (at: number): Json => ({ os: `bsd${at}`, cc: 'gcc', arch: 'arm' });
const rows = (length: number): Json[] => Array.from({ length }, (_, at) => row(at));

interface Case {
  /** Whether the leader has marked the outcome with `keepsOrder`. Stored ones may lack that. */
  readonly isMarked: boolean;
  readonly outcome: Outcome;
  /** Whether the outcome is that of an item, so that its value is one element of the list. */
  readonly isGathered?: boolean;
}

/** Runs a `foreach` over an output on the leader, on a follower and on a restored replica. */
function replicas({ isMarked, outcome, isGathered = false }: Case) {
  return (['leader', 'follower', 'restored'] as const).map((history) => {
    const cell = new TestCell();
    const session = cell.open('a');
    const run = cell.submit([
      module('make', [], isGathered ? over(list(1)) : {}),
      module('each', [0], over(valueOf(0))),
    ]);
    const producer = isGathered ? 2 : 0;
    const item = {
      run,
      module: producer,
      generation: 1,
      fence: cell.claim(run, producer, session),
      inputsHash: inputsHashOf(cell.state, run, producer),
      outcome: { ...outcome, values: heldValues(outcome.values) },
    };
    const items = [isMarked ? withKeyOrder(item) : item];
    const command: Command = { type: 'results', now: cell.now, jitter: 0, items };
    cell.apply(history === 'follower' ? decodeCommand(encodeCommand(command)) : command);
    if (history === 'restored') {
      const { header, runs } = toSections(cell.state);
      const sections = runs.map((section) => section.encode());
      Object.assign(cell, { state: fromSections(header, sections, cell.state.hooks) });
    }
    const record = cell.state.runs.get(run)!;
    const text = stringify(valuesOfNeed(record, 0));
    const { first = 0, count = 0 } = record.expansions.get(1) ?? {};
    for (let at = 0; at < count; at++) end(cell, run, first + at, session);
    const name = cell.state.runs.get(run)!.spec.modules[1]!.itemNames?.[0];
    return { text, name, hash: stateHash(cell.state) };
  });
}

for (const [what, value, isGathered] of [
  ['a short list', rows(2), false],
  ['a large list', rows(20), false],
  ['a gathered list', row(0), true],
] as const) {
  const outcome = succeeded({ list: value });

  test(`every replica names and passes on ${what} in the order that its module wrote`, () => {
    const all = replicas({ isMarked: true, outcome, isGathered });
    const text = JSON.stringify({ list: isGathered ? [value] : value });
    for (const one of all)
      assert.deepEqual(one, { text, name: 'bsd0, gcc, arm', hash: all[0]!.hash });
  });

  test(`every replica names the items of ${what} without a kept order by sorted keys`, () => {
    const all = replicas({ isMarked: false, outcome, isGathered });
    for (const { name, hash } of all)
      assert.deepEqual([name, hash], ['arm, gcc, bsd0', all[0]!.hash]);
  });
}

test('the values of a failure keep their order too', () => {
  const values = { list: [{ ...(row(0) as object), 10: 1, 9: { z: 1, y: 2 } }] };
  const outcome = { ...succeeded(values), ok: false, error: { code: 'MODULE_THREW', message: '' } };
  const all = replicas({ isMarked: true, outcome });
  for (const { text, hash } of all)
    assert.deepEqual([text, hash], [JSON.stringify(values), all[0]!.hash]);
});

test('a list that was output as text keeps the order of that text', () => {
  const outcome = succeeded({ list: JSON.stringify(rows(20)) });
  for (const { name } of replicas({ isMarked: false, outcome }))
    assert.equal(name, 'bsd0, gcc, arm');
});
