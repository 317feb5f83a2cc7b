/**
 * The uplinks and downlinks of hosts, which all their connections share. As with TCP, streams get
 * equal parts of a link, and one that is limited elsewhere leaves the rest to the others (max-min
 * fairness). A slow receiver therefore takes little of a fast sender's uplink.
 */
import { getOrCreate } from '../../src/core/lib/collections/get-or-create.ts';
import type { Timer } from '../../src/ports/clock.ts';
import type { Kernel } from '../kernel/kernel.ts';

/** One direction of a host's link. Its rate may be changed at any time, and may be Infinity. */
export interface Link {
  bytesPerMs: number;
}

/** Converts Mbit/s to bytes per ms. */
export const MBIT = 125;
/** A frame with less time left has passed. This absorbs rounding errors. */
const ROUNDING_MS = 1e-6;

interface Stream {
  readonly links: readonly Link[];
  readonly frames: { bytesLeft: number; readonly passed: () => void }[];
  bytesPerMs: number;
}

export class HostLinks {
  readonly #kernel: Kernel;
  readonly #streams = new Map<object, Stream>();
  #advancedAt = 0;
  #timer: Timer | undefined;

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  isSending(stream: object): boolean {
    return this.#streams.has(stream);
  }

  /** Calls `passed` when the bytes have crossed the links, after the stream's earlier frames. */
  send(stream: object, links: readonly Link[], bytes: number, passed: () => void): void {
    this.#advance();
    const { frames } = getOrCreate(this.#streams, stream, (): Stream => ({
      links,
      frames: [],
      bytesPerMs: 0,
    }));
    frames.push({ bytesLeft: bytes, passed });
    if (frames.length === 1) this.#schedule();
  }

  #advance(): void {
    const elapsedMs = this.#kernel.now - this.#advancedAt;
    if (elapsedMs === 0) return;
    this.#advancedAt = this.#kernel.now;
    for (const { frames, bytesPerMs } of this.#streams.values())
      frames[0]!.bytesLeft -= bytesPerMs * elapsedMs;
  }

  #schedule(): void {
    this.#timer?.cancel();
    const streams = [...this.#streams.values()];
    if (streams.length === 0) return;
    shareLinks(streams);
    const nextMs = Math.min(...streams.map(timeLeftMs));
    this.#timer = this.#kernel.after(nextMs, undefined, () => this.#finishFrames());
  }

  #finishFrames(): void {
    this.#advance();
    for (const [key, stream] of this.#streams) {
      if (timeLeftMs(stream) > ROUNDING_MS) continue;
      stream.frames.shift()!.passed();
      if (stream.frames.length === 0) this.#streams.delete(key);
    }
    this.#schedule();
  }
}

function timeLeftMs({ frames, bytesPerMs }: Stream): number {
  return Math.max(0, frames[0]!.bytesLeft) / bytesPerMs;
}

/** Sets the rates of the streams, beginning with those on the link that has the least for each. */
function shareLinks(streams: readonly Stream[]): void {
  const used = new Map<Link, number>();
  for (let open = streams; open.length > 0;) {
    const counts = new Map<Link, number>();
    for (const { links } of open)
      for (const link of links) counts.set(link, (counts.get(link) ?? 0) + 1);
    const shareOf = (link: Link): number =>
      link.bytesPerMs === Infinity
        ? Infinity
        : (link.bytesPerMs - (used.get(link) ?? 0)) / counts.get(link)!;
    const tightest = [...counts.keys()].reduce((a, b) => (shareOf(b) < shareOf(a) ? b : a));
    const share = shareOf(tightest);
    for (const stream of open) {
      if (!stream.links.includes(tightest)) continue;
      stream.bytesPerMs = share;
      for (const link of stream.links) used.set(link, (used.get(link) ?? 0) + share);
    }
    open = open.filter(({ links }) => !links.includes(tightest));
  }
}
