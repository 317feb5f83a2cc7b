/** Tests that the fields of a claim in a streaming run survive encoding. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { roundTasks, type Round } from '../../src/core/cell/streams/round-report.ts';
import { assignFields, readAssign, type AssignItem } from '../../src/protocol/assign-codec.ts';
import { encodeWire } from '../../src/protocol/encoding/message-bytes.ts';
import { decodeWire } from '../../src/protocol/encoding/reader.ts';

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

function readBack(sent: AssignItem): AssignItem {
  return readAssign(decodeWire(encodeWire(assignFields(sent))));
}

test("a claim with `streams` survives encoding, and is not read as a publisher's", () => {
  const others: Partial<AssignItem>[] = [
    {},
    { booleanColumns: ['ok'] },
    { isFirstExecution: true },
  ];
  for (const other of others) {
    const sent: AssignItem = { ...claim, ...other, streams: true };
    assert.deepEqual(readBack(sent), sent);
  }
});

test("a publisher's round survives encoding, even if its run was submitted at time 0", () => {
  const rounds: Round[] = [
    { isLast: false, parts: [roundTasks.map((task, at) => ({ module: 10 + at, task })), []] },
    { isLast: true, parts: [] },
  ];
  for (const round of rounds)
    for (const submittedAt of [0, 7]) {
      const sent: AssignItem = { ...claim, submittedAt, inputItems: [['a', 'b'], []], round };
      assert.deepEqual(readBack(sent), sent);
    }
});
