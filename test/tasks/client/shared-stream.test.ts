/** Tests when a call waits for the shared stream to open. */
import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import test, { type TestContext } from 'node:test';
import type { Client } from '../../../src/client/client.ts';
import { LINGER_MS, SharedStream } from '../../../src/tasks/client/shared-stream.ts';

type OnConnection = (isOpen: boolean, response?: object) => void;

/**
 * Returns a function that makes one call on a new connection of the same shared stream, and returns
 * whether the call had to wait for it.
 */
function newCaller(t: TestContext): (connection: 'opens' | 'fails' | 'hangs') => boolean {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const attempts: OnConnection[] = [];
  const subscribe = (_path: string, { onConnection }: { onConnection: OnConnection }): [] => {
    attempts.push(onConnection);
    return [];
  };
  const stream = new SharedStream({ subscribe } as unknown as Client);
  return (connection) => {
    const release = stream.hold('task');
    const waits = stream.opening !== undefined;
    const onConnection = attempts.pop();
    assert.ok(onConnection);
    if (connection === 'opens') onConnection(true, { socket: new Socket(), headers: {} });
    if (connection === 'fails') onConnection(false);
    release();
    t.mock.timers.tick(LINGER_MS);
    return waits;
  };
}

for (const connection of ['fails', 'hangs'] as const)
  test(`after the shared stream ${connection} while opening, calls do not wait until it has opened again`, (t) => {
    const call = newCaller(t);
    assert.equal(call(connection), true);
    assert.equal(call(connection), false);
    assert.equal(call('opens'), false);
    assert.equal(call('opens'), true);
  });
