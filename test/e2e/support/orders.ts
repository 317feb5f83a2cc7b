/** Pipelines with ordinary data that is awkward to store: byte order marks and far dates. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AcceptedJson } from '../../../src/http/views/runs.ts';
import { runCli } from './cli.ts';
import type { Cluster } from './cluster.ts';
import type { TestNode } from './test-node.ts';
import { PATIENCE_MS, until } from './until.ts';

export const MARKED_ORDER = '\uFEFFA-17';

export interface Order {
  readonly runId: string;
  /** Returns the order number of each invoice that the run has sent. */
  invoices(): string[];
}

export async function submitModules(node: TestNode, modules: object): Promise<string> {
  const pipeline = JSON.stringify({ modules });
  const { status, body } = await node.ask('POST', '/api/v1/runs', { pipeline }, {}, PATIENCE_MS);
  assert.equal(status, 202, JSON.stringify(body));
  return (body as AcceptedJson).runId;
}

/**
 * Reads the first cell of a CSV file from Excel on `node`, and sends an invoice for it. A cached
 * module and a condition lie between the two, because the log holds a hash of the inputs of both.
 * @param gate A module that must succeed before those.
 */
export async function submitOrder(
  cluster: Cluster,
  node: TestNode,
  gate: object = { run: 'true' },
): Promise<Order> {
  const sent = join(cluster.newDirectory(), 'sent');
  writeFileSync(sent, '');
  const runId = await submitModules(node, {
    read: {
      requires: { node: node.name },
      run: String.raw`printf 'order=\357\273\277A-17\n' | tee "$SKEIN_OUTPUT" | cut -d= -f2`,
    },
    gate: { needs: 'read', ...gate },
    price: {
      needs: ['read', 'gate'],
      if: "needs.read.outputs.order != ''",
      cache: true,
      run: `echo ${randomUUID()}`,
    },
    invoice: {
      needs: ['read', 'price'],
      effectful: true,
      env: { ORDER: '${{ needs.read.outputs.order }}' },
      run: `echo "$ORDER" >> '${sent}'`,
    },
  });
  return { runId, invoices: () => readFileSync(sent, 'utf8').split('\n').slice(0, -1) };
}

/** Makes `node` output a photo that is dated after the year 2255, alone or in its directory. */
export function submitPhoto(node: TestNode, output: 'album' | 'album/a.jpg'): Promise<string> {
  return submitModules(node, {
    fetch: {
      requires: { node: node.name },
      run: 'mkdir album; echo photo > album/a.jpg; touch -t 226001010000 album/a.jpg album',
      outputs: { photo: output },
    },
  });
}

export async function assertPhotoDownloads(cluster: Cluster, runId: string): Promise<void> {
  const out = cluster.newDirectory();
  const { code, stderr } = await runCli(cluster, ['runs', 'download', runId, '--out', out]);
  assert.equal(code, 0, stderr);
  const photo = join(out, globSync('**/a.jpg', { cwd: out })[0]!);
  assert.equal(readFileSync(photo, 'utf8'), 'photo\n');
  assert.equal(statSync(photo).mtime.getUTCFullYear(), 2255);
}

/** Waits until the own state of every node shows the run in this phase. */
export async function agreeOn(cluster: Cluster, runId: string, phase: string): Promise<void> {
  for (const node of cluster.alive)
    await until(`${node.name} says that ${runId} is ${phase}`, async () => {
      const run = await node.get<{ phase: string }>(`/api/v1/runs/${runId}`);
      assert.equal(run.phase, phase);
      return true;
    });
}
