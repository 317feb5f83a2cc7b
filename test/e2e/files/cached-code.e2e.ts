/** Once it has compiled code for it, `skein up` runs from a single file. */
import assert from 'node:assert/strict';
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';

/** The digest and the flag that follow the code in its file. */
const TRAILER_BYTES = 21;

scenario(
  'a node saves its V8 code cache and replaces it if it is corrupted',
  {},
  async (cluster, step) => {
    const env = { XDG_CACHE_HOME: join(cluster.root, 'cache') };
    const start = async (): Promise<void> => {
      await cluster.launch('n0', { bootstrap: [], env });
      await cluster.ready();
    };
    const stop = async (signal: NodeJS.Signals): Promise<void> => {
      cluster.node('n0').kill(signal);
      await cluster.node('n0').exited;
    };
    const codeFile = (): string => globSync(`${env.XDG_CACHE_HOME}/**/command-up.js.code`)[0]!;

    await step('the files of commands are ASCII, which V8 keeps in half the memory', async () => {
      for (const name of ['run', 'status', 'up']) {
        const source = readFileSync(join(dirname(script), `command-${name}.js`), 'utf8');
        const others = source.match(/\P{ASCII}.{0,40}/gu) ?? [];
        assert.deepEqual(others, [], 'Write these characters as escapes');
      }
    });

    await step('the first stop saves code that V8 accepts', async () => {
      await start();
      await stop('SIGTERM');
      const source = readFileSync(join(dirname(script), 'command-up.js'), 'utf8');
      const cachedData = readFileSync(codeFile()).subarray(0, -TRAILER_BYTES);
      assert.equal(new Script(source, { cachedData }).cachedDataRejected, false);
    });

    await step(
      'the second start extends the code cache, and later starts leave it unchanged',
      async () => {
        const { size } = statSync(codeFile());
        await start();
        await stop('SIGKILL');
        const saved = statSync(codeFile());
        assert.ok(saved.size > size);
        await start();
        assert.equal(statSync(codeFile()).ino, saved.ino);
      },
    );

    await step('damaged code is replaced', async () => {
      await stop('SIGTERM');
      writeFileSync(codeFile(), 'damaged');
      await start();
      await stop('SIGTERM');
      assert.ok(statSync(codeFile()).size > 1_000_000);
    });
  },
);
