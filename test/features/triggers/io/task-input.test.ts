import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import fc from 'fast-check';
import {
  decodeStoredRun,
  encodeStoredRun,
} from '../../../../src/core/cell/occasions/stored-run.ts';
import { recompile } from '../../../../src/features/triggers/io/recompile.ts';
import { withTaskInput } from '../../../../src/features/triggers/io/task-input.ts';
import { compileRegistration } from '../../../../src/pipeline/compile/registration.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import { defineTasks } from '../../../../src/tasks/define-tasks.ts';
import { sharedBlobs } from '../../../support/node-blobs.ts';

const fn = () => [1];
const on = { schedule: [], overlap: 'default', catchUpMs: 0 } as const;
const inputs = fc.oneof(
  fc.json(),
  fc.string({ unit: 'binary' }),
  fc.constantFrom('', '1.0', 'undefined', '${{ x }}', '\ufeff1'),
);

test('a task that gets its input directly has the run that the compiler gives it [full]', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-task-input-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'jobs.ts');
  writeFileSync(file, '');
  const task = defineTasks(file);
  const plain = task('plain', { outputs: { text: 'text' }, fn });
  const direct = [
    plain,
    task('set', {
      secrets: ['KEY'],
      env: { A: 'b' },
      retry: { attempts: 3, never: ['No'] },
      mutex: 'm',
      fn,
    }),
    task('cached', { cache: true, needs: { plain }, inputs: { text: plain.outputs.text }, fn }),
    task.each('items', plain, { fn }),
    defineTasks(file, { source: '*.ts', deadline: '1h' })('files', { fn }),
  ];
  const compiled = [
    task('strict', { cache: 'strict', fn }),
    task('named', { env: { INPUT: '${{ params.input }}' }, fn }),
    task('maybe', { if: () => true, fn }),
  ];
  const place = sharedBlobs();
  for (const one of [...direct, ...compiled]) {
    const registered = await compileRegistration(await loadPipeline(one as never), {}, { place });
    const trigger = { ...registered, on, spec: decodeStoredRun(encodeStoredRun(registered.spec))! };
    assert.equal(
      withTaskInput(trigger, { input: '1' }) === undefined,
      compiled.some((other) => other === one),
      one.name,
    );
    assert.equal(withTaskInput(trigger, { input: '1', other: '2' }), undefined);
    await fc.assert(
      fc.asyncProperty(inputs, async (input) => {
        const run = withTaskInput(trigger, { input });
        if (run === undefined) return;
        const expected = await recompile(trigger, { params: { input } }, place);
        assert.equal(encodeStoredRun(run), encodeStoredRun(expected));
      }),
    );
  }
});
