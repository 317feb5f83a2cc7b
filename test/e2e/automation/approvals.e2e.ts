/** Approvals and events with real nodes and the command line. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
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
