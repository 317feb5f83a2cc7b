/** Real nodes test TRUE and FALSE as booleans, and track the files that absolute paths name. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { write } from '../../pipeline/git/checkout.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';

scenario('the cells of a table are used as meant', {}, async (cluster, step) => {
  const root = join(cluster.root, 'project');
  const ledger = join(root, 'ledger');
  write(root, { 'nas/a.fq': 'a1\n', 'nas/b.fq': 'b1\n' });
  await cluster.launch('n0', { args: ['--share', `lab=${join(root, 'nas')}`] });
  // Every request goes through a node that does not have the share.
  const gateway = await cluster.launch('n1');
  await cluster.ready();
  let output = '';
  /** Returns what the command's executions wrote to the ledger. */
  const skein = (...argv: string[]): Promise<string> => ending(true, argv);
  const ending = async (succeeds: boolean, argv: string[]): Promise<string> => {
    write(root, { ledger: '' });
    const cli = await runCli(cluster, [...argv, '--data-dir', gateway.dataDir]);
    output = cli.stdout + cli.stderr;
    assert.equal(cli.code === 0, succeeds, output);
    return readFileSync(ledger, 'utf8').trim().split('\n').toSorted().join(', ');
  };
  const file = join(root, 'p.json');
  const run = (pipeline: object, ...flags: string[]): Promise<string> => {
    write(root, { 'p.json': JSON.stringify(pipeline) });
    return skein('run', file, ...flags);
  };
  const refused = async (pipeline: object, reason: RegExp): Promise<void> => {
    write(root, { 'p.json': JSON.stringify(pipeline) });
    assert.equal(await ending(false, ['run', file]), '');
    assert.match(output, reason);
  };
  const overSheet = (columns: object, module: object): object => ({
    params: { t: { type: 'table', default: 'share:lab/t.csv', columns } },
    modules: { m: { foreach: '${{ params.t }}', ...module } },
  });
  const steps = [
    { if: 'item.paired', run: `echo paired \${{ item.id }} >> ${ledger}` },
    {
      if: '!item.paired',
      run: `echo single \${{ item.id }} \${{ item.paired }} >> ${ledger}`,
      'continue-on-error': '${{ item.paired }}',
    },
  ];

  await step(
    'the cache and a resume repeat only rows whose FALSE had counted as true',
    async () => {
      for (const cache of [true, false]) {
        const flags = cache ? [] : ['--resume', 'latest'];
        const module = { cache, steps };
        write(root, { 'nas/t.csv': 'id,paired\na,TRUE\nb,FALSE\n' });
        assert.equal(await run(overSheet({ paired: 'string' }, module)), 'paired a, paired b');
        assert.equal(await run(overSheet({}, module), ...flags), 'single b FALSE');
        write(root, { 'nas/t.csv': 'id,paired\na,TRUE\nb,FALSE\nc,false\n' });
        assert.equal(await run(overSheet({}, module), ...flags), 'single c false');
      }
    },
  );

  await step('a table that a module writes has booleans too', async () => {
    const table = { path: 't.csv', type: 'table', columns: { ok: 'boolean', id: 'string' } };
    const rows = ['a,TRUE,TRUE,1', '/in/b.fq,FALSE,TRUE,yes', 'c,TRUE,FALSE,1', 'd,TRUE,TRUE,0'];
    const command = `printf '%s\\n' id,paired,keep,ok ${rows.join(' ')} > t.csv`;
    const foreach = '${{ needs.list.outputs.table }}';
    const modules = {
      list: { run: command, outputs: { table } },
      m: { needs: 'list', foreach, if: 'item.keep && item.ok', cache: true, steps },
    };
    assert.equal(await run({ modules }), 'paired a, single /in/b.fq FALSE');
    assert.doesNotMatch(output, /Case\(/);
  });

  await step('a written table is checked when it is read', async () => {
    const tests = steps.map((each) => ({ if: each.if, run: each.run }));
    const overWords = (words: string, module: object, columns = {}): object => ({
      modules: {
        list: {
          run: `printf '%s\\n' id,paired ${words} > t.csv`,
          outputs: { table: { path: 't.csv', type: 'table', columns } },
        },
        m: { needs: 'list', foreach: '${{ needs.list.outputs.table }}', steps: tests, ...module },
      },
    });
    const [mixed, booleans] = ['x,apple y,false', 'y,false z,'];
    const asText = { paired: 'string' };
    const misread = /column `paired` is text, so `(?:false|no)` counts as true/;
    await refused(overWords(mixed, { if: 'item.paired' }), misread);
    await refused(overWords('x,no', {}), misread);
    const reader = { cache: true, steps: [{ run: 'cat "${{ item.id }}"' }] };
    await refused(overWords('/in/b.fq,', reader), /column `id` has an absolute path/);
    assert.equal(await run(overWords(mixed, { if: 'item.paired' }, asText)), 'paired x, paired y');
    assert.equal(await run(overWords(booleans, {})), 'single y false, single z');
    assert.equal(
      await run(overWords(mixed, {}, asText), '--resume', 'latest'),
      'paired x, paired y',
    );

    const cached = { cache: true };
    assert.equal(await run(overWords(mixed, cached, { paired: 'string' })), 'paired x, paired y');
    assert.equal(await run(overWords(mixed, cached, asText)), '');
    assert.equal(await run(overWords(booleans, cached)), 'single y false, single z');
  });

  await step('a cached item runs again when the index beside its file changes', async () => {
    write(root, { 'nas/maps/a.shp': 'a', 'nas/maps/a.dbf': '1', 'nas/maps/b.shp': 'b' });
    const command = `basename "\${{ item.path }}" >> ${ledger}`;
    const pipeline = {
      modules: { m: { foreach: 'share:lab/maps/*.shp', cache: true, run: command } },
    };
    assert.equal(await run(pipeline), 'a.shp, b.shp');
    assert.equal(await run(pipeline), '');
    write(root, { 'nas/maps/a.dbf': '22' });
    assert.equal(await run(pipeline), 'a.shp');
    write(root, { 'nas/maps/c.shp': 'c', 'nas/maps/c.dbf': '3' });
    assert.equal(await run(pipeline), 'c.shp');
  });

  await step('a row runs again when the file at its absolute path changes', async () => {
    const row = (id: string, keep: string): string => `${keep},${join(root, `nas/${id}.fq`)}\n`;
    write(root, { 'nas/t.csv': `keep,reads\n${row('a', 'TRUE')}${row('b', 'TRUE')}` });
    const module = { if: 'item.keep', cache: true, run: `cat "\${{ item.reads }}" >> ${ledger}` };
    const pipeline = overSheet({ reads: 'file' }, module);
    assert.equal(await run(pipeline), 'a1, b1');
    write(root, { 'nas/b.fq': 'b22\n' });
    assert.equal(await run(pipeline), 'b22');

    const body = JSON.stringify({ pipeline: JSON.stringify(pipeline) });
    const compiled = await gateway.ask('POST', '/api/v1/triggers:compile', body);
    assert.equal(compiled.status, 200, JSON.stringify(compiled));

    await skein('trigger', 'add', file, '--name', 'reads');
    write(root, {
      'nas/t.csv': `keep,reads\n${row('a', 'TRUE')}${row('b', 'FALSE')}`,
      'nas/a.fq': 'a333\n',
    });
    assert.equal(await skein('trigger', 'run', 'reads'), 'a333');
  });
});
