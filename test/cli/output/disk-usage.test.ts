/** Tests what `skein blob list` and `skein blob gc` say about the disk space of nodes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { FakeNode } from '../../support/fake-node.ts';
import { TestBed } from '../harness.ts';

const MIB = 1024 * 1024;

class ThreeNodes extends FakeNode {
  sweeps = 0;
  keptPath = '';
  moreHoldings: object[] = [];

  override diskUsage = this.#usage.bind(this) as unknown as FakeNode['diskUsage'];

  async #usage({ sweep }: { readonly sweep: boolean }) {
    if (sweep) this.sweeps++;
    const holdings = [
      { reason: 'kept-run', runId: '7f01-ab', name: 'nightly', bytes: 20 * MIB, until: null },
      ...this.moreHoldings,
    ];
    const node = {
      status: 'ok',
      error: '',
      freedBytes: sweep ? 30 * MIB : 0,
      keptPath: this.keptPath,
      holdings,
    };
    return [
      { ...node, nodeId: 'a', name: 'desk' },
      { ...node, nodeId: 'b', name: 'mini' },
      { ...node, nodeId: 'c', name: 'away', status: 'offline', freedBytes: 0, holdings: [] },
    ];
  }
}

test('`blob gc --all-nodes` says what stays and why, and fails if it missed a node', async (t) => {
  const bed = new TestBed(t);
  await bed.serve(new ThreeNodes());
  const { code, stdout } = await bed.run(['blob', 'gc', '--all-nodes']);
  assert.match(stdout, /^desk +20 MiB +30 MiB/m);
  assert.match(stdout, /^away .* offline; its files stay until it returns$/m);
  assert.match(stdout, /^7f01 nightly +40 MiB +desk, mini +kept run +until released$/m);
  assert.match(stdout, /skein runs release RUN/);
  assert.equal(code, 1);
});

test('`blob gc` ends with the time at which to repeat it, and the amount', async (t) => {
  const bed = new TestBed(t);
  const api = new ThreeNodes();
  const until = new Date(2030, 0, 1, 14, 5, 9).getTime();
  api.moreHoldings = [
    { reason: 'deleted-run', runId: '8a2c-cd', name: '', bytes: MIB * 15, until },
  ];
  await bed.serve(api);
  const ending = /30 MiB of deleted runs can be freed at 14:06\. .* --wait\n$/;
  assert.match((await bed.run(['blob', 'gc', '--all-nodes'])).stdout, ending);
  assert.match((await bed.run(['blob', 'gc'])).stderr, ending);
});

test('`blob gc --wait` reports what both of its collections freed', async (t) => {
  const bed = new TestBed(t);
  const api = new ThreeNodes();
  api.moreHoldings = [{ reason: 'deleted-run', runId: '', name: '', bytes: MIB, until: 1 }];
  await bed.serve(api);
  const { stdout, stderr } = await bed.run(['blob', 'gc', '--all-nodes', '--wait']);
  assert.match(stderr, /Waiting .* to free 2 MiB\.\n$/);
  assert.match(stdout, /^desk +21 MiB +60 MiB/m);
});

test('gives each node a command that deletes the kept directories of one run', async (t) => {
  const bed = new TestBed(t);
  const api = new ThreeNodes();
  const kept = { reason: 'kept-directory', name: '', bytes: MIB, until: null };
  api.keptPath = '/my  data/kept';
  api.moreHoldings = ['8a2c-cd', ''].map((runId) => ({ ...kept, runId }));
  await bed.serve(api);
  const { stdout } = await bed.run(['blob', 'list', '--all-nodes']);
  const script = String.raw`'rm -r '\''/my  data/kept/8a2c-cd'\''.*'`;
  assert.deepEqual(stdout.match(/skein exec .*/g), [
    `skein exec --node desk --shell -- ${script}`,
    `skein exec --node mini --shell -- ${script}`,
  ]);
  assert.match(stdout, /^Not counted: each node's `log`/m);
});

test('a listing, a dry run and a plain `blob gc` delete nothing on other nodes', async (t) => {
  const bed = new TestBed(t);
  const api = new ThreeNodes();
  await bed.serve(api);
  for (const command of ['list --all-nodes', 'gc --all-nodes --dry-run'])
    assert.equal((await bed.run(['blob', ...command.split(' ')])).code, 0);
  assert.match((await bed.run(['blob', 'gc'])).stderr, /kept run[^]*skein blob gc --all-nodes/);
  for (const command of ['gc --wait', 'gc --all-nodes --dry-run --wait'])
    assert.match((await bed.run(['blob', ...command.split(' ')])).stderr, /--wait requires/);
  assert.equal(api.sweeps, 0);
});
