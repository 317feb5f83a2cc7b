/** Loading and bundling a file of tasks. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { bundleFiles } from '../../src/pipeline/compile/function-files.ts';
import { exportedTasks } from '../../src/pipeline/exported-tasks.ts';
import type { Bundle } from '../../src/pipeline/files/bundles/bundler-output.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import { folderWith } from './helpers.ts';

const TASKS = `
  import { defineTasks } from 'skein/tasks';
  const task = defineTasks(import.meta.filename);
  export const mail = task('mail', { fn: () => 1 });
  export const index = task('index', { fn: () => 2 });`;

test("a package can resolve its plugins from the caller's file, as pino does", async (t) => {
  const directory = await folderWith(t, {
    'jobs.ts': `import logger from 'logger'; logger('transport'); ${TASKS}`,
    'node_modules/transport/index.js': '',
    'node_modules/logger/index.js': `module.exports = (name) => {
      const caller = require('node:util').getCallSites({ sourceMap: false })[1].scriptName;
      require('node:module').createRequire(caller).resolve(name);
    };`,
  });
  assert.equal((await exportedTasks(path.join(directory, 'jobs.ts'))).length, 2);
  assert.deepEqual(readdirSync(directory).sort(), ['jobs.ts', 'node_modules']);
});

test('the tasks of a file can share one bundle', async (t) => {
  const file = path.join(await folderWith(t, { 'jobs.ts': TASKS }), 'jobs.ts');
  const taskBundles = new Map<string, Bundle>();
  const bundles = new Set<Bundle | undefined>();
  for (const { pipeline } of await exportedTasks(file))
    bundles.add(
      (await bundleFiles(await loadPipeline(pipeline), { taskBundles })).get('./jobs.ts'),
    );
  assert.deepEqual([...bundles], [taskBundles.get(file)]);
});
