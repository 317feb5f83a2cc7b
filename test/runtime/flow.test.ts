/** Tests that flows resume synchronously, in the same order as plain callbacks. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { attempt, run, wait, type Flow } from '../../src/runtime/flow.ts';

/** Creates steps that complete when the test calls `next`. */
function queue(): { readonly step: (name: string) => Flow<string>; readonly next: () => void } {
  const waiting: (() => void)[] = [];
  return {
    step: (name) => wait<string>((done) => void waiting.push(() => done(name))),
    next: () => waiting.shift()!(),
  };
}

test('a coroutine resumes synchronously when the callback it is waiting for is called', () => {
  const { step, next } = queue();
  const log: string[] = [];
  function* work(name: string): Flow<string> {
    log.push(yield* step(`${name} written`));
    log.push(yield* step(`${name} synced`));
    return name;
  }
  for (const name of ['a', 'b']) run(work(name), { done: (result) => log.push(`${result} done`) });
  for (let i = 0; i < 4; i++) {
    next();
    log.push('|');
  }
  assert.equal(log.join(' '), 'a written | b written | a synced a done | b synced b done |');
});

test('a coroutine receives callback errors as values, but unexpected exceptions propagate', () => {
  const failure = new Error('disk');
  const results: unknown[] = [];
  run(
    attempt<number>((done) => done(failure)),
    { done: (result) => results.push(result) },
  );
  run(
    attempt<number>((done) => done(undefined, 7)),
    { done: (result) => results.push(result) },
  );
  assert.deepEqual(results, [failure, 7]);
  const { step, next } = queue();
  run(
    (function* (): Flow {
      yield* step('x');
      throw new TypeError('bug');
    })(),
  );
  assert.throws(next, TypeError);
});

test('synchronous steps in a coroutine do not grow the call stack', () => {
  let count = 0;
  run(
    (function* (): Flow {
      while (count < 100_000) count += yield* wait<number>((done) => done(1));
    })(),
  );
  assert.equal(count, 100_000);
});

test('a cancelled coroutine stops at its current step', () => {
  const { step, next } = queue();
  const log: string[] = [];
  let wanted = true;
  run(
    (function* (): Flow {
      log.push(yield* step('first'));
      log.push(yield* step('second'));
    })(),
    { wanted: () => wanted, done: () => log.push('done') },
  );
  next();
  wanted = false;
  next();
  assert.deepEqual(log, ['first']);
});

test('a coroutine throws if a step invokes its callback twice', () => {
  let again = (): void => undefined;
  run(wait((done) => (again = done)));
  again();
  assert.throws(again, /call back only once/);
});
