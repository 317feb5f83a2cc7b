/** `--resume` finds the modules of a stored run under the names that they had up to level 4. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';

const strategy = { matrix: { cc: [{ id: 'gcc' }, { id: 'tcc' }] } };
const value = '({"cc":{"id":"tcc"}})';

scenario(
  'a run with the module names of an earlier release can be resumed',
  { size: 1 },
  async (cluster, step) => {
    const write = (name: string, pipeline: object): string => {
      writeFileSync(join(cluster.root, name), JSON.stringify({ name: 'p', ...pipeline }));
      return join(cluster.root, name);
    };
    const skein = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await runCli(cluster, [
        ...args,
        '--data-dir',
        cluster.alive[0]!.dataDir,
      ]);
      assert.equal(code, 0, stderr);
      return stdout.trim();
    };
    const each = { strategy, run: 'echo "cc=${{ matrix.cc.id }}" | tee "$SKEIN_OUTPUT"' };
    write('leaf.yaml', { modules: { make: { run: 'true' } } });
    write('part.yaml', { modules: { each, inner: { strategy, uses: './leaf.yaml' } } });
    const file = write('p.yaml', {
      params: { n: { default: '1' } },
      modules: { each, ci: { strategy, uses: './part.yaml' } },
    });

    await step('resuming a run with the old names repeats no side effect', async () => {
      const effects = join(cluster.root, 'effects');
      const push = { run: `echo pushed >> ${effects}`, effectful: true };
      const modules = (prefix: string): object => ({
        [`${prefix}make`]: { run: 'true' },
        [`${prefix}push`]: {
          ...push,
          needs: [`${prefix}make`],
          env: { MADE: `\${{ needs['${prefix}make'].result }}` },
        },
      });
      const earlier = await skein(
        'run',
        write('old.yaml', { modules: modules(`ci ${value}/`) }),
        '-o',
        'name',
      );
      write('part.yaml', { modules: modules('') });
      const resumed = await skein('run', file, '-o', 'name', '--resume', earlier);
      // One line is from the earlier run, and one from the copy that it lacked.
      assert.equal(readFileSync(effects, 'utf8'), 'pushed\npushed\n');

      await skein('run', file, '--resume', resumed);
      assert.equal(readFileSync(effects, 'utf8'), 'pushed\npushed\n');
    });
  },
);
