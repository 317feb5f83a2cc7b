/** Tests which modules' logs the command line requests while it follows a run. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LogFollower, type LogReader } from '../../../../src/cli/client/following/run-logs.ts';
import type { RunEventJson } from '../../../../src/http/views/events.ts';

test('a short module needs no log request, unless its event lacks what it printed', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const requested: string[] = [];
  const printed: string[] = [];
  const reader = { read: async (module: string) => void requested.push(module) };
  const logs = new LogFollower(
    reader as unknown as LogReader,
    (module, event) => void (event.type === 'output' && printed.push(`${module}: ${event.text}`)),
    500,
  );
  const send = (module: string, phase: string, more = {}): void =>
    logs.onModuleEvent({ module, phase, items: null, attempt: 1, ...more } as RunEventJson);
  for (const module of ['silent', 'brief', 'verbose', 'slow']) send(module, 'running');
  send('silent', 'succeeded');
  send('brief', 'succeeded', { printed: true, result: { files: {}, log: 'text' } });
  send('verbose', 'succeeded', { printed: true, result: { files: {} } });
  t.mock.timers.tick(500);
  send('slow', 'succeeded', { printed: true, result: { files: {}, log: 'followed' } });
  assert.deepEqual([requested, printed], [['verbose', 'slow'], ['brief: text']]);
});

test('logs are followed later while modules end without printing', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const requested: string[] = [];
  const reader = { read: async (module: string) => void requested.push(module) };
  const logs = new LogFollower(reader as unknown as LogReader, () => undefined, 500);
  const send = (module: string, phase: string, more = {}): void =>
    logs.onModuleEvent({ module, phase, items: null, attempt: 1, ...more } as RunEventJson);
  for (const module of ['a', 'b', 'c']) send(module, 'succeeded');
  send('after silence', 'running');
  send('d', 'succeeded', { printed: true, result: { files: {}, log: 'text' } });
  send('after text', 'running');
  t.mock.timers.tick(4999);
  assert.deepEqual(requested, ['after text']);
  t.mock.timers.tick(1);
  assert.deepEqual(requested, ['after text', 'after silence']);
});
