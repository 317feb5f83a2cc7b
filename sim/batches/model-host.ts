/** The link of a modelled host. It sends one file at a time to each peer, and measures its rates. */
import { getOrCreate } from '../../src/core/lib/collections/get-or-create.ts';
import type { NodeId } from '../../src/core/lib/ids.ts';
import { BLOB_PIECE_BYTES } from '../../src/protocol/limits.ts';
import { PUSH_BYTES_MAX, RATE_RESPONSE_BYTES_MIN } from '../../src/runtime/blobs/limits.ts';
import { RateMeter } from '../../src/runtime/blobs/links/rate-meter.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { MBIT, type HostLinks, type Link } from '../ports/host-links.ts';
import type { BatchHost } from './cases.ts';

interface OutgoingFile {
  bytesLeft: number;
  readonly isMeasured: boolean;
  /** The file with the lowest rank is sent first. */
  readonly rank: () => number;
  readonly arrived: () => void;
}

export class ModelHost {
  readonly id: NodeId;
  readonly setup: BatchHost;
  readonly sent = new RateMeter();
  readonly received = new RateMeter();
  readonly #up: Link;
  readonly #down: Link;
  readonly #kernel: Kernel;
  readonly #links: HostLinks;
  readonly #outgoing = new Map<ModelHost, OutgoingFile[]>();

  constructor(id: NodeId, setup: BatchHost, kernel: Kernel, links: HostLinks) {
    this.id = id;
    this.setup = setup;
    this.#up = { bytesPerMs: setup.upMbit * MBIT };
    this.#down = { bytesPerMs: setup.downMbit * MBIT };
    this.#kernel = kernel;
    this.#links = links;
  }

  /** @returns A function that cuts the file short. */
  send(
    to: ModelHost,
    bytes: number,
    arrived: () => void,
    isWaitedFor = (): boolean => true,
  ): () => void {
    // Small files are pushed at once, and inputs that are fetched ahead yield to the rest.
    const rank = (): number => (bytes <= PUSH_BYTES_MAX ? 0 : isWaitedFor() ? 1 : 2);
    const files = getOrCreate(this.#outgoing, to, (): OutgoingFile[] => []);
    const file = { bytesLeft: bytes, isMeasured: bytes >= RATE_RESPONSE_BYTES_MIN, rank, arrived };
    files.push(file);
    if (files.length === 1) this.#sendPiece(to, files);
    return () => void (file.bytesLeft = 0);
  }

  #sendPiece(to: ModelHost, files: OutgoingFile[]): void {
    const file = files.sort((a, b) => a.rank() - b.rank())[0]!;
    const bytes = Math.min(file.bytesLeft, BLOB_PIECE_BYTES);
    const beganAt = this.#kernel.now;
    file.bytesLeft -= bytes;
    const passed = (): void => {
      const { now } = this.#kernel;
      if (file.isMeasured && bytes > 0) {
        this.sent.record(to.id, { bytes, ms: now - beganAt }, now);
        to.received.record(this.id, { bytes, ms: now - beganAt }, now);
      }
      const whole = file.bytesLeft === 0 ? files.shift() : undefined;
      if (files.length > 0) this.#sendPiece(to, files);
      whole?.arrived();
    };
    this.#links.send(files, [this.#up, to.#down], bytes, () =>
      this.#kernel.defer(undefined, passed),
    );
  }
}
