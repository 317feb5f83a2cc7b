/**
 * Finds a directory's name in the compressed and encoded files of a cache, so that the cache gets
 * that directory again. A mention that it misses leads to no directory, never to another module's.
 */
import zlib from 'node:zlib';
import { tryOr } from '../../errors.ts';
import type { TarVisitor } from './tar-entries.ts';

/** Larger files are not examined, because they would block the supervisor for too long. */
const FILE_BYTES_MAX = 4 * 1024 * 1024;
const INFLATED_BYTES_MAX = 32 * 1024 * 1024;
/** A compressed stream may follow a header of this length, as in ccache. */
const HEADER_BYTES_MAX = 256;
const GZIP_MARK = Buffer.from('1f8b08', 'hex');
const ZSTD_MARK = Buffer.from('28b52ffd', 'hex');
const ZLIB_MARKS = new Set(['7801', '785e', '789c', '78da']);

export class EncodedMentions implements TarVisitor {
  isFound = false;
  readonly #spellings: readonly Buffer[];
  #chunks: Buffer[] = [];
  #size = 0;

  constructor(name: string) {
    const inBase64 = [0, 1, 2].map((skipped) =>
      Buffer.from(name.slice(skipped))
        .toString('base64')
        .replace(/.{2,3}=+$/, ''),
    );
    const texts = [name, Buffer.from(name).toString('hex'), ...inBase64];
    this.#spellings = [...texts.map((text) => Buffer.from(text)), Buffer.from(name, 'utf16le')];
  }

  entry(): void {
    this.#chunks = [];
    this.#size = 0;
  }

  content(bytes: Buffer): void {
    this.#size += bytes.length;
    if (!this.#isSkipped) this.#chunks.push(bytes);
  }

  end(): void {
    if (this.#isSkipped || this.#size === 0) return;
    const file = Buffer.concat(this.#chunks);
    this.isFound = this.#isIn(file) || this.#isIn(tryOr(() => inflated(file), undefined));
  }

  get #isSkipped(): boolean {
    return this.isFound || this.#size > FILE_BYTES_MAX;
  }

  #isIn(bytes: Buffer | undefined): boolean {
    return bytes !== undefined && this.#spellings.some((spelling) => bytes.includes(spelling));
  }
}

/** Throws if the file only looks compressed. */
function inflated(file: Buffer): Buffer | undefined {
  const options = { maxOutputLength: INFLATED_BYTES_MAX };
  const header = file.subarray(0, HEADER_BYTES_MAX);
  if (ZLIB_MARKS.has(header.toString('hex', 0, 2))) return zlib.inflateSync(file, options);
  const gzipAt = header.indexOf(GZIP_MARK);
  if (gzipAt !== -1) return zlib.gunzipSync(file.subarray(gzipAt), options);
  const zstdAt = header.indexOf(ZSTD_MARK);
  return zstdAt === -1 ? undefined : zlib.zstdDecompressSync(file.subarray(zstdAt), options);
}
