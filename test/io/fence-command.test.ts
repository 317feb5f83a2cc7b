/** The fence command confirms that a node is off only by exiting successfully. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../src/core/lib/ids.ts';
import { fenceCommand } from '../../src/io/fence-command.ts';
import { lives, until } from '../executor/harness.ts';

function answerOf(command: string, timeoutMs?: number): Promise<{ isOff: boolean; said: string }> {
  const node = { nodeId: nodeId('12D3'), name: "o'brien $(date)", addresses: ['/ip4/10.0.0.7'] };
  return new Promise((resolve) => fenceCommand(command, timeoutMs)(node, resolve));
}

test('the fencing command receives node details in environment variables, and its last output line is reported', async () => {
  const command = 'echo first; echo "$SKEIN_FENCED_NODE $SKEIN_FENCED_ID $SKEIN_FENCED_ADDRESSES"';
  assert.deepEqual(await answerOf(command), {
    isOff: true,
    said: "o'brien $(date) 12D3 /ip4/10.0.0.7",
  });
});

test('a node is not confirmed as off if the fencing command fails or is missing', async () => {
  assert.deepEqual(await answerOf('echo no answer >&2; exit 3'), {
    isOff: false,
    said: 'no answer',
  });
  assert.equal((await answerOf('/nowhere/plug off')).isOff, false);
});

test('a fencing command that times out is killed along with its child processes [full]', async () => {
  const { isOff, said } = await answerOf('sleep 100 & echo $!; wait', 2000);
  assert.equal(isOff, false);
  assert.match(said, /^\d+$/);
  assert.ok(await until(() => !lives(Number(said))));
});
