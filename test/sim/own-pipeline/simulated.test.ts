/** Tests that a run reaches the simulator with all the fields that it does not list as removed. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { DECLARED_DURATIONS } from '../../../sim/own-pipeline/durations.ts';
import { simulatedRun } from '../../../sim/own-pipeline/simulated.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';

test('the simulator keeps fields of a run and of a module that it does not know', async () => {
  const text = 'name: one\nmodules:\n  a: { run: x }\n';
  const spec = await compileRun(await loadPipeline({ text, file: 'one.yaml', directory: null }));
  const modules = spec.modules.map((module) => ({ ...module, laterField: 1 }));
  const later = { ...spec, modules, laterField: 2 };
  const simulated = simulatedRun(later, DECLARED_DURATIONS);
  assert.partialDeepStrictEqual(simulated, { laterField: 2, modules: [{ laterField: 1 }] });
});
