import assert from 'node:assert/strict';
import test from 'node:test';
import { MODULES_LOGGED_PER_SECOND_MAX } from '../../../src/runtime/limits.ts';
import { ModuleLog } from '../../../src/runtime/worker/module-log.ts';
import { ownFailure } from '../../../src/core/cell/rules/executions/outcome.ts';
import { POSTPONED_OUTPUT } from '../../../src/core/cell/spec/task-modules.ts';
import type { RunId } from '../../../src/core/lib/ids.ts';

const execution = { runId: 'r' as RunId, runName: 'ci', attempt: 1, spec: { name: 'build' } };
const failure = ownFailure('MODULE_TIMEOUT', 'a message that quotes a secret');
const success = { ...failure, ok: true, error: null };

function fixture() {
  const world = { now: 0, lines: [] as string[], timers: [] as (() => void)[] };
  const log = new ModuleLog({
    now: () => world.now,
    note: (_level, _event, message) => void world.lines.push(message),
    after: (_ms, callback) => {
      world.timers.push(callback);
      return { cancel: () => undefined };
    },
  });
  return { world, log };
}

test('a node logs the start and end of each module', () => {
  const { world, log } = fixture();
  const end = log.started({ ...execution, attempt: 2 });
  world.now = 1500;
  end(failure);
  assert.deepEqual(world.lines, [
    'module build of ci (attempt 2) started',
    'module build of ci (attempt 2) failed after 1.5 s',
  ]);
  assert.equal(world.timers.length, 0);
});

test('a node does not log `RetryLater` as a failure', () => {
  const { world, log } = fixture();
  const thrown = ownFailure('MODULE_THREW', 'the task asked to run again in 2s');
  log.started(execution)({ ...thrown, values: { [POSTPONED_OUTPUT]: 2000 } });
  assert.equal(world.lines[1], 'module build of ci was postponed after 0.0 s');
});

test('a node logs only summaries of short modules once its logging rate limit is reached', () => {
  const { world, log } = fixture();
  for (let i = 0; i < MODULES_LOGGED_PER_SECOND_MAX + 1000; i++) log.started(execution)(success);
  log.started(execution)(failure);
  const endLong = log.started(execution);
  assert.equal(world.lines.splice(0).length, 2 * MODULES_LOGGED_PER_SECOND_MAX);
  world.now = 10_000;
  for (const timer of world.timers) timer();
  endLong(success);
  log.started(execution);
  assert.deepEqual(world.lines, [
    'modules not logged individually in the last 10 s: 1002 started, 1000 succeeded, 1 failed, 0 stopped',
    'module build of ci succeeded after 10.0 s',
    'module build of ci started',
  ]);
});

test('a node logs an item under its value, if that is a few short words', () => {
  const { world, log } = fixture();
  for (const value of ['linux', { os: 'linux', python: '3.13' }, null, 'https://u:pw@example.org'])
    log.started({
      ...execution,
      spec: { name: 'build[0]' },
      item: { index: 0, value, file: null },
    });
  assert.deepEqual(world.lines, [
    'module build (linux) of ci started',
    'module build (linux, 3.13) of ci started',
    'module build[0] of ci started',
    'module build[0] of ci started',
  ]);
});
