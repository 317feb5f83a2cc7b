/** A node without a share lists it through the nodes that have it. */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '../../../src/client/client.ts';
import { remoteShares } from '../../../src/client/submission/remote-shares.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario('a listing is forwarded to a node whose share works', {}, async (cluster, step) => {
  const [rootA, rootB] = ['a', 'b'].map((name) => cluster.dataDir(`share-${name}`)) as [
    string,
    string,
  ];
  mkdirSync(rootA, { recursive: true });
  mkdirSync(rootB, { recursive: true });
  writeFileSync(join(rootB, 'x.csv'), 'a,b');
  const a = await cluster.launch('a', { args: ['--share', `lab=${rootA}`] });
  await cluster.launch('b', { env: { SKEIN_SHARE: `lab=${rootB}` } });
  await cluster.ready();
  const client = new Client({ endpoints: () => [{ shown: 'a', socketPath: a.socketPath }] });
  const shares = remoteShares(client);
  const query = { name: 'lab', path: '*.csv', type: 'files', checksum: false } as const;
  const conditions = async () =>
    (await a.status()).troubles?.filter(({ code }) => code === 'share-unavailable').length ?? 0;

  await step('an empty mount point is reported and passed over', async () => {
    await until('status has the reason', async () => (await conditions()) === 1);
    const [tree, missing] = await shares.list([query, { ...query, path: 'y', type: 'file' }]);
    assert.deepEqual(missing, { problem: 'does not exist', isMissing: true });
    assert.ok(tree !== undefined && 'cid' in tree);
    assert.deepEqual(tree.share, { name: 'lab', path: '', patterns: ['*.csv'] });
    const { files } = await client.call('GET /api/v1/blobs/{cid}/files', { cid: tree.cid });
    assert.deepEqual(
      files.map(({ path }) => path),
      ['x.csv'],
    );
    const file = { name: 'lab', path: 'x.csv' };
    assert.deepEqual(await shares.read(file, 3), Buffer.from('a,b'));
    await assert.rejects(shares.read(file, 2), /the limit is/);
    await assert.rejects(shares.list([{ ...query, path: '../*' }]), { code: 'REQUEST_INVALID' });
    await assert.rejects(shares.list([{ ...query, name: 'lap' }]), /the shares are: lab/);
  });
  await step('the error has the reason of each node', async () => {
    renameSync(rootB, `${rootB}-moved`);
    await assert.rejects(shares.list([query]), /on a, .* is empty.*on b, .* does not exist/);
  });
  await step('the shares return by themselves', async () => {
    renameSync(`${rootB}-moved`, rootB);
    writeFileSync(join(rootA, '.skein-share'), '');
    await until('the conditions end', async () => (await conditions()) === 0);
    const { nodes } = await client.call('GET /api/v1/nodes');
    assert.ok(nodes.every(({ capabilities }) => 'share:lab' in capabilities.tools));
  });
});
