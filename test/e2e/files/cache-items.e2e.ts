/** A real node runs only the new items of a cached pipeline, and explains each miss. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';

scenario(
  'result caching reruns only the items whose inputs changed',
  { size: 1, shared: true },
  async (cluster, step) => {
    const root = cluster.newDirectory();
    const ledger = join(cluster.newDirectory(), 'ledger');
    const write = (name: string, text: string): void => {
      mkdirSync(dirname(join(root, name)), { recursive: true });
      writeFileSync(join(root, name), text);
    };
    let notes = '';
    const skein = async (...argv: string[]): Promise<string> => {
      const cli = await runCli(cluster, [...argv, '--data-dir', cluster.alive[0]!.dataDir]);
      assert.equal(cli.code, 0, cli.stdout + cli.stderr);
      notes = cli.stderr;
      return cli.stdout;
    };
    /** Runs a pipeline, and returns what its executions wrote to the ledger. */
    const run = async (file: string, pipeline: object, ...flags: string[]): Promise<string> => {
      write(file, JSON.stringify(pipeline));
      writeFileSync(ledger, '');
      await skein('run', join(root, file), ...flags);
      return readFileSync(ledger, 'utf8').trim().split('\n').toSorted().join(', ');
    };

    await step(
      'a new or changed file reruns only its own items and the fan-in module',
      async () => {
        write(
          'media/size.ts',
          `import { appendFileSync } from 'node:fs';
       export function size({ item }) { appendFileSync(${JSON.stringify(ledger)}, 'size ' + item.split('/').pop() + '\\n'); }`,
        );
        const pipeline = {
          params: { clips: { type: 'files', default: 'clips' } },
          modules: {
            size: { foreach: '${{ params.clips }}', cache: true, uses: './size.ts#size' },
            encode: {
              foreach: '${{ params.clips }}',
              cache: true,
              run: `echo encode \${{ item.name }} >> ${ledger}; rev "\${{ item.path }}" > "\${{ item.name }}.mp4"`,
              outputs: { film: '*.mp4' },
            },
            thumb: {
              needs: ['encode'],
              foreach: '${{ needs.encode.outputs.film }}',
              cache: true,
              run: `echo thumb $(cat "\${{ item.path }}") >> ${ledger}; cp "\${{ item.path }}" thumb`,
              outputs: { thumb: 'thumb' },
            },
            gather: {
              needs: ['thumb'],
              inputs: { ALL: '${{ needs.thumb.outputs.thumb }}' },
              cache: true,
              run: `echo gather $(find "$ALL" -type f | sort | xargs cat) >> ${ledger}`,
            },
          },
        };
        for (const name of ['b', 'c', 'd']) write(`media/clips/${name}`, `${name}1\n`);
        await run('media/p.json', pipeline);
        write('media/clips/a', 'a1\n');
        write('media/clips/c', 'c2\n');
        chmodSync(join(root, 'media/clips/d'), 0o600);
        assert.equal(
          await run('media/p.json', pipeline),
          'encode a, encode c, encode d, gather 1a 1b 2c 1d, size a, size c, size d, thumb 1a, thumb 2c',
        );
        assert.match(
          await skein('module', 'explain', 'latest', 'encode[2]'),
          /cache: not cached: 1 change since run \w+\n {4}the item's file changed\n/,
        );
      },
    );

    await step('a wider sweep repeats only the modules whose inputs changed', async () => {
      write('outside.sh', `echo "$(cat "$SKEIN_PARAMS_FILE")" >> ${ledger}`);
      write(
        'sweep/train.sh',
        `echo train $1 $(ls; cat "$SKEIN_PARAMS_FILE"; env | grep -e _ITEM_IND -e N_MODULE=) >> ${ledger}`,
      );
      const sweep = (rates: string): object => ({
        source: '.',
        params: { rates: { default: rates } },
        modules: {
          train: {
            strategy: { matrix: { rate: '${{ fromJSON(params.rates) }}' } },
            cache: 'strict',
            run: 'sh train.sh ${{ matrix.rate }}',
          },
          lint: { cache: true, run: `echo lint $(ls *.json) >> ${ledger}` },
          report: { cache: true, run: `sh ${join(root, 'outside.sh')}` },
        },
      });
      await run('sweep/p.json', sweep('[2,3]'));
      assert.match(notes, /p.json or parameter rates can repeat all of `lint`.*`cache: strict`/);
      assert.equal(
        await run('sweep/p.json', sweep('[1,2,3]')),
        'lint p.json, train 1 train.sh {}SKEIN_MODULE=train, {"rates":"[1,2,3]"}',
      );
      assert.doesNotMatch(notes, /can repeat all of|its item's position/);
      assert.match(notes, /`train` may read all parameters, .* withholds rates/);
      write('sweep/train.sh', `echo train $1 $SKEIN_ITEM_INDEX >> ${ledger}`);
      write('sweep/data/new.txt', '');
      assert.match(await run('sweep/p.json', sweep('[1,2,3]')), /train 1 0, train 2 1, train 3 2/);
      assert.match(
        await skein('module', 'explain', 'latest', 'train'),
        /0 of 3 items reused a result.*\n.*\n {4}source files changed\n {6}added: data\/new.txt\n {6}changed: train.sh\n/,
      );
      const moved = await run('sweep/p.json', sweep('[1,3,2]'));
      assert.match(moved, /^lint p.json, train 2 2, train 3 1,/);
      chmodSync(join(root, 'sweep/train.sh'), 0o660);
      await run('sweep/p.json', sweep('[1,3,2]'));
      assert.match(
        await skein('module', 'explain', 'latest', 'train'),
        /changed: train.sh \(only its mode, from 6\d4 to 660\)\n/,
      );
    });

    await step(
      'resuming reruns a reordered item if a large script reads the item index',
      async () => {
        write('moved/n.sh', `#${' '.repeat(2 ** 20)}\necho $1 $SKEIN_ITEM_INDEX >> ${ledger}`);
        const over = (...foreach: string[]): object => ({
          source: 'n.sh',
          modules: { n: { foreach, run: 'sh n.sh ${{ item }}' } },
        });
        await run('moved/p.json', over('a', 'c'));
        assert.equal(
          await run('moved/p.json', over('a', 'b', 'c'), '--resume', 'latest'),
          'b 1, c 2',
        );
        assert.match(notes, /may read their position: n\n/);
      },
    );
  },
);
