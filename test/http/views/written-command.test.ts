/** Tests that a module's command is shown as it was written in the pipeline. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { writtenCommand } from '../../../src/http/views/written-command.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { load } from '../../pipeline/helpers.ts';

test("a module's command and working directory are displayed separately [full]", async () => {
  const pipeline = await load(`
params: { app: { default: web } }
modules:
  plain:
    working-directory: 'a "$b"/\${{ params.app }}'
    services: { db: { run: serve } }
    run: make \${{ params.app }}
  stepped:
    steps: [{ name: Build, working-directory: web, shell: sh, run: make }]`);
  const [plain, stepped] = (await compileRun(pipeline)).modules.map(writtenCommand);
  assert.deepEqual(plain, {
    written: 'make ${{ params.app }}',
    workingDirectory: 'a "$b"/${{ params.app }}',
    services: [{ name: 'db', command: 'serve' }],
  });
  assert.equal(stepped!.written, '# Step 1: Build\n#   working-directory: web\nmake');
});
