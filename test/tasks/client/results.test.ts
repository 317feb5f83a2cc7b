import assert from 'node:assert/strict';
import test from 'node:test';
import { ClusterRun, type Origin } from '../../../src/tasks/client/cluster-run.ts';

const task = { kind: 'task', name: 'sum' } as const;
const map = { kind: 'map', name: 'sum', count: 1 } as const;

/** Reads the result of a succeeded run with one module, whose row of results has these fields. */
function resultWith(origin: Origin, row: object): Promise<unknown> {
  const name = origin.kind === 'map' ? 'sum[0]' : 'sum';
  const module = { name, phase: 'succeeded', item: null, items: null, values: {} };
  const view = { phase: 'succeeded', moduleList: [module] };
  const connection = {
    waiter: { wait: async () => ({ phase: view.phase, view }) },
    reader: { results: async () => ({ rows: [{ ...module, ...row }] }) },
  };
  return new ClusterRun(connection as never, 'abcd', origin).result();
}

test('tells a result that was not kept from undefined', async () => {
  for (const origin of [task, map, { kind: 'file' } as const])
    await assert.rejects(
      resultWith(origin, { valuesDropped: true }),
      /the result of "sum.* was not kept/,
    );
  assert.equal(await resultWith(task, { valuesDropped: false }), undefined);
});

test('a map ignores the value of a call that failed after it returned', async () => {
  assert.deepEqual(await resultWith(map, { phase: 'failed', values: { value: '1' } }), [undefined]);
});
