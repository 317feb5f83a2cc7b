/** Sample notifications, and a promise around the real notifier. */
import { realNotifier } from '../../../../src/features/notifications/io/notifier.ts';
import type { Notification, SendResult } from '../../../../src/ports/notifier.ts';

export const DELIVERED = { type: 'delivered' };

export const failure: Notification = {
  id: '0123456789abcdef0123456789abcdef',
  cluster: 'lab',
  event: 'failure',
  at: Date.UTC(2026, 2, 1, 3, 0, 12),
  run: {
    id: '019c-run',
    shortId: 'a1b2',
    pipeline: 'raw → clean',
    trigger: 'nightly',
    startedBy: '',
    params: 'env=prod',
    durationMs: 12_000,
  },
  module: 'load[1]',
  step: '',
  node: 'anser',
  reason: 'load[1] failed',
  error: { code: 'MODULE_FAILED', message: 'exited with 3' },
  lastLines: 'copying\nno such table\n',
  failures: 1,
  holder: '',
};

const MARKUP =
  '<!channel> <@U1> @everyone <https://x.test|go> [go](https://x.test) ``` *b* & \u001b[31m\u001b]0;t\u0007\u202e\r\nBcc: x@x.test';

/** A failure with markup, control codes and a header in the texts that users control. */
export const marked: Notification = {
  ...failure,
  run: { ...failure.run!, pipeline: MARKUP, params: MARKUP },
  reason: MARKUP,
  lastLines: `${MARKUP}\n.\nQUIT`,
};

/** A failure whose texts are as long as they can be. */
export function filledWith(character: string): Notification {
  const text = character.repeat(1000 / character.length);
  const run = { ...failure.run!, pipeline: text.slice(0, 200), params: text };
  const error = { code: 'MODULE_FAILED', message: `${text.slice(2)}!` };
  return { ...failure, run, error, step: text, reason: text, lastLines: text };
}

export function send(url: string, notification = failure): Promise<SendResult> {
  return new Promise((resolve) =>
    realNotifier.send({ url, format: 'json' }, notification, resolve),
  );
}

export async function errorOf(url: string): Promise<string> {
  const result = await send(url);
  return result.type === 'delivered' ? 'delivered' : `${result.type}: ${result.error}`;
}
