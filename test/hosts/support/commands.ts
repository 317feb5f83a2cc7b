/** Commands that cases run on a host or against a node. */
import assert from 'node:assert/strict';
import { run } from '../../../sim/hosts/shell.ts';
import { runCli } from '../../e2e/support/cli.ts';
import type { TestNode } from '../../e2e/support/test-node.ts';
import type { World } from './world.ts';

/** Drops inbound connections on a host, except those that `accepted` matches. */
export function firewall({ lan }: Pick<World, 'lan'>, index: number, accepted = 'iif lo'): void {
  const rules = `table inet host { chain input { type filter hook input priority 0; policy drop;
    iif lo accept; ${accepted} accept; ct state established,related accept; }; }`;
  run('ip', ['netns', 'exec', lan.host(index).namespace, 'nft', '-f', '-'], rules);
}

export async function skein(
  { cluster }: World,
  node: TestNode,
  ...args: string[]
): Promise<string> {
  const { code, stdout, stderr } = await runCli(cluster, [...args, '--data-dir', node.dataDir]);
  assert.equal(code, 0, stderr);
  return stdout.trim();
}
