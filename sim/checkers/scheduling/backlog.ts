/**
 * Checks that send queues stay short. Otherwise keepalives and results would wait behind a large
 * payload, and a payload larger than the queue would never arrive.
 *
 * @invariant L14 Large payloads are sent once and with back-pressure: at most 4 MiB are queued for
 *   a peer on the `work` channel.
 */
import { MESSAGE_BYTES_MAX } from '../../../src/protocol/limits.ts';
import type { Report } from '../checker.ts';

/** @param queuedBytes Bytes waiting on this link's work channel just after a message was queued. */
export function checkBacklog(report: Report, from: string, to: string, queuedBytes: number): void {
  if (queuedBytes > MESSAGE_BYTES_MAX)
    report('L14', `${from} has ${queuedBytes} bytes queued for ${to} on the work channel`);
}
