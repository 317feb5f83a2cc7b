/** Loading and bundling a file of tasks. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { bundleFiles } from '../../src/pipeline/compile/function-files.ts';
import { exportedTasks, type ExportedTask } from '../../src/pipeline/exported-tasks.ts';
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

const HEAD = "import { defineTasks } from 'skein/tasks';";
const daily = (hour: number): object => ({ schedule: [{ cron: `0 ${hour} * * *` }] });
const onAt = (hour: number): string => `on: ${JSON.stringify(daily(hour))}`;

async function tasksIn(t: TestContext, files: Record<string, string>): Promise<ExportedTask[]> {
  return exportedTasks(path.join(await folderWith(t, files), 'jobs.ts'));
}

test("each task keeps its own `on`, and a file's follows its default export", async (t) => {
  const tasks = await tasksIn(t, {
    'node_modules/orm/index.js':
      'let n = 0; module.exports = () => { if (n++) throw Error("twice") };',
    'backup.ts': `${HEAD} import model from 'orm'; model(); await null;
      const task = defineTasks(import.meta.filename, { ${onAt(1)} });
      export const verify = task('verify', { fn() {} });
      export default task('backup', { fn() {} });`,
    'report.cjs': `const { defineTasks } = require('skein/tasks');
      module.exports = defineTasks(__filename, { ${onAt(2)} })('report', { fn() {} });`,
    'jobs.ts': `${HEAD} export { default as backup, verify } from './backup.ts';
      export { default as report } from ${JSON.stringify('./report.cjs')};
      const task = defineTasks(import.meta.filename, { on: { 'keep-keys': '1d' } });
      export const purge = task('purge', { ${onAt(3)}, fn() {} });
      export const mail = task('mail', { needs: { purge }, fn() {} });`,
  });
  assert.deepEqual(
    Object.fromEntries(
      tasks.map(({ name, pipeline }) => [name, Reflect.get(Object(pipeline.definition), 'on')]),
    ),
    {
      backup: daily(1),
      verify: undefined,
      report: daily(2),
      purge: { ...daily(3), 'keep-keys': '1d' },
      mail: { 'keep-keys': '1d' },
    },
  );
  assert.deepEqual(new Set(tasks.map(({ unusedOn }) => unusedOn)), new Set([undefined]));
});

test('finds an `on` that starts nothing', async (t) => {
  const withOn = `${HEAD} const task = defineTasks(import.meta.filename, { ${onAt(1)} });`;
  for (const [text, problem] of [
    [`${TASKS} task('purge', { ${onAt(1)}, fn() {} });`, /"purge" starts nothing/],
    [`${withOn} export const mail = task('mail', { fn() {} });`, /`on` of defineTasks/],
    [`${withOn} export default task('mail', { ${onAt(2)}, fn() {} });`, /`on` of defineTasks/],
  ] as const)
    assert.match((await tasksIn(t, { 'jobs.ts': text }))[0]!.unusedOn!, problem);
});
