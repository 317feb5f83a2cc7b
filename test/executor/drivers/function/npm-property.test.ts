/**
 * Compares random projects under Node.js with the same projects in an executor that cannot see them.
 * `PROJECT_SEEDS=1-500` tries more, and `PROJECT_SEEDS=17` prints one project if it fails.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import test from 'node:test';
import { promisify } from 'node:util';
import { Prng } from '../../../../sim/kernel/prng.ts';
import { byTier } from '../../../support/tiers.ts';
import { project } from './npm-project.ts';
import { ENTRY_POINT, randomProject } from './random-project.ts';

const SEEDS = process.env['PROJECT_SEEDS'] ?? byTier('1-3', '1-40');
const [FIRST = 1, LAST = FIRST] = SEEDS.split('-').map(Number);
const LOCAL_CALL = `import("./${ENTRY_POINT}").then(async ({ look }) => console.log(JSON.stringify(await look())))`;

test('a random project gives the same result as under Node.js [both]', async (outer) => {
  for (let seed = FIRST; seed <= LAST; seed++)
    await outer.test(`seed ${seed}`, async (t) => {
      const files = randomProject(new Prng(`project ${seed}`));
      const { directory, compile, call } = project(t, files);
      const local = await promisify(execFile)(process.execPath, ['-e', LOCAL_CALL], {
        cwd: directory,
      });
      const result = await compile([`${ENTRY_POINT}#look`]).then(call, String);
      const listing = FIRST === LAST ? Object.entries(files).map((file) => file.join(':\n')) : [];
      const [remote, expected] = [JSON.stringify(result), local.stdout.trim()];
      assert.equal(remote, expected, [remote, expected, ...listing].join('\n\n'));
    });
});
