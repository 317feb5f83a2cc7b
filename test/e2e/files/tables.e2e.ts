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

    const lab = (cache: boolean, trim: object = {}, count: object = {}) => ({
      params: {
        samples: { type: 'table', default: 'ids.csv' },
        other: { type: 'table', default: 'ids.csv' },
      },
      modules: {
        trim: {
          foreach,
          cache,
          if: "item.id != 'skip'",
          'continue-on-error': true,
          run: 'test ${{ item.id }} != bad; echo n=${{ item.id }} | tee f >> "$SKEIN_OUTPUT"',
          outputs: { f: 'f' },
          ...trim,
        },
        align: {
          foreach,
          cache,
          needs: 'trim',
          inputs: { IN: '${{ needs.trim.outputs.f }}' },
          run: `echo \${{ item.id }} $(cat "$IN") \${{ needs.trim.outputs.n }} | tee f >> ${ledger}`,
          outputs: { f: 'f' },
        },
        count: {
          foreach,
          cache,
          needs: ['trim', 'align'],
          if: "needs.trim.outputs.n != 'a'",
          run: `echo count \${{ item.id }} \${{ needs.align.result }} >> ${ledger}`,
          ...count,
        },
      },
    });
    const ids = (...all: string[]): void => write('ids.csv', `id\n${all.join('\n')}\n`);
    const resume = ['--resume', 'latest'];

    await step('a row gets only the same row of a dependency, and only new rows run', async () => {
      for (const cache of [true, false]) {
        const flags = cache ? [] : resume;
        ids('skip', 'a', 'bad', 'b');
        assert.equal(await run(lab(cache)), 'a n=a a, b n=b b, count b success');
        ids('c', 'b', 'skip', 'a');
        assert.equal(await run(lab(cache), flags), 'c n=c c, count c success');
        const changed = { run: 'echo n=${{ item.id }} | tee -a "$SKEIN_OUTPUT" | tr a A > f' };
        assert.equal(await run(lab(cache, changed), flags), 'a n=A a');
      }
      assert.equal(
        await skein(['runs', 'rerun', 'latest', '--module', 'align[3]']),
        'a n=A a, count b success, count c success',
      );
      ids('skip', 'd', 'b');
      assert.equal(await run(lab(true), ['--only', 'align (d)', '--only', 'align (b)']), 'd n=d d');
      assert.equal(
        await run(lab(true, {}, { if: 'always()' })),
        'count d success, count skip skipped',
      );
    });

    await step('a resumed row runs again if another row now has its input', async () => {
      const numbered = { run: 'echo n=$SKEIN_ITEM_INDEX | tee f >> "$SKEIN_OUTPUT"' };
      const only = ['--only', 'align'];
      ids('a', 'b');
      await run(lab(false, numbered), only);
      ids('b', 'a');
      assert.equal(await run(lab(false, numbered), [...only, ...resume]), 'a n=1 1, b n=0 0');
      const gathered = lab(false, { ...numbered, foreach: '${{ params.other }}' });
      assert.match(await run(gathered, [...only, ...resume]), /^a \[.*, b \[/);
    });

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
            run: `echo \${{ item.path }} \${{ item.name }} >> ${ledger}; echo \${{ item.path }} > f`,
            outputs: { f: 'f' },
          },
          next: {
            needs: ['list', 'each'],
            foreach: '${{ needs.list.outputs.sheet }}',
            cache,
            run: `echo \${{ item.path }} >> ${ledger}`,
          },
        },
      });
      assert.equal(await run(written('path,name\n007,a\n')), '007, 007 a');
      assert.equal(await run(written('path,name\n008,b\n007,a\n')), '008, 008 b');
      assert.match(output, /each \(008\)/);
      await skein(['runs', 'results', 'latest', '-o', 'csv']);
      assert.match(output, /path,name[^]*008,b/);
      await run(written('path,name\n007,a\n', false));
      assert.equal(
        await run(written('path,name\n009,c\n007,a\n', false), ['--resume', 'latest']),
        '009, 009 c',
      );
      assert.equal(await run(written('path,nme\n007,a\n'), [], 1), '');
      assert.match(output, /table in output `sheet` has no column `name`/);
    });
  },
);
