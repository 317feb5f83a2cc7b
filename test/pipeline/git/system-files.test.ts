/** Files such as Thumbs.db are left out of file parameters. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import test from 'node:test';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { home, write } from './checkout.ts';

test('system files in a file parameter are reported unless SKEIN_SYSTEM_FILES is set', async (t) => {
  const directory = await home(t);
  write(directory, { 'in/a': '', 'in/b/Thumbs.db': '' });
  const text = 'params: { f: { type: files } }\nmodules: { a: { run: date } }';
  const pipeline = await loadPipeline({ text, directory });
  const options = { directory, place: new DryRunUploads() };
  t.after(() => delete process.env['SKEIN_SYSTEM_FILES']);
  for (const f of ['in', 'in/**']) {
    delete process.env['SKEIN_SYSTEM_FILES'];
    const warned = once(process, 'warning');
    await compileRun(pipeline, { f }, options);
    assert.match(String(await warned), /parameter `f` leaves out .*`b\/Thumbs.db`/);
    for (const [choice, count] of Object.entries({ skip: 1, send: 2 })) {
      process.env['SKEIN_SYSTEM_FILES'] = choice;
      const { params } = await compileRun(
        pipeline,
        { f },
        { ...options, onDoubt: (doubt) => assert.fail(doubt) },
      );
      assert.equal((params['f'] as { count: number }).count, count);
    }
  }
  process.env['SKEIN_SYSTEM_FILES'] = 'yes';
  await assert.rejects(compileRun(pipeline, { f: 'in' }, options), /`send` or `skip`/);
});
