/** Real nodes take a sample sheet through three stages, with a corrupt sample and a killed node. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../support/cli.ts';
import { WAIT_FOR_QUORUM } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const SAMPLES = Array.from({ length: 200 }, (_, at) => `s${String(at).padStart(3, '0')}`);
const CORRUPT = 's007';
const RUN_MS = 300_000;

/** The last sample is held in the first stage until the file `gate` exists. */
const pipeline = (lab: string): string => `independent-rows: true
params:
  sheet: { type: table, default: sheet.csv, columns: { reads: file } }
modules:
  trim:
    foreach: \${{ params.sheet }}
    run: |
      echo "trim \${{ item.sample }}" >> ${lab}/ledger
      while [ \${{ item.sample }} = s199 ] && [ ! -e ${lab}/gate ]; do sleep 0.1; done
      grep '^s' "\${{ item.reads }}" > reads
    outputs: { reads: reads }
  align:
    needs: trim
    foreach: \${{ params.sheet }}
    inputs: { READS: "\${{ needs.trim.outputs.reads }}" }
    run: echo "align \${{ item.sample }}" >> ${lab}/ledger; sed 's/$/ aligned/' "$READS" > bam
    outputs: { bam: bam }
  count:
    needs: align
    foreach: \${{ params.sheet }}
    inputs: { BAM: "\${{ needs.align.outputs.bam }}" }
    run: |
      echo "count \${{ item.sample }}" >> ${lab}/ledger
      sed 's/$/ counted/' "$BAM" > \${{ item.sample }}.txt
    outputs: { counts: "\${{ item.sample }}.txt" }
    publish: share:lab/counts
  summary:
    needs: count
    inputs: { COUNTS: "\${{ needs.count.outputs.counts }}" }
    run: echo summary >> ${lab}/ledger; cat "$COUNTS"/*/*.txt | sort > ${lab}/summary
`;

scenario(
  'each sample of a table moves on by itself',
  { slots: 2, profile: 'default', env: WAIT_FOR_QUORUM },
  async (cluster, step) => {
    const lab = join(cluster.root, 'lab');
    mkdirSync(lab);
    writeFileSync(join(lab, '.skein-share'), '');
    const launch = async (name: string): Promise<void> => {
      await cluster.launch(name, { args: ['--share', `lab=${lab}`] });
      await cluster.ready();
    };
    for (const name of ['n0', 'n1', 'n2']) await launch(name);
    const write = (name: string, text: string): void => writeFileSync(join(lab, name), text);
    const linesOf = (name: string): string[] =>
      readFileSync(join(lab, name), 'utf8').split('\n').filter(Boolean);
    const sheet = (samples: readonly string[]): void =>
      write('sheet.csv', `sample,reads\n${samples.map((id) => `${id},${id}.fq\n`).join('')}`);
    const run = async (code: number, ...flags: string[]): Promise<string> => {
      write('ledger', '');
      const args = ['run', join(lab, 'p.yaml'), ...flags, '--data-dir', cluster.dataDir('n0')];
      const cli = await runCli(cluster, args);
      assert.equal(cli.code, code, (cli.stdout + cli.stderr).slice(-4000));
      return cli.stdout + cli.stderr;
    };
    const published = (): string[] =>
      readdirSync(join(lab, 'counts'))
        .filter((name) => name.endsWith('.txt'))
        .sort();
    for (const id of SAMPLES) write(`${id}.fq`, id === CORRUPT ? 'garbage\n' : `${id}\n`);
    sheet(SAMPLES);
    write('p.yaml', pipeline(lab));

    await step('the healthy samples arrive, and the run names the corrupt one', async () => {
      const running = run(1);
      const counted = (): number =>
        linesOf('ledger').filter((one) => one.startsWith('count')).length;
      await until('that samples pass the held one', () => counted() >= 20, RUN_MS);
      await cluster.kill(cluster.node('n2'));
      write('gate', '');
      const output = await running;
      assert.match(output, /^failed row: trim \(s007\), which skipped 2 later items$/m);
      assert.match(output, /^skipped for lack of a row: summary$/m);
      assert.match(output, /^warning: .* has published nothing for count \(s007\)$/m);
      const healthy = SAMPLES.filter((id) => id !== CORRUPT);
      assert.deepEqual(
        published(),
        healthy.map((id) => `${id}.txt`),
      );
      for (const id of healthy)
        assert.deepEqual(linesOf(`counts/${id}.txt`), [`${id} aligned counted`]);
      assert.ok(!linesOf('ledger').includes('summary'));
    });

    await step('after the correction, only its row and the gather run', async () => {
      await launch('n2');
      write(`${CORRUPT}.fq`, `${CORRUPT}\n`);
      const output = await run(0, '--resume', 'latest');
      assert.deepEqual(linesOf('ledger'), ['trim s007', 'align s007', 'count s007', 'summary']);
      assert.deepEqual(
        linesOf('summary'),
        SAMPLES.map((id) => `${id} aligned counted`),
      );
      assert.equal(published().length, SAMPLES.length);
      assert.doesNotMatch(output, /has published nothing/);
    });

    await step('`--only` runs one row through its stages', async () => {
      sheet(SAMPLES.slice(0, 3));
      await run(0, '--only', 'align (s001)');
      assert.deepEqual(
        linesOf('ledger').filter((one) => !one.startsWith('trim')),
        ['align s001'],
      );
    });

    await step('without the key, the summary suggests it unless a stage is effectful', async () => {
      write('s001.fq', 'garbage\n');
      const plain = pipeline(lab).replace('independent-rows: true\n', '');
      write('p.yaml', plain);
      assert.match(await run(1), /With `independent-rows: true`/);
      assert.ok(linesOf('ledger').every((one) => one.startsWith('trim')));
      write('p.yaml', plain.replace('needs: align', 'needs: align\n    effectful: true'));
      assert.doesNotMatch(await run(1), /independent-rows/);
    });
  },
);
