/** A trigger with named approvers, and the ways in which tokens reach it. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../cli.ts';
import type { Cluster } from '../cluster.ts';
import type { TestNode } from '../test-node.ts';

export const pipeline = `name: deploy
params: { version: { default: '1' }, tool: { default: echo } }
modules:
  gate: { wait: { approvers: [ada, grace] } }
  ship: { needs: gate, run: '\${{ params.tool }} "shipped \${{ params.version }}"' }
`;

/** Runs a command through a node, as its owner or with a token, and returns all its output. */
export async function skein(
  cluster: Cluster,
  node: TestNode,
  command: string,
  { token = '', code = 0 } = {},
): Promise<string> {
  const via =
    token === '' ? ['--data-dir', node.dataDir] : ['--api', (await node.status()).httpUrl];
  const env = token === '' ? {} : { SKEIN_HTTP_TOKEN: token };
  const ended = await runCli(cluster, [...command.split(' '), ...via], env);
  assert.equal(ended.code === 0, code === 0, `${command}\n${ended.stdout}${ended.stderr}`);
  return code === 0 ? ended.stdout.trim() : ended.stderr;
}

export async function addTrigger(cluster: Cluster, node: TestNode): Promise<string> {
  const file = join(cluster.root, 'deploy.yaml');
  writeFileSync(file, pipeline);
  await skein(cluster, node, `trigger add ${file}`);
  return file;
}

export async function post(node: TestNode, token: string, path: string): Promise<Response> {
  const headers = { authorization: `Bearer ${token}` };
  return fetch(`${(await node.status()).httpUrl}/api/v1/${path}`, { method: 'POST', headers });
}
