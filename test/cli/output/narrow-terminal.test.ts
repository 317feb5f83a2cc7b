/** Tests that tables fit a terminal of 80 columns, and keep their columns in a pipe. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { FakeNode, fakeSpec } from '../../support/fake-node.ts';
import { TestBed } from '../harness.ts';

const terminal = { tty: true, columns: 80, env: { NO_COLOR: '1' } };

function assertFits(text: string): void {
  assert.deepEqual(
    text.split('\n').filter(({ length }) => length > 80),
    [],
  );
}

test('`node list` fits a terminal, and shows no role for an offline node', async (t) => {
  const bed = new TestBed(t);
  const api = new FakeNode(['workstation-NDPMg7', 'tower']);
  const trouble = { code: 'bootstrap-failed', text: 'no answer', forMs: 0 };
  api.members = [
    { ...api.members[0]!, troubles: [trouble] },
    { ...api.members[1]!, state: 'dead' },
  ];
  await bed.serve(api);
  const { stdout } = await bed.run(['node', 'list'], terminal);
  assertFits(stdout);
  assert.match(stdout, /^NAME +ROLE +STATE +SLOTS +MEMORY/);
  assert.match(stdout, / bootstrap-failed$[^]*^ {2}labels: gpu,disk=ssd$/m);
  assert.match(stdout, /^tower +- +offline/m);
  assert.match(
    (await bed.run(['node', 'list'])).stdout,
    /^NAME +PEER +ROLE +STATE +SLOTS +LOAD +SEEN +CONDITIONS +VERSION +COMMIT +LEVEL\n/,
  );
});

test('`runs view` notes requeues, below the row if they do not fit a terminal', async (t) => {
  const bed = new TestBed(t);
  const api = new FakeNode();
  await bed.serve(api);
  const { runId } = await api.submit(fakeSpec());
  const facts = { node: 'workstation-NDPMg7', attempt: 1, losses: 2 };
  api.module(runId, 'ValidateEnvironment', 'succeeded', facts);
  const { stdout } = await bed.run(['runs', 'view', runId], terminal);
  assertFits(stdout);
  assert.match(stdout, /^ValidateEnvironment .*\n {2}note: requeued 2 times: node lost$/m);
  assert.match(
    (await bed.run(['runs', 'view', runId])).stdout,
    /^ValidateEnvironment .* requeued 2 times: node lost$/m,
  );
});

test('`runs view` notes requeues that no node loss has caused', async (t) => {
  const bed = new TestBed(t);
  const api = new FakeNode();
  await bed.serve(api);
  const { runId } = await api.submit(fakeSpec());
  const view = async (losses: number, requeues: number): Promise<string> => {
    api.module(runId, 'ValidateEnvironment', 'succeeded', { attempt: 1, losses, requeues });
    return (await bed.run(['runs', 'view', runId])).stdout;
  };
  assert.match(await view(0, 1), /^ValidateEnvironment .* requeued$/m);
  assert.match(await view(1, 2), /^ValidateEnvironment .* requeued 3 times: node lost once$/m);
});
