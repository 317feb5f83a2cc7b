/** The JSON bodies of the formats that use HTTP. */
import type { Notification } from '../../../ports/notifier.ts';
import { CHAT_TEXT_BYTES_MAX, NTFY_TEXT_BYTES_MAX, TEAMS_CARD_BYTES_MAX } from './limits.ts';
import { bodyOf, messageOf, plainText } from './message.ts';

const ZERO_WIDTH_SPACE = '\u200b';

/** The body of a JSON webhook. The members up to `failures` are null if they do not apply. */
export function webhookBody(notification: Notification): object {
  const { id, event, at, cluster, run, error, failures, subject, unstarted, burst } = notification;
  const { summary } = notification;
  const message = messageOf(notification);
  const orNull = (text: string): string | null => (text === '' ? null : plainText(text));
  return {
    id,
    event,
    time: new Date(at).toISOString(),
    cluster,
    title: message.title,
    // A member named `text` would make a chat hook accept this body, which is not escaped for it.
    message: bodyOf(message),
    run: run
      ? {
          id: run.id,
          pipeline: orNull(run.pipeline),
          trigger: orNull(run.trigger),
          startedBy: orNull(run.startedBy),
          durationMs: run.durationMs,
        }
      : null,
    module: orNull(notification.module),
    step: orNull(notification.step),
    node: orNull(notification.node),
    reason: orNull(notification.reason),
    error: error ? { code: error.code, message: plainText(error.message) } : null,
    failures,
    ...(subject && {
      subject: {
        file: orNull(subject.file),
        branch: orNull(subject.branch),
        tag: orNull(subject.tag),
        commit: orNull(subject.commit),
        ...(subject.repository && { repository: plainText(subject.repository) }),
      },
    }),
    ...(unstarted && { trigger: plainText(unstarted.trigger) }),
    ...(unstarted?.cause && { cause: unstarted.cause }),
    ...(notification.problem !== undefined && { problem: notification.problem }),
    ...(burst !== undefined && { burst }),
    ...(summary && {
      summary: { count: summary.count, named: summary.named.map(({ label }) => plainText(label)) },
    }),
  };
}

/**
 * Teams accepts any JSON, but shows only an Adaptive Card. The members of a JSON webhook remain for
 * other workflows at the same hosts. Unlike a `TextBlock`, a `TextRun` has no Markdown.
 */
export function teamsBody(notification: Notification): object {
  const message = messageOf(notification);
  const row = (text: string, weight = 'Default'): object => ({
    type: 'RichTextBlock',
    spacing: 'None',
    inlines: [{ type: 'TextRun', text, weight }],
  });
  const rowText = JSON.stringify(row(''));
  const sizeOf = (text: string): number => Buffer.byteLength(text.replaceAll('\n', rowText));
  const lines = bodyOf(message, TEAMS_CARD_BYTES_MAX, sizeOf).split('\n').filter(Boolean);
  const body = [row(message.title, 'Bolder'), ...lines.map((line) => row(line))];
  const content = { type: 'AdaptiveCard', version: '1.2', body };
  return {
    ...webhookBody(notification),
    type: 'message',
    attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', content }],
  };
}

/** ntfy's priorities range from 1 to 5, and it shows a tag that names an emoji as that emoji. */
function ntfyStyle(event: Notification['event']): { priority: number; tags: string[] } {
  if (event === 'success' || event === 'recovery' || event === 'test')
    return { priority: 3, tags: ['white_check_mark'] };
  return { priority: 4, tags: [event === 'approval' ? 'raised_hand' : 'warning'] };
}

/** ntfy's clients show messages with the same `sequence_id` as one. */
export function ntfyBody(notification: Notification, topic: string): object {
  const message = messageOf(notification);
  // The server limits the whole request as well as the message, so escapes count.
  const sizeOf = (text: string): number => Buffer.byteLength(JSON.stringify(text)) - 2;
  return {
    topic,
    sequence_id: notification.id,
    title: message.title,
    message: bodyOf(message, NTFY_TEXT_BYTES_MAX, sizeOf),
    ...ntfyStyle(notification.event),
  };
}

/**
 * Slack shows `blocks`, in which `plain_text` has no markup. Compatible services show `text`, and
 * some always render it as Markdown, so it is one code block.
 */
export function chatBody(notification: Notification): object {
  const message = messageOf(notification);
  const title = escapeChat(message.title);
  const sizeOf = (text: string): number => Buffer.byteLength(escapeChat(text));
  const body = escapeChat(bodyOf(message, CHAT_TEXT_BYTES_MAX - Buffer.byteLength(title), sizeOf));
  const section = (text: string): object => ({
    type: 'section',
    text: { type: 'plain_text', text, emoji: false },
  });
  return {
    text: `\`\`\`\n${title}\n\n${body}\n\`\`\``,
    blocks: [section(title), section(body)],
    unfurl_links: false,
    unfurl_media: false,
  };
}

/**
 * Escapes Slack's control characters. An invisible character after each `@` and backtick prevents
 * mentions, and keeps the text from closing the code block.
 */
function escapeChat(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll(/[@`]/g, `$&${ZERO_WIDTH_SPACE}`);
}
