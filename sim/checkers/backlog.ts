/**
 * L14: a node never has much more than one message waiting for a peer on the work channel. Otherwise keepalives and results
 * wait behind a large payload, and a payload that is larger than the queue never arrives.
 */
import { MESSAGE_BYTES_MAX } from '../../src/protocol/limits.ts';
import type { Report } from './checker.ts';

/** @param queuedBytes Bytes waiting on this link's work channel just after a message was queued. */
export function checkBacklog(report: Report, from: string, to: string, queuedBytes: number): void {
  if (queuedBytes > MESSAGE_BYTES_MAX)
    report('L14', `${from} has ${queuedBytes} bytes queued for ${to} on the work channel`);
}
