/** Output values in the events of modules. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { textWithExtras } from '../../../src/http/streams/event-extras.ts';
import type { ModuleView, RunEvent } from '../../../src/runtime/api.ts';

test('modules are read together, and each event keeps its place and its own values', async () => {
  const count = 150;
  const events = Array.from({ length: count }, (_, sequence) => {
    const event = { type: 'module', phase: 'succeeded', runName: 'calls', at: 1, sequence };
    return { ...event, module: String(sequence) } as RunEvent;
  });
  let reads = 0;
  let readsMax = 0;
  const moduleOf = async (_run: string, module: string): Promise<ModuleView> => {
    readsMax = Math.max(readsMax, ++reads);
    // The answers arrive out of order.
    for (let turn = 0; turn <= Number(module) % 3; turn++) await setImmediate();
    reads--;
    if (module === '7') throw new Error('the run was dropped');
    return { phase: 'succeeded', values: { of: module } } as unknown as ModuleView;
  };
  const text = String(await textWithExtras({ moduleOf }, events, { valuesOf: 'calls' }));
  const sent = Array.from(text.matchAll(/^data: (.*)$/gm), ([, json]) => {
    const { module, values } = JSON.parse(json!) as { module: string; values?: unknown };
    return [module, values];
  });
  assert.deepEqual(
    sent,
    events.map(({ module }) => [module, module === '7' ? undefined : { of: module }]),
  );
  assert.ok(readsMax > 1 && readsMax < count, `${readsMax} reads at once`);
});
