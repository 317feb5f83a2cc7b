/** Small outputs are read with a POST request, which the client does not repeat by itself. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import test from 'node:test';
import { OrderedStdout } from '../../../../../src/cli/commands/exec/delivery/stdout.ts';
import { Client } from '../../../../../src/client/client.ts';
import { encodePack } from '../../../../../src/protocol/blobs/pack-codec.ts';

test("an item's output is written once although its first download breaks off", async (t) => {
  const pack = encodePack([Buffer.from('result')]);
  let requests = 0;
  const server = createServer((_request, response) => {
    if (++requests === 1) response.write(pack.subarray(0, -2), () => response.socket!.end());
    else response.end(pack);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const client = new Client({ endpoints: () => [{ shown: url.href, url }] });
  const written: string[] = [];
  const io = { stdout: { copyUnsanitized: (bytes: Buffer) => written.push(bytes.toString()) } };
  const ended = new Map([[1, { stdout: { cid: 'cid', size: 6 } }]]);
  const batch = { ended, written: new Set(), add: () => undefined };

  await new OrderedStdout(io as never, client, batch as never, [1], t.signal).finish();
  assert.deepEqual([written, requests], [['result'], 2]);
});
