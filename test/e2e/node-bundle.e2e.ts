/** `skein up` loads the node from a single file, and keeps its compiled code between starts. */
import assert from 'node:assert/strict';
import { globSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from './support/cli.ts';
import { scenario } from './support/scenario.ts';

scenario('the cached code of a node', {}, async (cluster, step) => {
  const cache = join(cluster.root, 'cache');
  /** Restarts the node after a kill, and returns the file with its code. */
  const restart = async (): Promise<{ path: string; inode: number }> => {
    await cluster.kill(...cluster.alive);
    await cluster.launch('n0', { bootstrap: [], env: { XDG_CACHE_HOME: cache } });
    await cluster.ready();
    const paths = globSync('**/node-bundle.js.code', { cwd: cache });
    assert.equal(paths.length, 1);
    const path = join(cache, paths[0]!);
    return { path, inode: statSync(path).ino };
  };
  const first = await restart();

  await step('V8 accepts the code, so a restart does not save it again', async () => {
    assert.deepEqual(await restart(), first);
  });

  await step('damaged code is replaced', async () => {
    writeFileSync(first.path, 'damaged');
    assert.notEqual((await restart()).inode, first.inode);
  });

  await step("the command line recognises the node's errors", async () => {
    const { code, stderr } = await runCli(cluster, [
      'up',
      '--no-mdns',
      '--data-dir',
      cluster.dataDir('n0'),
    ]);
    assert.match(stderr, /^error DATA_DIR_LOCKED: /);
    assert.equal(code, 6);
  });
});
