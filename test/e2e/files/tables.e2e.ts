/** Real nodes run the rows of a table, and repeat only new work. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';

const foreach = '${{ params.samples }}';
const columns = { reads: 'file', depth: 'number' };
const params = { samples: { type: 'table', default: 'data/sheet.csv', columns } };

scenario(
  'a foreach runs over the rows of a table',
  { size: 2, slots: 1, shared: true },
  async (cluster, step) => {
    const root = join(cluster.root, 'tables');
    const ledger = join(root, 'ledger');
    const write = (name: string, text: string): void => {
      mkdirSync(dirname(join(root, name)), { recursive: true });
      writeFileSync(join(root, name), text);
    };
    const sheet = (...ids: string[]): void =>
      write(
        'data/sheet.csv',
        `Sample ID;index;reads;depth\n${ids.map((id) => `${id};AC;${id}.fq;1,5\n`).join('')}`,
      );
    let output = '';
    /** Returns what the command's executions wrote to the ledger. */
    const skein = async (argv: string[], code = 0): Promise<string> => {
      write('ledger', '');
      const cli = await runCli(cluster, [...argv, '--data-dir', cluster.alive[0]!.dataDir]);
      output = cli.stdout + cli.stderr;
      assert.equal(cli.code, code, output);
      return readFileSync(ledger, 'utf8').trim().split('\n').toSorted().join(', ');
    };
    const run = (pipeline: object, flags: string[] = [], code = 0): Promise<string> => {
      write('p.json', JSON.stringify(pipeline));
      return skein(['run', join(root, 'p.json'), ...flags], code);
    };
    const chain = (cache: boolean): object => ({
      params: { ...params, tag: { default: '' } },
      modules: {
        align: {
          foreach,
          cache,
          if: "item['Sample ID'] != 'skip'",
          run: `mkdir samples; echo \${{ item.index }} \${{ item.depth }} $(cat "\${{ item.reads }}") | tee -a ${ledger} > "\${{ item['Sample ID'] }}.txt"`,
          outputs: { result: "${{ item['Sample ID'] }}.txt" },
        },
        count: {
          foreach,
          cache,
          needs: 'align',
          if: "item.reads != 'skip.fq'",
          uses: './count.ts#count',
        },
      },
    });
    write(
      'count.ts',
      `import { appendFileSync, readFileSync } from 'node:fs';
     export function count({ item }) {
       appendFileSync(${JSON.stringify(ledger)}, 'count ' + readFileSync(item.reads) + '\\n');
       return { twice: item.depth + item.depth };
     }`,
    );
    for (const id of ['007', 'b', 'c', 'skip']) write(`data/${id}.fq`, id);

    await step('the cache repeats only new rows and those whose file has changed', async () => {
      sheet('007', 'b', 'skip');
      assert.equal(await run(chain(true)), 'AC 1.5 007, AC 1.5 b, count 007, count b');
      assert.match(output, /align \(007\)/);
      sheet('c', 'b', '007');
      write('data/007.fq', '007');
      write('data/b.fq', 'b2');
      assert.equal(await run(chain(true)), 'AC 1.5 b2, AC 1.5 c, count b2, count c');
      await skein(['runs', 'results', 'latest', '-o', 'csv']);
      assert.match(output, /"Sample ID",index,reads,depth,.*twice[^]*007,AC,007.fq,1.5,.*3/);
      assert.doesNotMatch(output, /files/);
    });

    await step('a resume runs only new rows, and a rerun needs no local files', async () => {
      sheet('007');
      await run(chain(false));
      sheet('c', '007');
      assert.equal(await run(chain(false), ['--resume', 'latest']), 'AC 1.5 c, count c');
      rmSync(join(root, 'data'), { recursive: true });
      assert.equal(
        await skein(['runs', 'rerun', 'latest', '-p', 'tag=x']),
        'AC 1.5 007, AC 1.5 c, count 007, count c',
      );
    });

    await step(
      'a resumed row runs again if it is given the other rows of a dependency',
      async () => {
        const reader = (name: string, given: object): object => ({
          foreach,
          needs: 'first',
          run: `echo ${name} \${{ item.id }} >> ${ledger}`,
          ...given,
        });
        const pipeline = {
          params: { samples: { type: 'table', default: 'ids.csv' } },
          modules: {
            first: { foreach, run: 'echo n=1 | tee f >> "$SKEIN_OUTPUT"', outputs: { f: 'f' } },
            files: reader('files', { inputs: { ALL: '${{ needs.first.outputs.f }}' } }),
            values: reader('values', { env: { ALL: '${{ needs.first.outputs.n }}' } }),
          },
        };
        write('ids.csv', 'id\na\n');
        await run(pipeline);
        write('ids.csv', 'id\na\nb\n');
        assert.equal(
          await run(pipeline, ['--resume', 'latest']),
          'files a, files b, values a, values b',
        );
      },
    );

    await step('a table that a module wrote is checked, and only its new rows run', async () => {
      const written = (text: string, cache = true): object => ({
        modules: {
          list: {
            run: `printf '${text}' > x.csv`,
            outputs: { sheet: { path: 'x.csv', type: 'table' } },
          },
          each: {
            needs: 'list',
            foreach: '${{ needs.list.outputs.sheet }}',
            cache,
            run: `echo \${{ item.path }} \${{ item.name }} >> ${ledger}`,
          },
        },
      });
      assert.equal(await run(written('path,name\n007,a\n')), '007 a');
      assert.equal(await run(written('path,name\n008,b\n007,a\n')), '008 b');
      assert.match(output, /each \(008\)/);
      await skein(['runs', 'results', 'latest', '-o', 'csv']);
      assert.match(output, /path,name[^]*008,b/);
      await run(written('path,name\n007,a\n', false));
      assert.equal(
        await run(written('path,name\n009,c\n007,a\n', false), ['--resume', 'latest']),
        '009 c',
      );
      assert.equal(await run(written('path,nme\n007,a\n'), [], 1), '');
      assert.match(output, /table in output `sheet` has no column `name`/);
    });
  },
);
