/**
 * Collects the paths in a tar stream of the ustar, pax or GNU format. The output of `tar -t` cannot
 * be used, because its escaping depends on the implementation and the locale.
 */
import { posix } from 'node:path';
import { Writable } from 'node:stream';

const BLOCK_BYTES = 512;
const EXTENSION_BYTES_MAX = 16 * 1024 * 1024;

export class TarNames extends Writable {
  /** The paths of all entries but directories. */
  readonly files: string[] = [];
  readonly folders: string[] = [];
  #pending: Buffer = Buffer.alloc(0);
  /** The number of bytes before the next header. */
  #skipped = 0;
  /** The fields that extension headers have set for the next entry. */
  readonly #fields = new Map<string, string>();

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error) => void) {
    const bytes = this.#pending.length === 0 ? chunk : Buffer.concat([this.#pending, chunk]);
    let at = this.#skipped;
    while (at + BLOCK_BYTES <= bytes.length) {
      const header = bytes.subarray(at, at + BLOCK_BYTES);
      const type = textAt(header, 156, 1);
      const isExtension = /[xgLK]/.test(type);
      const size = Number((isExtension ? undefined : this.#fields.get('size')) ?? sizeOf(header));
      if (!Number.isSafeInteger(size) || size < 0 || (isExtension && size > EXTENSION_BYTES_MAX))
        return done(new Error('it has an invalid header'));
      const start = at + BLOCK_BYTES;
      if (!isExtension) this.#addEntry(header, type);
      else if (start + size > bytes.length) break;
      else if (type === 'L') this.#fields.set('path', textAt(bytes, start, size));
      else if (type === 'x') this.#addFields(bytes.subarray(start, start + size));
      at = start + Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES;
    }
    this.#pending = bytes.subarray(at);
    this.#skipped = Math.max(0, at - bytes.length);
    done();
  }

  #addEntry(header: Buffer, type: string): void {
    const prefix = textAt(header, 257, 6) === 'ustar' ? textAt(header, 345, 155) : '';
    const name =
      this.#fields.get('GNU.sparse.name') ??
      this.#fields.get('path') ??
      `${prefix}/${textAt(header, 0, 100)}`;
    this.#fields.clear();
    const where = posix.resolve('/', name).slice(1);
    if (where !== '') (type === '5' ? this.folders : this.files).push(where);
  }

  /** Reads pax records, which have the form `LENGTH KEY=VALUE\n`. */
  #addFields(records: Buffer): void {
    for (let at = 0; at < records.length;) {
      const length = Number.parseInt(textAt(records, at, 20), 10);
      const record = /^\d+ ([^=]+)=([^]*)\n$/.exec(records.toString('utf8', at, at + length));
      if (record === null) return;
      this.#fields.set(record[1]!, record[2]!);
      at += length;
    }
  }
}

/** The size is octal text, or a binary number if its first bit is set. */
function sizeOf(header: Buffer): number {
  if (header[124] === 0x80) return Number(header.readBigUInt64BE(128));
  return Number.parseInt(textAt(header, 124, 12) || '0', 8);
}

function textAt(bytes: Buffer, start: number, length: number): string {
  const field = bytes.subarray(start, start + length);
  const end = field.indexOf(0);
  return field.toString('utf8', 0, end === -1 ? length : end);
}
