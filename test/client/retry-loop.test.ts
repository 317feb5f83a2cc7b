import assert from 'node:assert/strict';
import test from 'node:test';
import { resultOf, retrying, streamOf } from '../../src/client/retry/retry-loop.ts';
import { SkeinError } from '../../src/errors.ts';

test('the time spent waiting for a busy cluster does not use up the patience for an outage', async () => {
  const errors = [
    new SkeinError('LIMIT_EXCEEDED', 'busy', { retryable: true }),
    new SkeinError('NO_LEADER', 'no leader'),
  ];
  const startedAt = Date.now() - 120_000;
  const patience = { ms: 60_000, since: () => startedAt, waitsFor: ['busy'] } as const;
  const attempt = async (): Promise<string> => {
    if (errors.length > 0) throw errors.shift()!;
    return 'accepted';
  };
  const results = retrying({ patience, signal: () => undefined }, () => streamOf(attempt));
  assert.equal(await resultOf(results), 'accepted');
});
