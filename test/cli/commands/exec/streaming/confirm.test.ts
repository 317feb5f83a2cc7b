/** Tests that `skein exec` lets the cluster drop an item's files only once they are durable here. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  confirmRest,
  syncSaved,
  type BatchReceiver,
} from '../../../../../src/cli/commands/exec/streaming/confirm.ts';
import { isSkeinError } from '../../../../../src/errors.ts';

const RUN = 'run';
const SYNCED = ['results', 'record'] as const;

/**
 * Returns the receiver of a run with three items that await confirmation. It has saved the first,
 * lacks the second, and has recorded a failure of the third, which has succeeded in the cluster.
 * @param failing The sync that fails.
 */
function newReceiver(failing?: (typeof SYNCED)[number]) {
  const steps: string[] = [];
  const confirmations: unknown[] = [];
  const syncOf = (what: string) => async (): Promise<void> => {
    steps.push(`syncing ${what}`);
    await nextTurn();
    if (what === failing) throw new Error('EIO');
    steps.push(`synced ${what}`);
  };
  const names = ['saved', 'unsaved', 'overruled'];
  const awaiting = names.map((name, at) => ({ name, module: at + 1, hasSucceeded: true }));
  const tasks = names.map((module, number) => ({ module, number }));
  const call = (route: string, { body }: { readonly body?: unknown }): Promise<unknown> => {
    if (route.startsWith('GET ')) return Promise.resolve({ awaiting });
    steps.push('confirming');
    confirmations.push(body);
    return Promise.resolve({});
  };
  const receiver = {
    io: { stdout: {} },
    client: { call },
    delivery: { sync: syncOf('results') },
    batch: {
      journal: { sync: syncOf('record') },
      runs: new Map([[RUN, { requestKey: 'key', layout: { tasks } }]]),
      ended: new Map([
        [0, { runId: RUN, hasSucceeded: true }],
        [2, { runId: RUN, hasSucceeded: false }],
      ]),
    },
  } as unknown as BatchReceiver;
  return { receiver, steps, confirmations };
}

test("confirms an item only after its results and then the batch's record are synced", async () => {
  const { receiver, steps } = newReceiver();
  await confirmRest(receiver, RUN);
  assert.deepEqual(steps, [
    'syncing results',
    'synced results',
    'syncing record',
    'synced record',
    'confirming',
  ]);
});

test('confirms only the items whose current results are saved', async () => {
  const { receiver, confirmations } = newReceiver();
  await confirmRest(receiver, RUN);
  assert.deepEqual(confirmations, [
    { requestKey: 'key', items: [{ module: 1, hasSucceeded: true }] },
  ]);
});

test("confirms nothing if the results or the batch's record cannot be synced", async () => {
  for (const failing of SYNCED) {
    const { receiver, steps } = newReceiver(failing);
    await confirmRest(receiver, RUN);
    assert.equal(steps.at(-1), `syncing ${failing}`);
    await assert.rejects(
      syncSaved(receiver),
      (error) => isSkeinError(error, 'OPTION_INVALID') && error.message.includes('EIO'),
    );
  }
});
