/** The names that level 4 gave to the modules and items of a matrix of maps still work. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { unknownAt } from '../../../src/core/cell/spec/versioned-fields.ts';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';

const strategy = { matrix: { cc: [{ id: 'gcc' }, { id: 'tcc' }] } };
const value = '({"cc":{"id":"tcc"}})';

scenario(
  'item names from earlier releases are still accepted',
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
    const resolved = async (run: string, name: string): Promise<string> => {
      const path = `/api/v1/runs/${run}/modules/${encodeURIComponent(name)}`;
      return (await cluster.alive[0]!.get<ModuleJson>(path)).name;
    };
    const each = { strategy, run: 'echo "cc=${{ matrix.cc.id }}" | tee "$SKEIN_OUTPUT"' };
    write('leaf.yaml', { modules: { make: { run: 'true' } } });
    write('part.yaml', { modules: { each, inner: { strategy, uses: './leaf.yaml' } } });
    const file = write('p.yaml', {
      params: { n: { default: '1' } },
      modules: { each, ci: { strategy, uses: './part.yaml' } },
    });
    const run = await skein('run', file, '-o', 'name');

    await step('a finished run and its rerun resolve both kinds of name', async () => {
      const rerun = await skein('runs', 'rerun', run, '-p', 'n=2', '-o', 'name');
      for (const id of [run, rerun])
        for (const [name, expected] of [
          ['each (tcc)', 'each[1]'],
          [`each ${value}`, 'each[1]'],
          ['each ({"cc":{"id":"g', 'each[0]'],
          [`ci ${value}/each[0]`, 'ci (tcc)/each[0]'],
          [`ci ${value}/each ${value}`, 'ci (tcc)/each[1]'],
          [`ci ${value}/inner ${value}/make`, 'ci (tcc)/inner (tcc)/make'],
        ] as const)
          assert.equal(await resolved(id, name), expected);
    });

    await step('commands that select modules accept them', async () => {
      assert.match(await skein('logs', run, `ci ${value}/each`), /cc=gcc/);
      assert.match(await skein('logs', run, `each ${value}`, '--grep', 'cc'), /^.*cc=tcc$/);
      assert.match(await skein('runs', 'results', run, `ci ${value}/each`), /gcc/);
      const only = await skein(
        'run',
        file,
        '--only',
        `ci ${value}/each ${value}`,
        '--only',
        `ci ${value}/inner`,
        '-o',
        'name',
      );
      assert.equal(await resolved(only, 'ci (tcc)/each (tcc)'), 'ci (tcc)/each[0]');
      await assert.rejects(resolved(only, 'ci (gcc)/each'));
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
      const resumed = await skein(
        'run',
        file,
        '-o',
        'name',
        '--resume',
        earlier,
        '--rerun',
        `ci ${value.replace('tcc', 'gcc')}/make`,
      );
      // One line is from the earlier run, and one from the copy that it lacked.
      assert.equal(readFileSync(effects, 'utf8'), 'pushed\npushed\n');

      // Level 5 drops the old names, so it must refuse a run that depends on them, and no other.
      const refusalOf = async (id: string): Promise<string | undefined> =>
        unknownAt(5, await cluster.alive[0]!.get<RunSpec>(`/api/v1/runs/${id}/spec`));
      assert.match((await refusalOf(resumed)) ?? '', /named differently/);
      const again = await skein('run', file, '--resume', resumed, '-o', 'name');
      assert.equal(await refusalOf(again), undefined);
    });
  },
);
