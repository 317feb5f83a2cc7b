/**
 * The port that compresses data for slow links. Receivers verify digests themselves. The port only
 * guarantees that decompression never produces more bytes than the peer announced.
 */
export interface Compressor {
  /**
   * Compresses asynchronously, off the event loop if possible. `bytes` must not change until the
   * callback runs.
   * @param done Receives undefined if compression saves less than SAVING_MIN.
   */
  compress(bytes: Uint8Array, done: (compressed: Uint8Array | undefined) => void): void;
  /**
   * Reverses `compress`. It is synchronous because one piece takes a fraction of a millisecond.
   * @returns undefined if the input is corrupt or does not expand to `length` bytes.
   */
  decompress(compressed: Uint8Array, length: number): Uint8Array | undefined;
}

/**
 * The minimum fraction of bytes that compression must save. Below this, decompression costs the
 * receiver more than it gains.
 */
export const SAVING_MIN = 1 / 8;
