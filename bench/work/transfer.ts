/** Counts the CPU time of moving one large file between two nodes, and of the least that it takes. */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  closeSync,
  createReadStream,
  existsSync,
  fdatasyncSync,
  openSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { connect, createServer, type TLSSocket } from 'node:tls';
import type { TestNode } from '../../test/e2e/support/test-node.ts';
import { until } from '../../test/e2e/support/until.ts';
import { watchCpu } from './cpu.ts';
import { withCluster, type Testbed } from './testbed.ts';
import { Traffic } from './traffic.ts';

const FILE_MB = 256;
const READ_BYTES = 256 * 1024;
const TRANSFER_MS_MAX = 300_000;

/** How two nodes are made to use one transport for their files. */
export interface Link {
  /** What precedes `host:port` in the bootstrap address. */
  readonly scheme: string;
  readonly env: Readonly<Record<string, string>>;
}

export const DEFAULT_LINK: Link = { scheme: '', env: {} };
export const TCP_LINK: Link = { scheme: '', env: { SKEIN_BLOB_STREAM: 'off' } };
export const WEBSOCKET_LINK: Link = { scheme: 'ws://', env: { SKEIN_TRANSPORT: 'websocket' } };

/** Returns the CPU seconds per GB of both nodes together. */
export function measureTransfer(testbed: Testbed, { scheme, env }: Link): Promise<number> {
  const { path, megabytes } = largeFile(testbed);
  return withCluster(testbed, 1, async (cluster) => {
    const sender = await cluster.launch('n0', { env, bootstrap: [] });
    await until('the first node', () => sender.event('leader-elected'));
    const bootstrap = [`${scheme}127.0.0.1:${await cluster.port('n0')}`];
    const receiver = await cluster.launch('n1', { env, bootstrap });
    await cluster.ready();
    const content = `/api/v1/blobs/${await upload(sender, path)}/content`;

    const traffic = new Traffic([receiver.pid]);
    const cpuSince = watchCpu([sender.pid, receiver.pid]);
    // A node fetches and verifies the whole file before it serves the first byte.
    const firstByte = { range: 'bytes=0-0' };
    const { status } = await receiver.ask('GET', content, undefined, firstByte, TRANSFER_MS_MAX);
    const { nodes = 0 } = cpuSince();
    assert.equal(status, 206);
    assert.ok(traffic.bytes() >= megabytes * 1e6, 'a part of the transfer was not measured');
    return nodes / megabytes;
  });
}

/** Returns the CPU seconds per GB of reading, TLS with AES-GCM, one hash and a synced write. */
export async function measureBareTls(testbed: Testbed): Promise<number> {
  const { path, megabytes } = largeFile(testbed);
  const copy = `${path}.copy`;
  const [psk, ciphers, host] = [randomBytes(32), 'TLS_AES_128_GCM_SHA256', '127.0.0.1'];
  const server = createServer({ ciphers, pskCallback: () => psk }).listen(0, host);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;

  const before = process.cpuUsage();
  const sending = connect({
    host,
    port,
    ciphers,
    pskCallback: () => ({ psk, identity: 'bench' }),
    checkServerIdentity: () => undefined,
  });
  createReadStream(path, { highWaterMark: READ_BYTES }).pipe(sending);
  const [receiving] = (await once(server, 'secureConnection')) as [TLSSocket];
  const hash = createHash('sha256');
  const descriptor = openSync(copy, 'w');
  receiving.on('data', (chunk: Buffer) => {
    hash.update(chunk);
    writeSync(descriptor, chunk);
  });
  await once(receiving, 'end');
  fdatasyncSync(descriptor);
  const { user, system } = process.cpuUsage(before);

  closeSync(descriptor);
  sending.destroy();
  server.close();
  assert.equal(statSync(copy).size, megabytes * 1e6);
  rmSync(copy);
  return (user + system) / 1000 / megabytes;
}

/** Returns the testbed's file of random bytes, and writes it on first use. */
function largeFile({ home, scale }: Testbed): { path: string; megabytes: number } {
  const path = join(home, 'large');
  const megabytes = Math.ceil(FILE_MB * scale);
  if (!existsSync(path))
    for (let written = 0; written < megabytes; written++) appendFileSync(path, randomBytes(1e6));
  return { path, megabytes };
}

/** Stores a file on a node, and returns its CID. */
async function upload({ socketPath }: TestNode, file: string): Promise<string> {
  const headers = {
    'content-type': 'application/octet-stream',
    'content-length': statSync(file).size,
  };
  const sent = request({
    socketPath,
    method: 'POST',
    path: '/api/v1/blobs',
    headers,
    agent: false,
  });
  createReadStream(file).pipe(sent);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const body = (await json(response)) as { cid?: string };
  assert.ok(body.cid !== undefined, JSON.stringify(body));
  return body.cid;
}
