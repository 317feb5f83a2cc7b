/** A leader of a test cell, whose notifications and statuses are delivered at once. */
import type { Notification, SendResult, StatusReport } from '../../../../src/ports/notifier.ts';
import { decodeCommand, encodeCommand } from '../../../../src/protocol/command-codec.ts';
import type { Duty } from '../../../../src/runtime/leader/duties/duty.ts';
import {
  stamped,
  type Leadership,
  type Unstamped,
} from '../../../../src/runtime/leader/duties/leadership.ts';
import type { Schedules } from '../../triggers/runtime/schedules.ts';

const CHECK_MS = 5000;

export function leading(
  clock: Schedules,
  dutiesOf: (leadership: Leadership) => readonly Pick<Duty, 'tick'>[],
) {
  const { cell } = clock;
  const notifications: Notification[] = [];
  const statuses: StatusReport[] = [];
  const answers: ((result: SendResult) => void)[] = [];
  const into =
    <Sent>(list: Sent[]) =>
    (_target: unknown, sent: Sent, done: (result: SendResult) => void) => {
      list.push(sent);
      answers.push(done);
      return () => undefined;
    };
  const context = {
    init: { name: 'a', clusterName: 'lab' },
    timing: { stalledMs: 3 * CHECK_MS, electionMs: CHECK_MS },
    now: () => cell.now,
    after: () => ({ cancel: () => undefined }),
    defer: () => undefined,
    onStop: () => () => undefined,
    nameOf: (node: string) => node,
    ports: {
      clock: { wall: () => clock.wall },
      notifier: { send: into(notifications), sendStatus: into(statuses) },
      sealer: { open: (text: string) => text, keyId: () => 'key', earlierKeyIds: () => [] },
    },
  };
  const replica = {
    state: cell.state,
    mayPlan: () => true,
    stamp: () => cell.now,
    logNow: 0,
    wall: 0,
  };
  const propose = (unstamped: Unstamped, done?: (answer: object) => void): void => {
    const command = decodeCommand(encodeCommand(stamped(unstamped, replica)));
    // Every write may be sent twice.
    cell.apply(command);
    done?.({ reply: cell.apply(command) });
  };
  const duties = dutiesOf({ context, replica, propose } as unknown as Leadership);
  const pass = (ms: number): void => {
    for (let passed = 0; passed < ms; passed += CHECK_MS) {
      replica.logNow = cell.now += CHECK_MS;
      replica.wall = clock.wall += CHECK_MS;
      for (const duty of duties) duty.tick!(cell.now);
      for (const answer of answers.splice(0)) answer({ type: 'delivered' });
    }
  };
  return { notifications, statuses, pass };
}
