/** Responses are served by urgency and file by file, and none of them waits forever. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import {
  BACKGROUND_YIELD_MS_MAX,
  RESPONSE_STARVED_MS,
} from '../../../../src/runtime/blobs/limits.ts';
import {
  ResponseQueue,
  type QueuedResponse,
} from '../../../../src/runtime/blobs/transfer/send-queue.ts';
import type { Urgency } from '../../../../src/runtime/blobs/transfer/urgency.ts';

interface Answer extends QueuedResponse {
  left: number;
}

/** All files share a lane, except the one called `small`. */
function turnsOf(
  ...answers: readonly (readonly [id: number, file: string, pieces: number, urgency?: Urgency])[]
): ResponseQueue<Answer> {
  const turns = new ResponseQueue<Answer>();
  for (const [id, file, left, urgency = 'waited'] of answers)
    turns.add({ id, file, lane: file === 'small' ? file : 'large', left, urgency }, 0);
  return turns;
}

/** Returns the response IDs in the order in which their pieces are sent. */
function served(turns: ResponseQueue<Answer>, pieceMs = 0): string {
  const order: number[] = [];
  for (let now = 0; turns.count > 0; now += pieceMs) {
    const { response } = turns.next(now)!;
    turns.take(response, now);
    order.push(response.id);
    if (--response.left > 0) turns.putBack(response.id);
    else turns.remove(response.id);
  }
  return order.join(' ');
}

test('a small blob transfer is not blocked by a large one', () => {
  assert.equal(served(turnsOf([1, 'large', 3], [2, 'large', 2], [3, 'small', 1])), '1 3 1 1 2 2');
});

test('a file is finished before the next one of a similar size begins', () => {
  assert.equal(served(turnsOf([1, 'a', 2], [2, 'b', 2], [3, 'a', 2])), '1 1 3 3 2 2');
});

test('what is waited for goes first, then inputs fetched ahead, then second copies', () => {
  const turns = turnsOf([1, 'small', 2, 'background'], [2, 'a', 2, 'ahead'], [3, 'b', 2]);
  assert.equal(served(turns), '3 3 2 2 1 1');
});

test('a second copy gets an equal share once it has yielded for long enough', () => {
  const turns = turnsOf([1, 'a', 3, 'background'], [2, 'b', 7]);
  assert.equal(served(turns, BACKGROUND_YIELD_MS_MAX / 4), '2 2 2 2 1 2 1 2 1 2');
});

test('a file behind a long one gets a piece before its receiver gives up', () => {
  const turns = turnsOf([1, 'a', 6], [2, 'b', 2]);
  assert.equal(served(turns, RESPONSE_STARVED_MS / 4), '1 1 1 1 2 1 1 2');
});

test('a cancelled blob request is not served, even if it is in the middle of the queue', () => {
  const turns = turnsOf([1, 'a', 1], [2, 'a', 1], [3, 'b', 1]);
  turns.remove(2);
  turns.remove(9);
  assert.equal(turns.count, 2);
  assert.equal(served(turns), '1 3');
  assert.equal(turns.next(0), undefined);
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
