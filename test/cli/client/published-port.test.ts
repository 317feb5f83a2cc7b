/** Tests commands that reach their node through a forwarded port, as with a container. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, request as httpRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import test, { type TestContext } from 'node:test';
import { socketPathOf } from '../../../src/io/paths.ts';
import { sharedBlobs } from '../../support/node-blobs.ts';
import { TestBed } from '../harness.ts';

/** This is longer than the client's pause between attempts, so that one of them is refused. */
const RESTART_MS = 400;

/** @param restartAt The port closes for a moment at the first request whose URL matches. */
async function publishedNode(t: TestContext, restartAt?: RegExp) {
  const container = new TestBed(t);
  const { api } = await container.serve();
  const socketPath = socketPathOf(join(container.home, 'data/skein/0'), container.env);
  let restart: NodeJS.Timeout | undefined;
  const server = createServer((request, response) => {
    const { method, url: path = '', headers } = request;
    if (restart === undefined && restartAt?.test(path) === true) {
      server.close().closeAllConnections();
      restart = setTimeout(() => server.listen(port, '127.0.0.1'), RESTART_MS);
      return;
    }
    const forwarded = httpRequest({ socketPath, method, path, headers }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
    });
    request.pipe(forwarded).on('error', () => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  t.after(() => {
    clearTimeout(restart);
    server.close().closeAllConnections();
  });

  const host = new TestBed(t);
  const env = { SKEIN_API: `http://127.0.0.1:${port}` };
  writeFileSync(join(host.home, 'a.yaml'), 'modules: { a: { run: a, outputs: { a: a.txt } } }');
  const running = host.start(['run', 'a.yaml'], { env });
  await running.saw(/^run 7f01 /m);
  const { cid, size } = await sharedBlobs().put(Readable.from([Buffer.from('result')]));
  const file = { kind: 'file', cid, name: 'a.txt', size, count: 1 } as const;
  api.module('7f01', 'a', 'succeeded', { files: { a: file } });
  api.finish('7f01', 'succeeded');
  return { host, env, run: await running.done, hasRestarted: () => restart !== undefined };
}

test('links to the web UI use the address in SKEIN_API', async (t) => {
  const { host, env, run } = await publishedNode(t);
  assert.equal(/^view: (.*)\/runs\//m.exec(run.stdout)?.[1], env.SKEIN_API);
  const { stdout } = await host.run(['open', '--print'], { env });
  assert.equal(stdout.split('/#login=')[0], env.SKEIN_API);
  const status = await host.run(['status'], { env });
  assert.equal(/^API: +(.*)$/m.exec(status.stdout)?.[1], env.SKEIN_API);
});

test('`skein doctor` says that it does not check the node in SKEIN_API [full]', async (t) => {
  const { host, env } = await publishedNode(t);
  const { stdout } = await host.run(['doctor'], {
    env: { ...env, SKEIN_MDNS: 'false', SKEIN_P2P_PORT: '0' },
  });
  assert.match(stdout, /skip +node +.*SKEIN_API is not checked/);
});

for (const [step, url] of [
  ['reads the specification', /\/spec$/],
  ['locates a file', /:fetch$/],
  ['opens a file', /\/content$/],
] as const)
  test(`a download waits for a node that restarts when it ${step} [full]`, async (t) => {
    const { host, env, hasRestarted } = await publishedNode(t, url);
    assert.equal(hasRestarted(), false);
    const command = ['runs', 'download', '7f01', '--final', '--out', 'got'];
    const { code, stderr } = await host.run(command, { env });
    assert.deepEqual([code, hasRestarted()], [0, true], stderr);
    assert.equal(readFileSync(join(host.home, 'got/a.txt'), 'utf8'), 'result');
  });
