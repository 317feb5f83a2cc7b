/** A value reaches the next module with its meaning, or the run fails. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { write } from '../../pipeline/git/checkout.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';

scenario('values keep their meaning between modules', {}, async (cluster, step) => {
  const root = join(cluster.root, 'project');
  const ledger = join(root, 'ledger');
  const node = await cluster.launch('n0');
  await cluster.ready();
  let output = '';
  /** Returns whether the run succeeded, and what its modules wrote to the ledger. */
  const run = async (modules: object, more: object = {}): Promise<[boolean, string]> => {
    write(root, { ledger: '', 'p.json': JSON.stringify({ ...more, modules }) });
    const cli = await runCli(cluster, ['run', join(root, 'p.json'), '--data-dir', node.dataDir]);
    output = cli.stdout + cli.stderr;
    return [cli.code === 0, readFileSync(ledger, 'utf8').trim()];
  };
  const echo = (expression: string): string => `echo "[\${{ ${expression} }}]" >> ${ledger}`;
  const a = { run: 'echo version=7 >> "$SKEIN_OUTPUT"' };

  await step('an unset output fails where it is inserted without a fallback', async () => {
    const typo = echo('needs.a.outputs.verison');
    for (const action of [{ run: typo }, { steps: [{ run: typo }] }]) {
      assert.deepEqual(await run({ a, b: { needs: 'a', ...action } }), [false, '']);
      assert.match(output, /needs.a.outputs.verison is not set: a set only version/);
    }
  });

  await step('an unset output is empty wherever that is expected', async () => {
    const unset = 'needs.a.outputs.x';
    const cases: readonly (readonly [producer: object, reader: object, written: string])[] = [
      [a, { run: echo(`${unset} || 'none'`) }, '[none]'],
      [a, { if: unset, run: echo(unset) }, ''],
      [a, { steps: [{ if: unset, run: echo(unset) }] }, ''],
      [a, { steps: [{ env: { X: `\${{ ${unset} }}` }, if: 'env.X', run: echo('1') }] }, ''],
      [{ run: 'false', 'continue-on-error': true }, { run: echo(unset) }, '[]'],
      [{ ...a, if: 'false' }, { if: 'always()', run: echo(unset) }, '[]'],
      [{ ...a, foreach: '${{ fromJSON(params.none) }}' }, { run: echo(`join(${unset})`) }, '[]'],
      [
        { steps: [{ id: 's', run: 'true' }], 'output-values': { x: '${{ steps.s.outputs.x }}' } },
        { run: echo(unset) },
        '[]',
      ],
    ];
    const params = { none: { default: '[]' } };
    for (const [producer, reader, written] of cases) {
      const result = await run({ a: producer, b: { needs: 'a', ...reader } }, { params });
      assert.deepEqual(result, [true, written], output);
    }
  });

  await step('a list of values omits failed items unless they are wanted', async () => {
    const check = {
      foreach: ['good', 'bad'],
      'continue-on-error': true,
      run: 'echo name=${{ item }} >> "$SKEIN_OUTPUT"; test ${{ item }} = good',
    };
    const report = { needs: 'check', run: echo('join(needs.check.outputs.name)') };
    assert.deepEqual(await run({ check, report }), [true, '[good]']);
    assert.doesNotMatch(output, /failed-values/);
    for (const wish of [{ 'failed-values': 'include' }, { if: 'always()' }])
      assert.deepEqual(await run({ check, report: { ...report, ...wish } }), [true, '[good,bad]']);
  });

  await step('a function fails without a retry if its value would lose data', async () => {
    const code = `import { appendFileSync } from 'node:fs';
      export default () => (appendFileSync(${JSON.stringify(ledger)}, 'call '), { a: { tags: new Set([1]) } });`;
    write(root, { 'f.mjs': code });
    const retry = { attempts: 3, backoff: '1ms' };
    assert.deepEqual(await run({ f: { uses: './f.mjs', retry } }), [false, 'call']);
    assert.match(output, /"a.tags" is a Set/);
  });

  await step('a dependency cache is skipped if its key hashes no file', async () => {
    const cache = { key: "deps-${{ hashFiles('missing.lock') }}", paths: ['deps'] };
    const m = { cache, run: `ls >> ${ledger}; mkdir -p deps; touch deps/a` };
    for (let round = 0; round < 2; round++)
      assert.deepEqual(await run({ m }, { source: 'f.mjs' }), [true, 'f.mjs'], output);
    assert.match(output, /cache skipped, because hashFiles\('missing.lock'\) matched no/);
  });
});
