/** Batches on links that their files fill. The cases share one cluster. */
import assert from 'node:assert/strict';
import { applyRow, checkResults, makeInputs } from '../../../bench/home/batch.ts';
import type { Row } from '../../../bench/home/rows.ts';
import { homeTest, type HomeCluster } from '../support/home-cluster.ts';

const WIFI: Row = {
  name: 'wifi',
  mbit: [10, 1000, 1000],
  msPerMegabyte: 1,
  megabytes: [4, 4, 4, 4, 4],
};

function termsOf({ hosts }: HomeCluster): Promise<number[]> {
  return Promise.all(hosts.map(async ({ api }) => (await api.call('GET /api/v1/status')).term));
}

homeTest('batches on slow links', async (home, t) => {
  const { desk, lan } = home;
  await home.form(undefined, 'skein --slots 2');

  /** Runs a command on new files behind a slow link, and returns what it has printed. */
  const onWifi = async (directory: string, command: string): Promise<string> => {
    applyRow(home, WIFI);
    await makeInputs(desk, directory, WIFI, 1);
    const { code, text } = await desk.attempt(`cd ${directory} && ${command}`);
    assert.equal(code, 0, text);
    await checkResults(desk, directory);
    return text;
  };

  await t.test('exec --api names --one-copy when second copies take most of its time', async () => {
    const text = await onWifi(
      'two',
      'ls *.in | skein exec --api http://127.0.0.1:8080 --node desk -- crunch {} 1',
    );
    assert.match(text, /second copies of the results \(9\.5 MiB\) .*; add --one-copy/);
  });

  await t.test('another node shows the measured links', async () => {
    assert.match(
      await home.tower.run('skein node view desk'),
      /^Upload: +([12](\.\d)? MiB|[\d.]+ KiB)\/s$/m,
    );
    assert.match(
      await desk.run('skein node view tower; skein node view mini'),
      /^Latency: +[\d.]+ ms round trip$/m,
    );
  });

  await t.test(
    "exec does not wait for the copies of its own host's results, which are still made",
    async () => {
      assert.equal(await onWifi('one', 'ls *.in | skein exec --node desk -- crunch {} 1'), '');
      const { runs } = await desk.api.call('GET /api/v1/runs');
      const { moduleList } = await desk.api.call('GET /api/v1/runs/{run}', { run: runs[0]!.runId });
      assert.ok(moduleList.some(({ holders }) => holders.length === 1));
      lan.setSpeed(desk.link, 1000);
      await home.copied();
    },
  );

  await t.test('run --out names and takes --one-copy too', async () => {
    const { node } = await desk.api.call('GET /api/v1/status');
    desk.write(
      'p.yaml',
      `modules: { m: { requires: { node: ${node.name} }, run: head -c 8M /dev/urandom > o, outputs: { o: o } } }\n`,
    );
    lan.setSpeed(desk.link, 10);
    assert.match(await desk.run('skein run p.yaml --out a 2>&1'), /^Second copies .*--one-copy/m);
    assert.doesNotMatch(await desk.run('skein run p.yaml --out b --one-copy 2>&1'), /--one-copy/);
    assert.match(
      (await desk.attempt('skein run p.yaml --one-copy')).text,
      /only be used with --out/,
    );
  });

  await t.test("a batch that fills the leader's link causes no election", async () => {
    const statuses = await Promise.all(home.hosts.map(({ api }) => api.call('GET /api/v1/status')));
    const at = statuses.findIndex(({ node, leaderId }) => node.nodeId === leaderId);
    const [leader, other] = [home.hosts[at]!, home.hosts[(at + 1) % 3]!];
    const before = await termsOf(home);
    applyRow(home, { ...WIFI, mbit: home.hosts.map((host) => (host === leader ? 10 : 1000)) });
    await makeInputs(leader, 'full', WIFI, 0.5);
    await leader.run(`cd full && ls *.in | skein exec --node ${other.name} -- crunch {} 1`);
    assert.deepEqual(await termsOf(home), before);
  });
});
