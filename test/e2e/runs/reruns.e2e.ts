/** Tests that repeating `rerun --failed` or `--resume` sends no invoice twice. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';

scenario('reruns', { size: 1, slots: 2 }, async (cluster, step) => {
  const { dataDir } = await cluster.leader();
  const [file, sent] = [join(cluster.root, 'invoices.yaml'), join(cluster.root, 'sent')];
  const send = {
    foreach: ['ada', 'bob', 'cy', 'dee'],
    effectful: true,
    'fail-fast': false,
    run: `test -e ${cluster.root}/up-\${{ item }} && echo \${{ item }} >> ${sent}`,
  };
  writeFileSync(file, JSON.stringify({ name: 'invoices', modules: { send } }));
  const repair = (name: string): void => writeFileSync(join(cluster.root, `up-${name}`), '');
  const skein = async (code: number, ...args: string[]) => {
    const cli = await runCli(cluster, [...args, '--data-dir', dataDir]);
    assert.equal(cli.code, code, cli.stderr);
    return cli;
  };
  const idOf = ({ stdout }: { stdout: string }): string =>
    (JSON.parse(stdout) as { shortId: string }).shortId;

  repair('ada');
  const first = idOf(await skein(1, 'run', file, '-o', 'json'));
  const failed = ['runs', 'rerun', first, '--failed'];
  let newest = '';

  await step('--failed continues from the newest rerun, and its key finds that run', async () => {
    repair('bob');
    const second = idOf(await skein(1, ...failed, '-o', 'json'));
    repair('cy');
    const { stdout, stderr } = await skein(1, ...failed, '--request-key', 'third');
    assert.match(stderr, RegExp(`Continuing from run ${second}`));
    newest = idOf(await skein(1, ...failed, '--request-key', 'third', '-o', 'json'));
    assert.match(stdout + stderr, RegExp(`skein runs rerun ${newest} --failed`));
  });

  await step('--resume of an outdated run is refused, and names the newest', async () => {
    for (const more of [[], ['--dry-run']]) {
      const { stderr } = await skein(6, 'run', file, '--resume', first, ...more);
      assert.match(stderr, RegExp(`--resume ${newest}`));
    }
    repair('dee');
    await skein(0, 'run', file, '--resume', newest);
    assert.match((await skein(0, ...failed)).stderr, /^Skipped: .* has succeeded/m);
    assert.equal(readFileSync(sent, 'utf8'), 'ada\nbob\ncy\ndee\n');
  });

  await step('--rerun repeats the module that it names', async () => {
    await skein(0, 'run', file, '--resume', first, '--rerun', 'send');
    assert.equal(readFileSync(sent, 'utf8').trim().split('\n').length, 8);
  });
});
