/**
 * Reassembles payloads from slices. The slices of a payload arrive in order on one channel; a
 * payload with a gap is dropped.
 */
import { concatBytes } from '../../core/lib/bytes.ts';

/**
 * The maximum number of incomplete payloads. The oldest is dropped first, and its sender retries.
 */
const PAYLOADS_MAX = 256;

interface Payload {
  readonly parts: number;
  readonly slices: Uint8Array[];
  bytes: number;
  /** Whether no slice has arrived since the last call to `dropIdle`. */
  isIdle: boolean;
}

export class Assembler {
  readonly #bytesMax: number;
  readonly #totalBytesMax: number;
  readonly #payloads = new Map<string, Payload>();

  /**
   * @param bytesMax The size limit of one payload.
   * @param totalBytesMax The combined size limit of all incomplete payloads. If a slice exceeds it,
   * that slice's payload is dropped.
   */
  constructor(bytesMax: number, totalBytesMax = Infinity) {
    this.#totalBytesMax = totalBytesMax;
    this.#bytesMax = bytesMax;
  }

  /** Adds a slice. Returns the whole payload after its last slice, and undefined otherwise. */
  add(key: string, part: number, parts: number, slice: Uint8Array): Uint8Array | undefined {
    if (parts === 1 && part === 0) return slice.length <= this.#bytesMax ? slice : undefined;
    if (part === 0) {
      this.#payloads.delete(key);
      this.#payloads.set(key, { parts, slices: [], bytes: 0, isIdle: false });
      this.#trim();
    }
    const payload = this.#payloads.get(key);
    if (payload === undefined) return undefined;
    payload.bytes += slice.length;
    if (
      payload.parts !== parts ||
      payload.slices.length !== part ||
      payload.bytes > this.#bytesMax ||
      this.#totalBytes() > this.#totalBytesMax
    ) {
      this.#payloads.delete(key);
      return undefined;
    }
    payload.slices.push(slice);
    payload.isIdle = false;
    if (payload.slices.length < parts) return undefined;
    this.#payloads.delete(key);
    return concatBytes(payload.slices);
  }

  /** Drops the payloads that have not grown since the last call, and returns how many remain. */
  dropIdle(): number {
    for (const [key, payload] of this.#payloads) {
      if (payload.isIdle) this.#payloads.delete(key);
      payload.isIdle = true;
    }
    return this.#payloads.size;
  }

  #totalBytes(): number {
    let total = 0;
    for (const { bytes } of this.#payloads.values()) total += bytes;
    return total;
  }

  #trim(): void {
    for (const key of this.#payloads.keys()) {
      if (this.#payloads.size <= PAYLOADS_MAX) return;
      this.#payloads.delete(key);
    }
  }
}
