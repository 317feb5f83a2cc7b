import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import test from 'node:test';
import { Client } from '../../src/client/client.ts';
import { postRun } from '../../src/client/submission/post-run.ts';
import { module, spec } from '../core/cell/support/cells.ts';

test('sends a run again without the fields that its node does not know', async (t) => {
  const bodies: string[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      bodies.push(body);
      const isKnown = !body.includes('hasNoEffects');
      const refusal = { code: 'REQUEST_INVALID', detail: 'unknown key', status: 400, problems: [] };
      response.writeHead(isKnown ? 201 : 400, { 'content-type': 'application/json' });
      response.end(JSON.stringify(isKnown ? { id: 'run' } : refusal));
    });
  });
  const directory = mkdtempSync(join(tmpdir(), 'skein-client-'));
  const socketPath = join(directory, 'node.sock');
  await once(server.listen(socketPath), 'listening');
  t.after(() => {
    server.closeAllConnections();
    server.close();
    rmSync(directory, { recursive: true, force: true });
  });
  const client = new Client({ endpoints: () => [{ shown: 'the node', socketPath }] });
  const accepted = await postRun(client, spec([module('a', [], { hasNoEffects: true })]), 'key');
  assert.deepEqual([accepted, bodies.length], [{ id: 'run' }, 2]);
});
