import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { after } from 'node:test';
import { taskResultLine } from '../../src/cli/output/task-result.ts';
import { sentence, shownNote } from '../../src/core/cell/spec/sentences.ts';
import { DryRunUploads } from '../../src/io/blobs/uploads.ts';
import { TaskCompiler } from '../../src/tasks/compile.ts';
import { defineTasks } from '../../src/tasks/define-tasks.ts';

const directory = mkdtempSync(join(tmpdir(), 'skein-compile-'));
after(() => rmSync(directory, { recursive: true }));
const file = join(directory, 'tasks.ts');
writeFileSync(file, '');
const deploy = defineTasks(file)('deploy', { if: () => false, fn: () => 1 });
const compiler = new TaskCompiler(new DryRunUploads());
const spec = await compiler.run(deploy, 1);

test('the note of a skipped task omits the generated expression', () => {
  const { text, written = text } = spec.modules.at(-1)!.condition!;
  const note = sentence('conditionFalseWithText', { condition: written });
  assert.equal(shownNote(note), 'deploy:if did not return true');
});

test('the command line shows the result of tasks only', () => {
  const module = { name: 'deploy', phase: 'cached', items: null, values: { value: 'Set {1n}' } };
  const run = { name: 'deploy', phase: 'succeeded', moduleList: [module] } as never;
  assert.equal(taskResultLine(spec, run), 'result: Set {1n}');
  assert.equal(taskResultLine({ ...spec, modules: [] }, run), undefined);
});

test('uploading a task again does not pick up edits of its code', async () => {
  writeFileSync(file, 'process.title = "edited";');
  compiler.forgetUploads(deploy);
  assert.deepEqual(await compiler.run(deploy, 1), spec);
});
