/**
 * Reads a tar stream of the ustar, pax or GNU format. The output of `tar -t` cannot be used, because
 * its escaping depends on the implementation and the locale.
 */
import { posix } from 'node:path';
import { Writable } from 'node:stream';

const BLOCK_BYTES = 512;
const EXTENSION_BYTES_MAX = 16 * 1024 * 1024;

export interface TarVisitor {
  /** Starts an entry. The path of the archive's root is ''. */
  entry(path: string, isDirectory: boolean): void;
  /** Receives the next bytes of the current entry. */
  content?(bytes: Buffer, isLast: boolean): void;
}

export class TarReader extends Writable {
  readonly #visitor: TarVisitor;
  /** The start of a header or an extension that is not complete yet. */
  #pending: Buffer = Buffer.alloc(0);
  /** The offset of the first pending byte. */
  #offset = 0;
  #contentEnd = 0;
  #nextHeader = 0;
  /** The fields that extension headers have set for the next entry. */
  readonly #fields = new Map<string, string>();

  constructor(visitor: TarVisitor) {
    super();
    this.#visitor = visitor;
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error) => void) {
    const bytes = this.#pending.length === 0 ? chunk : Buffer.concat([this.#pending, chunk]);
    const base = this.#offset;
    this.#passContent(bytes, 0);
    let at = this.#nextHeader - base;
    while (at + BLOCK_BYTES <= bytes.length) {
      const header = bytes.subarray(at, at + BLOCK_BYTES);
      const type = textAt(header, 156, 1);
      const isExtension = /[xgLK]/.test(type);
      const size = Number((isExtension ? undefined : this.#fields.get('size')) ?? sizeOf(header));
      if (!Number.isSafeInteger(size) || size < 0 || (isExtension && size > EXTENSION_BYTES_MAX))
        return done(new Error('it has an invalid header'));
      const start = at + BLOCK_BYTES;
      if (isExtension && start + size > bytes.length) break;
      if (isExtension) this.#addExtension(type, bytes.subarray(start, start + size));
      else {
        this.#addEntry(header, type);
        this.#contentEnd = base + start + size;
        this.#passContent(bytes, start);
      }
      at = start + Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES;
    }
    this.#nextHeader = base + at;
    this.#pending = bytes.subarray(at);
    this.#offset = base + bytes.length - this.#pending.length;
    done();
  }

  #passContent(bytes: Buffer, start: number): void {
    const end = this.#contentEnd - this.#offset;
    if (start < Math.min(end, bytes.length))
      this.#visitor.content?.(bytes.subarray(start, end), end <= bytes.length);
  }

  #addEntry(header: Buffer, type: string): void {
    const prefix = textAt(header, 257, 6) === 'ustar' ? textAt(header, 345, 155) : '';
    const name =
      this.#fields.get('GNU.sparse.name') ??
      this.#fields.get('path') ??
      `${prefix}/${textAt(header, 0, 100)}`;
    this.#fields.clear();
    this.#visitor.entry(posix.resolve('/', name).slice(1), type === '5');
  }

  #addExtension(type: string, body: Buffer): void {
    if (type === 'L') this.#fields.set('path', textAt(body, 0, body.length));
    if (type === 'x') this.#addFields(body);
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

/** Collects the paths in an archive. */
export class TarNames implements TarVisitor {
  /** The paths of all entries but directories. */
  readonly files: string[] = [];
  readonly folders: string[] = [];

  entry(path: string, isDirectory: boolean): void {
    if (path !== '') (isDirectory ? this.folders : this.files).push(path);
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
