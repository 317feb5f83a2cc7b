/** Tests when a node reports that it has reached none of its bootstrap addresses. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { Bootstrap } from '../../../../src/io/libp2p/discovery/bootstrap.ts';
import type { TransportLog } from '../../../../src/io/libp2p/transport-log.ts';
import type { Clock } from '../../../../src/ports/clock.ts';
import { NodeConditions } from '../../../../src/runtime/node-conditions.ts';

type Answer = 'refused' | 'key' | 'self' | 'peer';

/** Starts with one address for each answer. `dial` makes several attempts, and returns the conditions. */
function start(answers: readonly Answer[]) {
  const entries = answers.map((_answer, at) => `/ip4/127.0.0.1/tcp/${at + 1}`);
  const answerAt = (address: string): Answer => answers[entries.indexOf(address)]!;
  const timers: (() => void)[] = [];
  const conditions = new NodeConditions({ now: () => 0 }, { notify: () => undefined });
  const bootstrap = new Bootstrap({
    entries,
    conditions,
    clock: {
      setTimer: (_ms: number, fire: () => void) => void timers.push(fire),
    } as unknown as Clock,
    notes: { warn: () => undefined } as unknown as TransportLog,
    connectedAt: () => undefined,
    isConnected: () => false,
    isRejectedAt: (address) => answerAt(address) === 'key',
    dial: async (address) => {
      const failure = answerAt(address);
      return failure === 'peer' ? { peer: nodeId('other') } : { failure };
    },
  });
  bootstrap.start();
  const dial = async (): Promise<string[]> => {
    for (let attempt = 0; attempt < 4; attempt++) {
      for (const fire of timers.splice(0)) fire();
      await setImmediate();
    }
    return conditions.list().map(({ text }) => text);
  };
  return { bootstrap, dial };
}

test('a node names the bootstrap addresses that never answered, until it has met a peer', async () => {
  const { bootstrap, dial } = start(['self', 'refused', 'refused']);
  assert.deepEqual(await dial(), [
    'no node answers at the bootstrap addresses 127.0.0.1:2 and 127.0.0.1:3, so this node works alone',
  ]);
  bootstrap.peerUp();
  assert.deepEqual(await dial(), []);
});

test('a node has no condition if one bootstrap address answers, or if it has only its own', async () => {
  for (const answers of [['refused', 'peer'], ['refused', 'key'], ['self']] as const)
    assert.deepEqual(await start(answers).dial(), [], answers.join());
});
