/** Tasks do on a real node what they do locally, and the commands accept their files. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { connect } from 'skein/tasks';
import { cases } from '../../tasks/support/cases.ts';
import { runCli } from '../support/cli.ts';
import { NODE_WITH_TOOLS, scenario } from '../support/scenario.ts';

const examples = join(import.meta.dirname, '../../../examples');

/** A CommonJS project without Skein, whose package reads a file of its own when it loads. */
const commonJsProject = {
  'package.json': '{ "sideEffects": false }',
  'node_modules/motto/package.json': '{ "name": "motto", "version": "1.0.0" }',
  'node_modules/motto/motto.txt': 'onward',
  'node_modules/motto/index.js': `module.exports = require('fs').readFileSync(__dirname + '/motto.txt', 'utf8');`,
  'lib/days.js': `
    const motto = require('motto');
    const task = require('skein/tasks').defineTasks(__filename);
    const days = task('days', { fn: (day) => [day] });
    exports.years = task.each('years', days, { fn: (day) => new Map([[motto, day.getUTCFullYear()]]) });`,
  'tasks.js': `module.exports = require('./lib/days.js').years;`,
};

scenario('files of tasks', NODE_WITH_TOOLS, async (cluster, step) => {
  const { dataDir } = cluster.node('n0');
  const root = cluster.newDirectory();
  const skein = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runCli(cluster, args, { SKEIN_DATA_DIR: dataDir });
    assert.equal(code, 0, stdout + stderr);
    return stdout + stderr;
  };
  const results = (module: string): Promise<string> => skein('runs', 'results', 'latest', module);

  const client = connect({ dataDir });
  for (const [title, check] of Object.entries(cases))
    await step(title, () => check(client.run.bind(client)));

  await step('the project of `skein init` runs locally, on a node and as a trigger', async () => {
    await skein('init', 'typescript', '--dir', join(root, 'new'));
    assert.match(
      execFileSync(process.execPath, [join(root, 'new/main.ts')]).toString(),
      /greeting: 'HELLO FROM TYPESCRIPT'/,
    );
    const file = join(root, 'new/tasks.ts');
    assert.match(await skein('pipeline', 'plan', file), /words[^]*shout[^]*greet/);
    assert.match(await skein('run', file, '--logs'), /HELLO WIDE WORLD/);
    await skein('trigger', 'add', file);
    await skein('trigger', 'run', 'greet', '-p', 'input={"text": "once more"}');
    await skein('runs', 'wait', 'latest');
    assert.match(await results('greet'), /"greeting": "ONCE MORE"/);
  });

  await step('the examples run, and the story is the same as in YAML', async () => {
    await skein('run', join(examples, 'four-modules/tasks.ts'));
    assert.match(await results('PublishResults'), /\{"published": 12\}/);
    const storyOf = async (file: string): Promise<unknown> => {
      await skein('run', join(examples, 'story', file), '--out', join(root, file));
      return { ...JSON.parse(readFileSync(join(root, file, 'story.json'), 'utf8')), timings: null };
    };
    assert.deepEqual(await storyOf('tasks.ts'), await storyOf('pipeline.yaml'));
  });

  await step('a CommonJS file runs with its packages, and its values are readable', async () => {
    for (const [name, text] of Object.entries(commonJsProject)) {
      mkdirSync(dirname(join(root, 'old', name)), { recursive: true });
      writeFileSync(join(root, 'old', name), text);
    }
    const { stderr } = await runCli(cluster, [
      'pipeline',
      'validate',
      join(root, 'old/lib/days.js'),
    ]);
    assert.match(stderr, /does not say which task to run.* years/);
    assert.match(
      await skein('run', join(root, 'old/tasks.js'), '-p', 'input=2030-01-31T12:00:00Z'),
      /^result: \[Map \{"onward" => 2030\}\]$/m,
    );
    assert.match(await results('days'), /value[^]* \[2030-01-31T12:00:00\.000Z\] /);
    assert.match(
      await results('years'),
      /years \(2030-01-31T12:00:00\.000Z\).* Map \{"onward" => 2030\}/,
    );
  });
});
