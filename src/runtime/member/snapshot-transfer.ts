/**
 * Transfers snapshots from the leader to members that have fallen too far behind. Slices are sent
 * one at a time on the bulk channel, and each reply names the next offset, so a lost slice is
 * resent and a transfer resumes after a reconnect.
 */
import { wholeBytesReader, type Bytes } from '../../core/lib/patched-bytes.ts';
import type { CellId, LogIndex, MemberId, NodeId } from '../../core/lib/ids.ts';
import { nodeOfMember } from '../../core/lib/ids.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import { encodeBulk } from '../../protocol/bulk-codec.ts';
import { SNAPSHOT_BYTES_MAX, SNAPSHOT_CHUNK_BYTES } from '../../protocol/limits.ts';
import type { BulkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from './replica.ts';
import type { Routine } from '../routine.ts';
import type { Snapshot } from '../storage/snapshot-file.ts';

/**
 * The minimum delay before an unacknowledged slice is resent. On a slow link, the delay grows to
 * three times the previous slice's round trip. Resending sooner would queue duplicates, which slow
 * down every later slice.
 */
const RESEND_MS = 1000;
const RESEND_MAX_MS = 5000;
const RESEND_FACTOR = 3;
/**
 * A transfer is abandoned after this long without progress. The Raft core requests a new one when
 * the follower responds again.
 */
const GIVE_UP_MS = 10_000;

type SnapshotSlice = Extract<BulkMessage, { type: 'snapshot' }>;

interface Sending {
  readonly meta: SnapshotMeta;
  readonly sizes: readonly number[];
  readonly stream: SectionStream;
  offset: number;
  sentAt: number;
  progressedAt: number;
  resendMs: number;
}

export class SnapshotSender {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #sending = new Map<MemberId, Sending>();
  /** Members whose snapshot is still being encoded. */
  readonly #encodingFor = new Set<MemberId>();
  readonly #resends: Routine;

  constructor(context: NodeContext, replica: Replica) {
    this.#context = context;
    this.#replica = replica;
    this.#resends = context.routine(
      () => RESEND_MS / 2,
      () => this.#resend(),
    );
  }

  stop(): void {
    this.#resends.cancel();
    this.#encodingFor.clear();
    this.#sending.clear();
  }

  send(to: MemberId): void {
    const current = this.#sending.get(to);
    if (
      this.#encodingFor.has(to) ||
      (current !== undefined && this.#context.now() - current.progressedAt < GIVE_UP_MS)
    )
      return;
    this.#encodingFor.add(to);
    this.#replica.capture((snapshot) => {
      if (this.#encodingFor.delete(to) && this.#replica.leads) this.#begin(to, snapshot);
    });
  }

  #begin(to: MemberId, { meta, sections }: Snapshot<Bytes>): void {
    const now = this.#context.now();
    const sizes = sections.map((section) => section.length);
    const stream = new SectionStream(sections);
    const sending: Sending = {
      meta,
      sizes,
      stream,
      offset: 0,
      sentAt: now,
      progressedAt: now,
      resendMs: RESEND_MS,
    };
    this.#sending.set(to, sending);
    this.#resends.wake();
    this.#sendSlice(to, sending);
  }

  answered(from: MemberId, index: LogIndex, next: number): void {
    const sending = this.#sending.get(from);
    if (sending === undefined || sending.meta.index !== index) return;
    if (next < 0 || next >= sending.stream.length) {
      this.#sending.delete(from);
      return;
    }
    const now = this.#context.now();
    if (next <= sending.offset && now - sending.sentAt < sending.resendMs) return; // Ignore a duplicate reply.
    sending.resendMs = Math.min(
      RESEND_MAX_MS,
      Math.max(RESEND_MS, RESEND_FACTOR * (now - sending.progressedAt)),
    );
    sending.offset = next;
    sending.progressedAt = now;
    this.#sendSlice(from, sending);
  }

  #sendSlice(to: MemberId, sending: Sending): void {
    sending.sentAt = this.#context.now();
    const { cell, self, raft } = this.#replica;
    const bytes = sending.stream.read(sending.offset, SNAPSHOT_CHUNK_BYTES);
    const message: SnapshotSlice = {
      type: 'snapshot',
      cell,
      from: self,
      to,
      term: raft.term,
      meta: sending.meta,
      sections: sending.sizes,
      offset: sending.offset,
      bytes,
    };
    this.#context.ports.transport.send(nodeOfMember(to), 'bulk', encodeBulk(message));
  }

  /** Resends overdue slices and drops stalled transfers. Returns whether any transfer remains. */
  #resend(): boolean {
    const now = this.#context.now();
    for (const [to, sending] of this.#sending) {
      if (!this.#replica.leads || now - sending.progressedAt >= GIVE_UP_MS)
        this.#sending.delete(to);
      else if (now - sending.sentAt >= sending.resendMs) this.#sendSlice(to, sending);
    }
    return this.#sending.size > 0;
  }
}

interface Receiving {
  readonly key: string;
  /** It has the size of the whole snapshot. Its memory is taken only as it is filled. */
  readonly stream: Uint8Array;
  received: number;
}

export class SnapshotReceiver {
  readonly #context: NodeContext;
  readonly #cell: CellId;
  readonly #self: MemberId;
  #receiving: Receiving | undefined;

  constructor(context: NodeContext, cell: CellId, self: MemberId) {
    this.#context = context;
    this.#cell = cell;
    this.#self = self;
  }

  /**
   * Handles a slice.
   * @param appliedIndex The index already applied locally.
   * @returns The snapshot, once its last slice has arrived.
   */
  receive(from: NodeId, message: SnapshotSlice, appliedIndex: number): Snapshot | undefined {
    const total = message.sections.reduce((sum, size) => sum + size, 0);
    if (
      message.meta.index <= appliedIndex ||
      total > SNAPSHOT_BYTES_MAX ||
      message.sections.length === 0
    ) {
      this.#reply(from, message, -1);
      return undefined;
    }
    const key = `${message.from} ${message.meta.index} ${message.meta.term} ${total}`;
    if (this.#receiving?.key !== key)
      this.#receiving = { key, stream: new Uint8Array(total), received: 0 };
    const receiving = this.#receiving;
    if (
      message.offset === receiving.received &&
      receiving.received + message.bytes.length <= total
    ) {
      receiving.stream.set(message.bytes, receiving.received);
      receiving.received += message.bytes.length;
    }
    this.#reply(from, message, receiving.received);
    if (receiving.received < total) return undefined;
    this.#receiving = undefined;
    return {
      meta: message.meta,
      sections: split(receiving.stream, message.sections),
    };
  }

  #reply(to: NodeId, message: SnapshotSlice, next: number): void {
    const reply: BulkMessage = {
      type: 'snapshotReply',
      cell: this.#cell,
      from: this.#self,
      to: message.from,
      index: message.meta.index,
      next,
    };
    this.#context.ports.transport.send(to, 'bulk', encodeBulk(reply));
  }
}

/** Reads sections as one stream. Joining hundreds of MB at once would cost the leader a heartbeat. */
class SectionStream {
  readonly length: number;
  readonly #sections: readonly Bytes[];

  constructor(sections: readonly Bytes[]) {
    this.#sections = sections;
    this.length = sections.reduce((sum, { length }) => sum + length, 0);
  }

  read(offset: number, lengthMax: number): Uint8Array {
    const bytes = new Uint8Array(Math.min(lengthMax, this.length - offset));
    const whole = wholeBytesReader();
    let start = -offset;
    for (const section of this.#sections) {
      if (start >= bytes.length) break;
      if (start + section.length > 0) {
        const part = whole(section).subarray(
          Math.max(0, -start),
          Math.min(section.length, bytes.length - start),
        );
        bytes.set(part, Math.max(0, start));
      }
      start += section.length;
    }
    return bytes;
  }
}

function split(stream: Uint8Array, sizes: readonly number[]): Uint8Array[] {
  let at = 0;
  return sizes.map((size) => {
    const section = stream.subarray(at, at + size);
    at += size;
    return section;
  });
}
