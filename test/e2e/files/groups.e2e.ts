/** Real nodes run the rows of a table in groups, and repeat only the groups that have changed. */
import assert from 'node:assert/strict';
import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';

const example = join(import.meta.dirname, '../../../examples/merge-lanes');
const byRow = { foreach: '${{ params.lanes }}' };
const bySample = { ...byRow, 'group-by': 'sample' };
const columns = { reads: 'file', mates: { type: 'file', required: false } };

scenario(
  'a foreach takes the rows of a table in groups',
  { slots: 2, profile: 'default' },
  async (cluster, step) => {
    const lab = join(cluster.root, 'the lab');
    const ledger = join(cluster.root, 'groups-ledger');
    mkdirSync(lab);
    for (const name of ['n0', 'n1']) {
      await cluster.launch(name, { args: ['--share', `lab=${lab}`] });
      await cluster.ready();
    }
    const write = (name: string, text: string): void => writeFileSync(join(lab, name), text);
    const skein = async (args: string[], code = 0): Promise<string> => {
      const cli = await runCli(cluster, [...args, '--data-dir', cluster.dataDir('n0')]);
      assert.equal(cli.code, code, cli.stdout + cli.stderr);
      return cli.stdout;
    };
    /** Returns the lines that the command's executions wrote to the ledger. */
    const recorded = async (args: string[], code = 0): Promise<string[]> => {
      writeFileSync(ledger, '');
      await skein(args, code);
      return readFileSync(ledger, 'utf8').split('\n').filter(Boolean).toSorted();
    };
    const run = (modules: object, flags: string[] = [], code = 0): Promise<string[]> => {
      const params = { lanes: { type: 'table', default: 'sheet.csv', columns } };
      write('p.json', JSON.stringify({ params, modules }));
      return recorded(['run', join(lab, 'p.json'), ...flags], code);
    };
    /** Writes a sheet and its files. `a2` is lane 2 of sample `a`. */
    const sheet = (...ids: string[]): void => {
      for (const id of ids) write(`${id} r.fq`, id);
      const rows = ids.map((id) => `${id[1]},${id[0]},${id} r.fq\n`);
      write('sheet.csv', `lane,sample,reads\n${rows.join('')}`);
    };

    await step('the example repeats only a sample that is added', async () => {
      cpSync(example, lab, { recursive: true });
      const executed = async (): Promise<string[]> => {
        await skein(['run', lab]);
        const list = await skein(['module', 'list', 'latest', '-o', 'json']);
        const { modules } = JSON.parse(list) as { modules: ModuleJson[] };
        return modules
          .filter(({ item, phase }) => item && phase !== 'cached')
          .map(({ name }) => name);
      };
      assert.equal((await executed()).length, 7);
      write('reads/new.fastq', '@new\nACGT\n+\nIIII\n');
      const lanes = readFileSync(join(lab, 'lanes.csv'), 'utf8');
      write('lanes.csv', lanes.replace('\n', '\nheart,1,reads/new.fastq\n'));
      assert.deepEqual(await executed(), ['filter[0]', 'merge[0]', 'count[0]']);
      assert.match(
        await skein(['runs', 'results', 'latest']),
        /heart .* 1\b[^]*liver .* 3\b[^]*brain .* 2\b/,
      );
      const out = join(cluster.root, 'merged');
      await skein(['runs', 'download', 'latest', '--module', 'merge', '--out', out]);
      const liver = readFileSync(globSync(join(out, '**/liver.fastq'))[0]!, 'utf8');
      assert.deepEqual(liver.match(/^@.*/gm), ['@liver:1:1', '@liver:2:1', '@liver:2:2']);

      write('reads/liver_L1.fastq', '@changed\nACGT\n+\nIIII\n');
      assert.deepEqual(await executed(), ['filter[1]', 'merge[1]', 'count[1]']);
      assert.match(
        await skein(['module', 'explain', 'latest', 'merge (liver)']),
        /a file in column reads changed/,
      );
    });

    await step(
      'commands and functions get the files of a group, uploaded or on a share',
      async () => {
        write(
          'read.ts',
          `import { appendFileSync, readFileSync } from 'node:fs';
       export function read({ item }) {
         appendFileSync(${JSON.stringify(ledger)}, item.reads.map((path) => readFileSync(path)) + '\\n');
       }`,
        );
        const script = `IFS=$'\\n'; echo "\${{ join(item.lane, '+') }} $(cat \${{ item.reads }})\${{ item.mates }}." >> ${ledger}`;
        const modules = {
          command: { ...bySample, cache: true, run: script },
          function: { ...bySample, cache: true, uses: './read.ts#read' },
        };
        for (const table of [join(lab, 'sheet.csv'), 'share:lab/sheet.csv']) {
          const flags = ['-p', `lanes=${table}`];
          sheet('a2', 'b1', 'a1');
          assert.deepEqual(await run(modules, flags), ['1 b1.', '2+1 a2a1.', 'a2,a1', 'b1']);
          write('a1 r.fq', 'new');
          assert.deepEqual(await run(modules, flags), ['2+1 a2new.', 'a2,new']);
        }
      },
    );

    const stages = {
      align: {
        ...byRow,
        if: "item.lane != '0'",
        run: 'cp "${{ item.reads }}" out; echo "lane=L${{ item.lane }}" >> "$SKEIN_OUTPUT"',
        outputs: { out: 'out' },
      },
      merge: {
        ...bySample,
        needs: 'align',
        inputs: { IN: '${{ needs.align.outputs.out }}' },
        run: `cat "$IN"/*/out > all; echo "merge $(cat all) \${{ join(needs.align.outputs.lane) }}" >> ${ledger}`,
        outputs: { all: 'all' },
      },
      compare: {
        ...byRow,
        if: "item.lane == '1'",
        needs: 'merge',
        inputs: { IN: '${{ needs.merge.outputs.all }}' },
        run: `echo "\${{ item.sample }} gets $(cat "$IN")" >> ${ledger}`,
      },
    };

    await step('a resume repeats only the groups whose rows give them something else', async () => {
      sheet('a1', 'b0', 'b1', 'a2', 'z0');
      assert.deepEqual(await run(stages), [
        'a gets a1a2',
        'b gets b1',
        'merge a1a2 L1,L2',
        'merge b1 L1',
      ]);
      sheet('c1', 'b0', 'a1', 'c2', 'b1', 'a2');
      const resume = ['--resume', 'latest'];
      assert.deepEqual(await run(stages, resume), ['c gets c1c2', 'merge c1c2 L1,L2']);
      const allLanes = { ...stages, align: { ...stages.align, if: "item.lane != '9'" } };
      assert.deepEqual(await run(allLanes, resume), ['b gets b0b1', 'merge b0b1 L0,L1']);
      assert.deepEqual(await run(stages, resume), ['b gets b1', 'merge b1 L1']);
    });

    await step('a selected group gets its own rows, and a resume adds the others', async () => {
      const { align, merge } = stages;
      sheet('b1', 'a1', 'a2');
      assert.deepEqual(await run({ align, merge }, ['--only', 'merge (a)']), ['merge a1a2 L1,L2']);
      assert.deepEqual(await run({ align, merge }, ['--resume', 'latest']), ['merge b1 L1']);
    });

    await step('each group reads its own CPU count, in a command and in steps', async () => {
      const script = `echo \${{ item.sample }} $SKEIN_CPUS >> ${ledger}`;
      const sized = { ...bySample, requires: { cpu: '${{ item.lane[1] && 2 || 0.5 }}' } };
      const modules = {
        command: { ...sized, run: script },
        steps: { ...sized, steps: [{ run: script }] },
      };
      sheet('b1', 'a1', 'a2');
      assert.deepEqual(await run(modules), ['a 2', 'a 2', 'b 1', 'b 1']);
    });

    await step('a row runs again if its group has done other work without outputs', async () => {
      const modules = {
        load: { ...bySample, cache: true, run: 'true' },
        query: {
          ...byRow,
          needs: 'load',
          cache: true,
          run: `echo \${{ item.sample }}\${{ item.lane }} >> ${ledger}`,
        },
      };
      sheet('a1', 'b1');
      await run(modules);
      sheet('b2', 'a1', 'b1');
      assert.deepEqual(await run(modules), ['b1', 'b2']);
    });

    await step('a group with a failed row runs once a rerun has completed it', async () => {
      const check = `[ \${{ item.lane }} = 1 ] || [ -e "${lab}/repaired" ] || exit 1`;
      const align = { ...stages.align, 'fail-fast': false, run: `${check}; ${stages.align.run}` };
      sheet('a1', 'b1', 'a2');
      const { merge } = stages;
      assert.deepEqual(await run({ align: { ...align, 'continue-on-error': true }, merge }), [
        'merge b1 L1',
      ]);
      assert.deepEqual(await run({ align, merge }, [], 1), []);
      write('repaired', '');
      assert.deepEqual(await recorded(['runs', 'rerun', 'latest', '--failed']), [
        'merge a1a2 L1,L2',
        'merge b1 L1',
      ]);
    });
  },
);
