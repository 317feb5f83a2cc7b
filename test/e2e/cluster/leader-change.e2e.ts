/** What the terminal shows when the leader is killed, and when a bootstrap address is wrong. */
import assert from 'node:assert/strict';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario('every node announces a new leader', { size: 3 }, async (cluster) => {
  const worker = await cluster.launch('worker', { args: ['--no-vote'] });
  await cluster.ready();
  const lost = await cluster.leader();
  await cluster.kill(lost);
  const leader = await cluster.leader();
  for (const node of cluster.others(leader))
    await until(`${node.name} to log the leader`, () =>
      node.lines.some((line) => line.event === 'leader-changed' && line['leader'] === leader.name),
    );
  const { stdout } = await runCli(cluster, ['status', '--data-dir', cluster.dataDir(worker.name)]);
  assert.match(stdout, new RegExp(`^Leader: +${leader.name}$`, 'm'));
});

scenario(
  'a node says that its bootstrap address is wrong until it has a peer',
  {},
  async (cluster) => {
    const alone = await cluster.launch('n0', { bootstrap: ['127.0.0.1:1'] });
    const skein = async (command: string): Promise<string> =>
      (await runCli(cluster, [command, '--data-dir', cluster.dataDir('n0')])).stdout;
    const condition = /no node answers at the bootstrap address 127\.0\.0\.1:1,/;
    await cluster.ready();
    await until('the condition', async () => condition.test(await skein('status')));
    assert.doesNotMatch(await skein('status'), /add a second node/);
    assert.equal((await alone.ask('GET', '/readyz')).status, 200);
    await cluster.launch('n1');
    await until('the condition to end', async () => (await alone.status()).troubles === undefined);
  },
);
