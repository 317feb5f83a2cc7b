/** Goal: a command that does not succeed still reports the output values that it had set. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { folderWith } from '../../pipeline/helpers.ts';
import { bench, command } from '../harness.ts';

const set = 'echo machine=vm-7 >> "$SKEIN_OUTPUT"';

test('output values are reported despite a non-zero exit, a signal or an invalid entry', async (t) => {
  const { run } = bench(t);
  for (const [rest, code] of [
    ['exit 3', 'MODULE_EXIT'],
    ['kill -KILL $$', 'MODULE_SIGNAL'],
    ['printf "report<<END\\nhalf" >> "$SKEIN_OUTPUT"; exit 1', 'MODULE_EXIT'],
    ['printf "big=%1100000s\\n" x >> "$SKEIN_OUTPUT"', 'MODULE_OUTPUT'],
  ]) {
    const { error, values } = await run(command(`${set}; ${rest}`));
    assert.deepEqual([error?.code, values], [code, { machine: 'vm-7' }], rest);
  }
  assert.deepEqual((await run(command('exit 1'))).values, {});
});

test('output values are reported after a timeout or cancellation [full]', async (t) => {
  const { run, executor } = bench(t);
  for (const code of ['MODULE_TIMEOUT', 'MODULE_CANCELLED'] as const) {
    const ready = join(await folderWith(t, {}), 'ready');
    const outcome = run(command(`${set}; touch ${ready}; exec sleep 60`));
    while (!existsSync(ready)) await setTimeout(20);
    for (const fence of executor.running()) executor.cancel(fence, 'grace', code);
    const { error, values } = await outcome;
    assert.deepEqual([error?.code, values], [code, { machine: 'vm-7' }]);
  }
});
