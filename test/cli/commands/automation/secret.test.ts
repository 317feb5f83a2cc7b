/** Tests `skein secret` against a node, and against a server that has no routes for secrets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import test from 'node:test';
import { startNode } from '../../../docs/support/cluster-of-one.ts';
import { TestBed } from '../../harness.ts';

test('`secret set` blames an older node for the limit only if one was given', async (t) => {
  const problem = { status: 404, code: 'REQUEST_INVALID', title: 'Not Found', detail: 'no route' };
  const server = createServer((_request, response) =>
    response
      .writeHead(404, { 'content-type': 'application/problem+json' })
      .end(JSON.stringify(problem)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const bed = new TestBed(t);
  const set = async (...flags: string[]): Promise<string> =>
    (await bed.run(['secret', 'set', 'KEY', '--api', url, ...flags], { stdin: 'a-value' })).stderr;
  assert.match(await set('--trigger', 'deploy'), /cannot limit secrets/);
  assert.match(await set(), /no route/);
});

test('limiting a secret tells the admin that a runner can still read it [full]', async (t) => {
  const bed = new TestBed(t);
  await startNode(t, bed.env);
  const secret = async (command: string): Promise<string> => {
    const { code, stderr } = await bed.run(['secret', ...command.split(' ')], { stdin: 'a-value' });
    assert.equal(code, 0, stderr);
    return stderr;
  };
  for (const command of ['set KEY --trigger deploy', 'limit KEY --trigger deploy -o json'])
    assert.match(await secret(command), /runner can still read KEY.*--start deploy/s);
  for (const command of ['set KEY', 'limit KEY --unlimited'])
    assert.equal(await secret(command), '');
});
