/** Tests three nodes whose stored files decay without a change of their timestamps. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashBytes } from '../../../src/io/blobs/import-file.ts';
import { decay } from '../../io/blobs/decay.ts';
import { runCli } from '../support/cli.ts';
import { WAIT_FOR_QUORUM } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';

async function sample(word: string, lines = 50_000): Promise<{ text: string; cid: string }> {
  const text = `${word}\n`.repeat(lines);
  return { text, cid: (await hashBytes(Buffer.from(text))).cid };
}

const copyOn = ({ dataDir }: TestNode, cid: string): string => join(dataDir, 'blobs/whole', cid);

scenario(
  'a decayed copy reaches no module, download or backup, also under a new leader',
  { size: 3, slots: 2, env: WAIT_FOR_QUORUM },
  async (cluster, step) => {
    const pathOf = (name: string): string => join(cluster.root, name);
    const skein = (node: TestNode, ...args: string[]) =>
      runCli(cluster, [...args, '--data-dir', node.dataDir]);
    const download = async (node: TestNode, cid: string): Promise<unknown> =>
      (await node.ask('GET', `/api/v1/blobs/${cid}/content`)).body;
    const [input, report] = [await sample('reading'), await sample('report')];
    // A backup reads small blobs in another way than large ones.
    const note = await sample('a small note', 1);
    const names = cluster.alive.map(({ name }) => name);
    const moduleOn = (node: string) => ({
      requires: { node },
      inputs: { DATA: '${{ params.data }}' },
      run: `cmp "$DATA" ${pathOf('input')} && cp ${pathOf('report')} ${pathOf('note')} .`,
      outputs: { report: 'report', note: 'note' },
    });
    const modules = Object.fromEntries(names.map((name) => [name, moduleOn(name)]));
    writeFileSync(pathOf('input'), input.text);
    writeFileSync(pathOf('report'), report.text);
    writeFileSync(pathOf('note'), note.text);
    writeFileSync(
      pathOf('all.yaml'),
      JSON.stringify({ params: { data: { type: 'file' } }, modules }),
    );
    const runEverywhere = async (): Promise<void> => {
      const args = ['run', pathOf('all.yaml'), '--no-cache', '-p', `data=${pathOf('input')}`];
      const { code, stdout, stderr } = await skein(await cluster.leader(), ...args);
      assert.equal(code, 0, stdout + stderr);
    };
    const restart = async (node: TestNode, decayed: readonly string[]): Promise<TestNode> => {
      await cluster.ready();
      await cluster.kill(node);
      for (const cid of decayed) decay(copyOn(node, cid));
      assert.notEqual((await cluster.leader()).name, node.name);
      await cluster.launch(node.name);
      await cluster.ready();
      return cluster.node(node.name);
    };
    await runEverywhere();

    await step('a new submission and new outputs replace every decayed copy', async () => {
      for (const name of names) await restart(cluster.node(name), [input.cid, report.cid]);
      await runEverywhere();
      for (const node of cluster.alive)
        for (const { cid, text } of [input, report])
          assert.ok(readFileSync(copyOn(node, cid), 'utf8') === text, `${cid} on ${node.name}`);
    });

    await step('a download gets the intact copy of another node', async () => {
      const node = await restart(await cluster.leader(), [report.cid]);
      assert.ok((await download(node, report.cid)) === report.text);
    });

    await step('a backup gets the intact copy of another node', async () => {
      const leader = await cluster.leader();
      for (const { cid } of [report, note]) decay(copyOn(leader, cid));
      const saved = await skein(leader, 'backup', pathOf('whole.backup'));
      assert.deepEqual([saved.code, saved.stderr], [0, '']);
      for (const { text } of [report, note])
        assert.ok(readFileSync(pathOf('whole.backup')).includes(text));
      const checked = await runCli(cluster, ['restore', '--check', pathOf('whole.backup')]);
      assert.match(checked.stdout, /is intact/);
    });

    await step('a backup and its check fail if every copy has decayed', async () => {
      for (const node of cluster.alive)
        for (const { cid } of [report, note]) decay(copyOn(node, cid));
      const file = pathOf('whole.backup');
      const saved = await skein(await cluster.leader(), 'backup', '--force', file);
      assert.ok(readFileSync(`${file}.~1~`).includes(report.text), 'the earlier backup is kept');
      const checked = await runCli(cluster, ['restore', '--check', file]);
      for (const { code, stderr } of [saved, checked]) {
        assert.match(stderr, /damaged before the backup, and are lost: 2\./);
        assert.equal(code, 1);
      }
    });
  },
);
