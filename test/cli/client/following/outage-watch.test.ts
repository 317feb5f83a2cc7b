import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import { OutageWatch } from '../../../../src/cli/client/following/outage-watch.ts';
import { SkeinError } from '../../../../src/errors.ts';

const countdown = (seconds: number): object => ({
  quorum: false,
  health: { code: 'no-quorum', summary: `This node takes over in ${seconds} seconds.` },
});

test('while following a run, the CLI reports a takeover countdown, a lost connection and recovery', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const answers = [
    countdown(7),
    countdown(6),
    new SkeinError('API_UNREACHABLE', 'no node answers'),
    { quorum: true, health: { code: 'taken-over' } },
  ];
  const call = <T>(): Promise<T> => {
    const answer = answers.shift();
    return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer as T);
  };
  const notices: string[] = [];
  const watch = new OutageWatch({ call }, (notice, isNews) => notices.push(`${isNews} ${notice}`));
  const second = async (): Promise<void> => {
    t.mock.timers.tick(1000);
    await settled();
  };
  watch.start();
  watch.heard();
  await second();
  assert.equal(answers.length, 4, 'the status is not requested while events arrive');
  for (let i = 0; i < 4; i++) await second();
  watch.stop();
  assert.deepEqual(notices, [
    'true This node takes over in 7 seconds.',
    'false This node takes over in 6 seconds.',
    'true Lost the connection to the node. Retrying; the run may continue elsewhere.',
    'true ',
  ]);
});
