/** Counts the CPU time of moving one large file between two nodes, and of the least that it takes. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, createReadStream, existsSync, rmSync, statSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { promisify } from 'node:util';
import type { TestNode } from '../../test/e2e/support/test-node.ts';
import { until } from '../../test/e2e/support/until.ts';
import { watchCpu } from './cpu.ts';
import { withCluster, type Testbed } from './testbed.ts';
import { Traffic } from './traffic.ts';

const FILE_MB = 256;
const BARE_TLS = join(import.meta.dirname, 'bare-tls.ts');
/** Noise only adds CPU time, which would flatter the nodes, so the cheapest run is the floor. */
const BARE_TLS_RUNS = 3;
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
  const cpuMs: number[] = [];
  for (let run = 0; run < BARE_TLS_RUNS; run++) {
    const { stdout } = await promisify(execFile)(process.execPath, [BARE_TLS, path, copy]);
    assert.equal(statSync(copy).size, megabytes * 1e6);
    rmSync(copy);
    cpuMs.push(Number(stdout));
  }
  return Math.min(...cpuMs) / megabytes;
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
