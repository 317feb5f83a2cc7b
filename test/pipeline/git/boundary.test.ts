/** Goal: git in a module does not find a repository around the node's directories. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { confineGit } from '../../../src/executor/node/git-boundary.ts';
import { baseEnvironment } from '../../../src/executor/shared/environment.ts';
import { checkout, git, home, skip } from './checkout.ts';

function findsRepository(cwd: string, env: Readonly<Record<string, string>>): boolean {
  mkdirSync(cwd, { recursive: true });
  const options = { cwd, env: { PATH: process.env['PATH'], ...env } };
  return spawnSync('git', ['rev-parse', '--git-dir'], options).status === 0;
}

test(
  "git does not discover a repository above the node's working directory [full]",
  { skip },
  async (t) => {
    const parent = await home(t);
    const top = checkout(parent, 'top', { 'tmp/a': '' });
    const before = process.env['TMPDIR'];
    t.after(() =>
      before === undefined ? delete process.env['TMPDIR'] : (process.env['TMPDIR'] = before),
    );
    symlinkSync(path.join(top, 'tmp'), path.join(parent, 'link'));
    process.env['TMPDIR'] = path.join(parent, 'link');
    for (const name of ['data', 'da:ta']) {
      const workDir = path.join(top, name, 'work');
      const work = path.join(workDir, 's-1/x1/work');
      assert.ok(findsRepository(work, {}), 'it is in reach at first');
      const env = {
        ...baseEnvironment({ GIT_DIR: path.join(top, '.git') }),
        ...confineGit(workDir),
      };
      for (const cwd of [work, workDir, path.join(top, 'tmp'), path.join(top, 'tmp/made')])
        assert.ok(!findsRepository(cwd, env), cwd);
      assert.ok(!findsRepository(work, {}), 'even with a cleared environment');
      git(work, 'init', '-q');
      assert.ok(findsRepository(path.join(work, 'src'), env), "the module's own repository works");
    }
  },
);

test(
  'modules do not inherit environment variables that point git at a repository',
  { skip },
  () => {
    const names = git('.', 'rev-parse', '--local-env-vars').split('\n');
    const kept = Object.keys(baseEnvironment(Object.fromEntries(names.map((name) => [name, 'x']))));
    // These two carry settings, such as `safe.directory`.
    assert.deepEqual(kept.filter((name) => names.includes(name)).sort(), [
      'GIT_CONFIG_COUNT',
      'GIT_CONFIG_PARAMETERS',
    ]);
  },
);
