/** The real notifier, which sends over HTTP and SMTP. */
import { ADDRESS_FORMS, isTeamsHook, parseAddress } from '../../../pipeline/text/notify-address.ts';
import type { Notification, Notifier, NotifyTarget, SendResult } from '../../../ports/notifier.ts';
import { sendStatus } from '../../repositories/io/forges/statuses.ts';
import { chatBody, ntfyBody, teamsBody, webhookBody } from './bodies.ts';
import { connectionFailure } from './connection-failure.ts';
import { bodyOf, messageOf } from './message.ts';
import { get, post } from './post.ts';

export const realNotifier: Notifier = {
  send: (target, notification, done) =>
    start((signal) => deliver(target, notification, signal), done),
  sendStatus: (target, report, done) => start((signal) => sendStatus(target, report, signal), done),
  ping: (url, done) => start((signal) => get(new URL(url), signal), done),
};

function start(
  attempt: (signal: AbortSignal) => Promise<SendResult>,
  done: (result: SendResult) => void,
): () => void {
  const controller = new AbortController();
  void attempt(controller.signal)
    .catch(connectionFailure)
    .then((result) => {
      if (!controller.signal.aborted) done(result);
    });
  return () => controller.abort();
}

async function deliver(
  { url, format }: NotifyTarget,
  notification: Notification,
  signal: AbortSignal,
): Promise<SendResult> {
  const address = parseAddress(url, format);
  if ('fault' in address)
    return { type: 'refused', error: `the address ${address.fault} (use ${ADDRESS_FORMS})` };
  const { id } = notification;
  if (address.format === 'email') {
    const { sendMail } = await import('./mail.ts');
    const message = messageOf(notification);
    const mail = { id, subject: `[Skein] ${message.title}`, text: `${bodyOf(message)}\n` };
    return sendMail(address, mail, signal);
  }
  const body =
    address.format === 'ntfy'
      ? ntfyBody(notification, address.topic)
      : address.format === 'slack'
        ? chatBody(notification)
        : (isTeamsHook(address.url.href) ? teamsBody : webhookBody)(notification);
  return post({ url: address.url, credentials: address.credentials, id, body }, signal);
}
