/** The checks with which a node refuses a module user that is unsafe or cannot work. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { checkIsolation } from '../../../../src/executor/node/check-isolation.ts';
import { checkProgram } from '../../../../src/executor/isolation/program-access.ts';
import { ID, site, skip } from './lab.ts';

test('refuses a module user that is unsafe or cannot work [full]', { skip }, async (t) => {
  const { root, user, data, key, workDir } = site(t);
  const usual = { user, workDir, privatePaths: [data, key, join(data, 'missing')] };
  await checkIsolation(usual);
  await assert.rejects(checkIsolation({ ...usual, user: { ...user, uid: 0 } }), /is root/);
  await assert.rejects(checkIsolation({ ...usual, workDir: join(data, 'work') }), /cannot enter/);
  fs.chownSync(root, ID, ID);
  await assert.rejects(checkIsolation(usual), { message: new RegExp(`can change ${root},`) });
  fs.chownSync(root, 0, 0);
  fs.chownSync(data, 0, ID);
  fs.chmodSync(data, 0o710);
  await assert.rejects(checkIsolation(usual), { message: `the module user job can read ${data}` });
});

test('refuses a Node.js that the module user cannot run [full]', { skip }, async (t) => {
  const { user, data, workDir } = site(t);
  const { execPath } = process;
  t.after(() => void (process.execPath = execPath));
  fs.symlinkSync(execPath, (process.execPath = join(data, 'node')));
  await assert.rejects(checkIsolation({ user, workDir, privatePaths: [] }), /cannot run/);
});

test("checks the program without the installer's secrets [full]", { skip }, async (t) => {
  const { root, user } = site(t);
  fs.writeFileSync(join(root, 'test'), '#!/bin/sh\n[ -z "$SKEIN_KEY" ]\n', { mode: 0o755 });
  const { env } = process;
  t.after(() => void (process.env = env));
  process.env = { ...env, PATH: root, SKEIN_KEY: 'secret' };
  await checkProgram(user);
});
