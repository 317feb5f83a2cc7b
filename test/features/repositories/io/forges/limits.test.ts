/** Goal: Skein stays within GitHub's limits on statuses and on anonymous requests. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { PollBudget } from '../../../../../src/features/repositories/io/forges/poll-budget.ts';
import { send, serve, signal, type Answer } from './support.ts';

const MINUTE_MS = 60_000;
const LIMITED: Answer = [200, [], { 'x-ratelimit-limit': '60' }];

const trigger = (id: string, version = '1') => ({ name: id, id, version });

test('a schedule on GitHub writes only the results that differ from the one shown', async (t) => {
  const statuses: Record<string, string>[] = [];
  const { forge } = await serve(t, ({ method, body }) => {
    if (method === 'POST') statuses.push(body);
    return [200, { statuses: statuses.slice(-1) }];
  });
  const results = ['succeeded', 'succeeded', 'failed', 'failed', 'succeeded'] as const;
  const written = async (event: 'schedule' | 'push') => {
    for (const [at, result] of results.entries())
      for (const state of ['running', result] as const)
        await send(forge('github'), 'token', { event, state, shortId: `r${at}` });
    return statuses.splice(0).map(({ description }) => description);
  };
  assert.deepEqual(await written('schedule'), [
    'Run r0 is in progress',
    'Run r0 succeeded',
    'Run r2 failed',
    'Run r4 succeeded',
  ]);
  assert.equal((await written('push')).length, 2 * results.length);
});

test('anonymous polls share half of the hourly limit evenly', async (t) => {
  const { forge, calls } = await serve(t, () => LIMITED);
  const budget = new PollBudget();
  const listedAt: Record<string, number[]> = { a: [], b: [], c: [] };
  for (let minute = 0; minute < 60; minute++)
    for (const [id, minutes] of Object.entries(listedAt))
      if (await budget.list(trigger(id), forge('github'), signal, minute * MINUTE_MS))
        minutes.push(minute);
  const even = [0, 6, 12, 18, 24, 30, 36, 42, 48, 54];
  assert.deepEqual(listedAt, { a: even, b: even, c: even });
  assert.equal(calls.length, 30);
  // The other two triggers have stopped polling.
  for (const minute of [120, 122])
    assert.ok(await budget.list(trigger('a'), forge('github'), signal, minute * MINUTE_MS));
});

test('a poll is not deferred after a failure or an edit, or if the server has no limit', async (t) => {
  let answer: Answer = [502];
  const { forge } = await serve(t, () => answer);
  const budget = new PollBudget();
  const poll = (version: string) => budget.list(trigger('a', version), forge('github'), signal, 0);
  await assert.rejects(poll('1'), /502/);
  answer = LIMITED;
  assert.deepEqual([await poll('1'), await poll('1')], [[], undefined]);
  answer = [200, []];
  assert.deepEqual([await poll('2'), await poll('2')], [[], []]);
});
