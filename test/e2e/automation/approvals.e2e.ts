/** Approvals and events with real nodes and the command line. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cli, runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const pipeline = `
modules:
  gate: { wait: { message: Ship it? } }
  nap: { needs: gate, wait: { duration: 100ms } }
  scan: { needs: nap, wait: { event: scanned } }
  deploy:
    needs: [gate, scan]
    run: test "\${{ needs.gate.outputs.comment }} \${{ needs.scan.outputs.verdict }}" = "go clean"
`;

scenario('an approval survives the loss of the leader', { size: 3 }, async (cluster) => {
  const file = join(cluster.root, 'release.yaml');
  writeFileSync(file, pipeline);
  const follower = new Cli(cluster, ['run', file, '--place-timeout', '1s']);
  const [, run = ''] = await until(
    'the command that answers',
    () =>
      /gate waiting for approval \(Ship it\?\).* approve (\w+) gate/.exec(follower.stdout) ??
      undefined,
  );
  const skein = async (code: number, ...args: string[]): Promise<string> => {
    const ended = await runCli(cluster, args);
    assert.equal(ended.code, code, ended.stderr);
    return ended.stdout + ended.stderr;
  };
  assert.match(await skein(0, 'runs', 'signal', run, 'scanned', 'verdict=clean'), /it is kept/);

  const first = await cluster.leader();
  await cluster.kill(first);
  await cluster.launch(first.name);
  await cluster.ready();
  const node = await cluster.leader();
  const path = `/api/v1/runs/${run}/modules/gate`;
  assert.equal((await node.ask('GET', `${path}:approve`)).status, 404);
  assert.match(await skein(0, 'runs', 'view', run), /gate +waiting .*waiting for approval/);

  assert.match(
    await skein(0, 'runs', 'approve', run, 'gate', '--comment', 'go'),
    /was approved by/,
  );
  assert.equal((await follower.exited).code, 0, follower.stdout + follower.stderr);
  assert.match(await skein(0, 'runs', 'approve', run, 'gate'), /was already approved by/);
  const late = await node.ask('POST', `${path}:reject`, {});
  assert.equal(late.status, 409);
  assert.match(JSON.stringify(late.body), /already approved by \S+@n\d/);
  assert.match(await skein(0, 'audit'), /approved module \S+ of run /);
});

scenario(
  'a corrected module behind an approval runs after a new approval',
  { size: 3 },
  async (cluster) => {
    const file = join(cluster.root, 'paint.yaml');
    const journal = join(cluster.root, 'journal');
    const executed = (): string[] => readFileSync(journal, 'utf8').trim().split('\n').sort();
    const startWith = async (colour: string, ...flags: string[]) => {
      writeFileSync(
        file,
        `
modules:
  gate: { wait: approval }
  invoice: { needs: gate, effectful: true, run: 'echo invoice >> "${journal}"' }
  build: { needs: gate, run: 'echo colour=${colour} | tee -a "${journal}" >> "$SKEIN_OUTPUT"' }
  check: { needs: [build, invoice], run: 'test \${{ needs.build.outputs.colour }} = green' }
`,
      );
      const cli = new Cli(cluster, ['run', file, ...flags]);
      const run = await until('the approval', () => / approve (\w+) gate/.exec(cli.stdout)?.[1]);
      const approve = async () => {
        await runCli(cluster, ['runs', 'approve', run, 'gate']);
        return (await cli.exited).code;
      };
      return { run, approve };
    };
    const first = await startWith('gren');
    assert.equal(await first.approve(), 1);

    const leader = await cluster.leader();
    await cluster.kill(leader);
    await cluster.launch(leader.name);
    await cluster.ready();
    const second = await startWith('green', '--resume', first.run);
    assert.deepEqual(executed(), ['colour=gren', 'invoice']);
    assert.equal(await second.approve(), 0);
    assert.deepEqual(executed(), ['colour=green', 'colour=gren', 'invoice']);
  },
);
