import assert from 'node:assert/strict';
import test from 'node:test';
import { serviceMessages } from '../../../src/core/lib/service-script.ts';
import { STORED_SERVICE_PRELUDE } from '../../../src/records/stored-services.ts';
import { bench, command } from './harness.ts';

test('a stored command with services runs with the current service script', async (t) => {
  const stored = `${STORED_SERVICE_PRELUDE}; skein_service db 9 true true ""; cat "$SKEIN_PROGRESS"`;
  const { tail } = await bench(t).run(command(stored));
  assert.equal(tail, `${serviceMessages.waiting('db', '9')}\nservice db is ready\n`);
});
