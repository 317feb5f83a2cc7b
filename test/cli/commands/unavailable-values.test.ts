import assert from 'node:assert/strict';
import test from 'node:test';
import type { ReadOptions, RunView } from '../../../src/runtime/api.ts';
import { requireValues } from '../../../src/core/cell/state/packs/unavailable.ts';
import { FakeNode, fakeSpec } from '../../support/fake-node.ts';
import { TestBed } from '../harness.ts';

class NodeWithoutValues extends FakeNode {
  override async run(run: string, options: ReadOptions = {}): Promise<RunView> {
    const view = await super.run(run);
    const moduleList = view.moduleList.with(0, { ...view.moduleList[0]!, valuesUnavailable: true });
    if (options.partial !== true) requireValues(moduleList);
    return { ...view, moduleList };
  }
}

test('the CLI displays a run even if some output values are unavailable, and lists the missing ones', async (t) => {
  const cli = new TestBed(t);
  const { api } = await cli.serve(new NodeWithoutValues());
  const { runId } = await api.submit(fakeSpec({ fit: [], report: ['fit'] }));
  for (const command of ['runs view', 'runs view --strong', 'module list']) {
    const { code, stdout, stderr } = await cli.run([...command.split(' '), runId]);
    assert.equal(code, 1, command);
    assert.match(stdout, /report/);
    assert.match(stderr, /^The output values of fit are unavailable/);
  }
  assert.equal((await cli.run(['logs', runId])).code, 0);
});

/** Its run finishes after the first read, and only then lacks values. */
class NodeLosingValues extends NodeWithoutValues {
  override async run(run: string, options: ReadOptions = {}): Promise<RunView> {
    const view = await FakeNode.prototype.run.call(this, run);
    if (view.phase === 'succeeded') return super.run(run, options);
    setImmediate(() => this.play(run));
    return view;
  }
}

for (const command of ['wait', 'watch'])
  test(`runs ${command} fails if the finished run's output values are unavailable`, async (t) => {
    const cli = new TestBed(t);
    const { api } = await cli.serve(new NodeLosingValues());
    const { runId } = await api.submit(fakeSpec({ fit: [] }));
    const { code, stdout, stderr } = await cli.run(['runs', command, runId, '-o', 'json']);
    assert.match(stdout, /valuesUnavailable/);
    assert.match(stderr, /The output values of fit are unavailable/);
    assert.equal(code, 1);
  });
