/** Tests what `skein blob list` and `skein blob gc` say about the disk space of nodes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { SkeinError } from '../../../src/errors.ts';
import { FakeNode } from '../../support/fake-node.ts';
import { TestBed } from '../harness.ts';

const MIB = 1024 * 1024;

class ThreeNodes extends FakeNode {
  sweeps = 0;

  async diskUsage({ sweep }: { readonly sweep: boolean }) {
    if (sweep) this.sweeps++;
    const holdings = [
      { reason: 'kept-run', runId: '7f01-ab', name: 'nightly', bytes: 20 * MIB, until: null },
    ];
    const node = {
      nodeId: 'id',
      status: 'ok',
      error: '',
      freedBytes: sweep ? 30 * MIB : 0,
      holdings,
    };
    return [
      { ...node, name: 'desk' },
      { ...node, name: 'mini' },
      { ...node, name: 'away', status: 'offline', freedBytes: 0, holdings: [] },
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

test('a listing, a dry run and a plain `blob gc` delete nothing on other nodes', async (t) => {
  const bed = new TestBed(t);
  const api = new ThreeNodes();
  await bed.serve(api);
  for (const command of ['list --all-nodes', 'gc --all-nodes --dry-run'])
    assert.equal((await bed.run(['blob', ...command.split(' ')])).code, 0);
  assert.match((await bed.run(['blob', 'gc'])).stderr, /kept run[^]*skein blob gc --all-nodes/);
  assert.equal(api.sweeps, 0);
});

test('on an older node, `blob gc` works and --all-nodes names the alternative', async (t) => {
  const bed = new TestBed(t);
  const api = new ThreeNodes();
  api.diskUsage = () => Promise.reject(new SkeinError('REQUEST_INVALID', 'no such route'));
  await bed.serve(api);
  assert.equal((await bed.run(['blob', 'gc'])).code, 0);
  assert.match((await bed.run(['blob', 'gc', '--all-nodes'])).stderr, /too old[^]*on each node/);
});
