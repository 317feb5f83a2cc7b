/**
 * Goal: blobs are served round-robin, responses for one blob stay in order, and cancelled responses
 * are dropped.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { ResponseQueue } from '../../src/runtime/blobs/transfer/send-queue.ts';

interface Answer {
  readonly id: number;
  readonly turn: string;
  left: number;
}

function turnsOf(
  ...answers: readonly (readonly [id: number, turn: string, pieces: number])[]
): ResponseQueue<Answer> {
  const turns = new ResponseQueue<Answer>();
  for (const [id, turn, left] of answers) turns.add({ id, turn, left });
  return turns;
}

/** Returns the response IDs in the order in which their pieces are sent. */
function served(turns: ResponseQueue<Answer>): string {
  const order: number[] = [];
  for (let answer = turns.take(); answer !== undefined; answer = turns.take()) {
    order.push(answer.id);
    if (--answer.left > 0) turns.putBack(answer);
  }
  return order.join(' ');
}

test('a small blob transfer is not blocked by a large one', () => {
  assert.equal(served(turnsOf([1, 'large', 3], [2, 'large', 2], [3, 'small', 1])), '1 3 1 1 2 2');
  assert.equal(served(turnsOf([1, 'a', 2], [2, 'b', 2])), '1 2 1 2');
});

test('a cancelled blob request is not served, even if it is in the middle of the queue', () => {
  const turns = turnsOf([1, 'a', 1], [2, 'a', 1], [3, 'b', 1]);
  turns.remove(2);
  turns.remove(9);
  assert.equal(turns.count, 2);
  assert.equal(served(turns), '1 3');
  assert.equal(turns.first(), undefined);
});

test('each requested range of a blob is sent once, in the order requested', () => {
  const asked = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.integer({ min: 1, max: 4 })), {
    maxLength: 12,
  });
  fc.assert(
    fc.property(asked, (list) => {
      const turns = turnsOf(...list.map(([cid, pieces], id) => [id, cid, pieces] as const));
      const order = served(turns)
        .split(' ')
        .filter((id) => id !== '')
        .map(Number);
      for (const cid of ['a', 'b', 'c']) {
        const wanted = list.flatMap(([of, pieces], id) =>
          of === cid ? Array.from({ length: pieces }, () => id) : [],
        );
        assert.deepEqual(
          order.filter((id) => list[id]![0] === cid),
          wanted,
        );
      }
      assert.equal(turns.count, 0);
    }),
  );
});
