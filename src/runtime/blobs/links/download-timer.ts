/** Times the responses that arrive from each peer. Time without an open request does not count. */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { RECEIPT_BYTES_MAX, RECEIPT_EVERY_MS } from '../limits.ts';
import type { Receipt } from './rate-meter.ts';

interface Download {
  /** The IDs of the open requests. */
  readonly requests: Set<number>;
  /** The IDs of those that other work is blocked on, which the sender never holds back. */
  readonly urgent: Set<number>;
  since: number;
  bytes: number;
}

export type OnReceipt = (peer: NodeId, receipt: Receipt, isUrgent: boolean) => void;

export class DownloadTimer {
  readonly #downloads = new Map<NodeId, Download>();
  readonly #onReceipt: OnReceipt;

  constructor(onReceipt: OnReceipt) {
    this.#onReceipt = onReceipt;
  }

  /** Records that a request was sent, or has become urgent. */
  requested(peer: NodeId, id: number, isUrgent: boolean, now: number): void {
    const download = getOrCreate(this.#downloads, peer, (): Download => ({
      requests: new Set(),
      urgent: new Set(),
      since: now,
      bytes: 0,
    }));
    download.requests.add(id);
    if (!isUrgent) return;
    // The sender may have been holding back the other responses until now.
    if (download.urgent.size === 0) Object.assign(download, { since: now, bytes: 0 });
    download.urgent.add(id);
  }

  /** @param isLast Whether these bytes complete the response. */
  received(peer: NodeId, id: number, bytes: number, isLast: boolean, now: number): void {
    const download = this.#downloads.get(peer);
    if (download === undefined) return;
    download.bytes += bytes;
    const ms = Math.max(1, Math.round(now - download.since));
    const isDrained = isLast && download.requests.size === 1 && download.requests.has(id);
    if (isDrained || ms >= RECEIPT_EVERY_MS || download.bytes >= RECEIPT_BYTES_MAX) {
      this.#onReceipt(peer, { bytes: download.bytes, ms }, download.urgent.size > 0);
      Object.assign(download, { since: now, bytes: 0 });
    }
    if (isLast) this.ended(peer, id);
  }

  ended(peer: NodeId, id: number): void {
    const download = this.#downloads.get(peer);
    download?.requests.delete(id);
    download?.urgent.delete(id);
    if (download?.requests.size === 0) this.#downloads.delete(peer);
  }
}
