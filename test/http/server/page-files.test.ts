/** The web UI keeps working after the package is updated under a running node. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import fastify from 'fastify';
import { webUiRoutes } from '../../../src/http/server/web-files.ts';
import { folderWith } from '../../pipeline/helpers.ts';

test('the web UI recovers after it is requested in the middle of a package update', async (t) => {
  const folder = await folderWith(t, { 'files.json': '["index.html"]', 'index.html': 'old' });
  const app = fastify();
  t.after(() => app.close());
  webUiRoutes(app, folder);
  const ask = async (url: string): Promise<string> => (await app.inject({ url })).body;
  assert.equal(await ask('/'), 'old');
  rmSync(path.join(folder, 'files.json'));
  assert.match(await ask('/page/new.js'), /no file/);
  assert.match(await ask('/'), /no file/);
  writeFileSync(path.join(folder, 'files.json'), '["index.html", "new.js"]');
  writeFileSync(path.join(folder, 'index.html'), 'new');
  await ask('/');
  assert.equal(await ask('/'), 'new');
});

test('reloading after an update serves the new web UI', async (t) => {
  const folder = await folderWith(t, {
    'files.json': '["index.html", "old.js"]',
    'index.html': 'old',
    'old.js': 'old',
  });
  const app = fastify();
  t.after(() => app.close());
  webUiRoutes(app, folder);
  const ask = async (url: string): Promise<[number, string]> => {
    const { statusCode, body } = await app.inject({ url });
    return [statusCode, body];
  };
  assert.deepEqual(await ask('/'), [200, 'old']);
  for (const name of ['files.json', 'index.html', 'new.js'])
    writeFileSync(
      path.join(folder, name),
      name === 'files.json' ? '["index.html", "new.js"]' : 'new',
    );
  rmSync(path.join(folder, 'old.js'));
  const [status, said] = await ask('/page/old.js');
  assert.notEqual(status, 200);
  assert.match(said, /no file/);
  assert.deepEqual(await ask('/'), [200, 'new']);
  assert.deepEqual(await ask('/page/new.js'), [200, 'new']);
});
