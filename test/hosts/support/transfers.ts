/** Stores and fetches files on nodes whose links may be slow. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, run } from '../../../sim/hosts/shell.ts';
import type { BlobProgressJson } from '../../../src/http/views/blobs.ts';
import type { TestNode } from '../../e2e/support/test-node.ts';
import { until } from '../../e2e/support/until.ts';
import { skein } from './commands.ts';
import type { World } from './world.ts';

export const MIB = 1024 * 1024;
const FETCH_MS = 120_000;

export interface TestBlob {
  readonly cid: string;
  readonly bytes: Buffer;
}

/** Like a home router, the link queues seconds of data, which is more than an election timeout. */
function shaping(device: string, mbit: number): string[] {
  return `tc qdisc replace dev ${device} root tbf rate ${mbit}mbit burst 32k latency 4s`.split(' ');
}

export function shapingProblem(): string | false {
  return attempt('unshare', ['--net', ...shaping('lo', 1)]).code !== 0 && 'tc cannot limit a link';
}

/** Limits all that a node sends, including its heartbeats. */
export function limitUplink(world: World, node: TestNode, mbit: number, device = 'eth0'): void {
  run('ip', ['netns', 'exec', world.home(node).namespace, ...shaping(device, mbit)]);
}

export function fileOf(node: TestNode, { cid }: TestBlob): string {
  return join(node.dataDir, 'blobs', 'whole', cid);
}

export async function put(world: World, node: TestNode, size: number): Promise<TestBlob> {
  const [bytes, file] = [randomBytes(size), join(world.cluster.root, 'file')];
  writeFileSync(file, bytes);
  return { cid: await skein(world, node, 'blob', 'put', file), bytes };
}

/** Makes a node fetch a blob, and compares what it has stored. */
export async function fetchAt(node: TestNode, blob: TestBlob): Promise<void> {
  const path = `/api/v1/blobs/${blob.cid}/content`;
  const { status, body } = await node.ask('GET', path, undefined, { range: 'bytes=0-0' }, FETCH_MS);
  assert.equal(status, 206, JSON.stringify(body));
  assert.ok(blob.bytes.equals(readFileSync(fileOf(node, blob))));
}

export async function untilPartlyAt(
  node: TestNode,
  { cid }: TestBlob,
  bytesMin: number,
): Promise<void> {
  await until(`${node.name} is in the middle of the transfer`, async () => {
    const { status, body } = await node.ask('GET', `/api/v1/blobs/${cid}`);
    const { size, bytesHere } = body as BlobProgressJson;
    return status === 200 && bytesHere >= bytesMin && bytesHere < size;
  });
}

export async function assertNoElectionSince({ cluster }: World, term: number): Promise<void> {
  for (const node of cluster.alive) assert.equal((await node.status()).term, term, node.name);
}
