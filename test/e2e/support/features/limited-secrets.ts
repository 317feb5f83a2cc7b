/** Sets a secret that is limited to a trigger through the CLI. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import type { Cluster } from '../cluster.ts';
import { script } from '../test-node.ts';

export const VALUE = 'correct-horse';
export const LIMITED = /the secret KEY is limited to the trigger deploy/;

/** Returns a function that runs this version's CLI against a node, with `VALUE` as its input. */
export function cliOf(cluster: Cluster) {
  return (node: string, words: string, isRefused = false): string => {
    const all = [script, ...words.split(' '), '--data-dir', cluster.dataDir(node)];
    const options = { env: cluster.environmentOf('cli'), cwd: cluster.root, input: VALUE };
    const { status, stdout, stderr } = spawnSync(process.execPath, all, {
      ...options,
      encoding: 'utf8',
    });
    assert.equal(status !== 0, isRefused, stdout + stderr);
    return stdout + stderr;
  };
}
