/**
 * Relocates a dependency cache from one stable path to another, by replacing the directory's name in
 * its tar stream. Both names have the same length, so no size or offset changes. A checksum would,
 * so a file is changed only if it is text or has a format that is known to have none.
 */
import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { Transform } from 'node:stream';
import type { TarVisitor } from './tar-reader.ts';

/** Where a tar header has its checksum, which counts this field as spaces. */
const CHECKSUM_START = 148;
const CHECKSUM_END = 156;
/** The first bytes of a file that are kept to recognise its format and to compute its digests. */
const KEPT_BYTES_MAX = 16 * 1024 * 1024;
const DIGEST_ALGORITHMS = ['md5', 'sha1', 'sha256', 'sha512'];
const DIGESTS = /[0-9a-f]{32,}/g;
/** How a list of checksums begins, and a record that is preceded by its own. */
const LEADING_DIGEST = /^\n?[0-9a-f]{32}/;
const START_BYTES = 40;
/** Programs and object files, static libraries, Python's bytecode and Ninja's dependencies. */
// oxlint-disable-next-line no-control-regex
const FORMATS_WITHOUT_CHECKSUM = /^(?:\x7fELF|!<arch>\n|[^]{2}\r\n[\0-\x03]\0{3}|# ninjadeps\n)/;

interface Patch {
  readonly offset: number;
  readonly bytes: Buffer;
}

/** What has been read of one file. */
interface FileScan {
  readonly path: string;
  readonly chunks: Buffer[];
  size: number;
  /** The last bytes, which may begin a mention. */
  tail: Buffer;
  isBinary: boolean;
  isChanged: boolean;
}

/** First visits an archive to find what must change, and then changes it while it is unpacked. */
export class Relocation implements TarVisitor {
  readonly #from: Buffer;
  readonly #fromUtf16: Buffer;
  readonly #to: Buffer;
  /** Sorted by offset. */
  readonly #patches: Patch[] = [];
  /** The paths of the files that change, by each of their digests. */
  readonly #changedByDigest = new Map<string, string>();
  readonly #listedDigests = new Set<string>();
  #unsafe: string | undefined;
  #file = newScan('');

  /** Takes the names of the two directories. */
  constructor(from: string, to: string) {
    this.#from = Buffer.from(from);
    this.#fromUtf16 = Buffer.from(from, 'utf16le');
    this.#to = Buffer.from(to);
  }

  /** Returns the path of a file that relocation could damage or would miss, if there is one. */
  unsafeFile(): string | undefined {
    if (this.#unsafe !== undefined) return this.#unsafe;
    for (const [digest, path] of this.#changedByDigest)
      if (this.#listedDigests.has(digest)) return path;
    return undefined;
  }

  /** Returns the stream that changes the visited archive. */
  patching(): Transform {
    const patches = this.#patches;
    let next = 0;
    let offset = 0;
    return new Transform({
      transform(chunk: Buffer, _encoding, done): void {
        const end = offset + chunk.length;
        for (; next < patches.length && patches[next]!.offset < end; next++) {
          const { offset: start, bytes } = patches[next]!;
          bytes.copy(chunk, Math.max(0, start - offset), Math.max(0, offset - start));
          if (start + bytes.length > end) break;
        }
        offset = end;
        done(null, chunk);
      },
    });
  }

  /** A header has the name of its entry and the target of a symlink. */
  header(block: Buffer, offset: number): void {
    if (!block.includes(this.#from)) return;
    const bytes = Buffer.from(block);
    for (const at of positionsOf(this.#from, block)) this.#to.copy(bytes, at);
    const sum = bytes.fill(' ', CHECKSUM_START, CHECKSUM_END).reduce((all, one) => all + one, 0);
    bytes.write(`${sum.toString(8).padStart(6, '0')}\0`, CHECKSUM_START);
    this.#patches.push({ offset, bytes });
  }

  extension(body: Buffer, offset: number): void {
    this.#replaceIn(body, offset);
  }

  entry(path: string): void {
    this.#file = newScan(path);
  }

  content(bytes: Buffer, offset: number, isLast: boolean): void {
    const file = this.#file;
    const joined = file.size === 0 ? bytes : Buffer.concat([file.tail, bytes]);
    // A mention that lies wholly in the tail has been replaced already.
    const start = Math.max(0, file.tail.length - this.#from.length + 1);
    const found = this.#replaceIn(joined.subarray(start), offset - file.tail.length + start);
    file.isChanged ||= found > 0;
    file.isBinary ||= bytes.includes(0);
    if (file.isBinary && joined.includes(this.#fromUtf16)) this.#unsafe ??= file.path;
    if (file.size < KEPT_BYTES_MAX) file.chunks.push(bytes);
    file.size += bytes.length;
    file.tail = joined.subarray(-this.#fromUtf16.length);
    if (isLast) this.#endFile(file);
  }

  /** Returns the number of mentions. */
  #replaceIn(bytes: Buffer, offset: number): number {
    const positions = positionsOf(this.#from, bytes);
    for (const at of positions) this.#patches.push({ offset: offset + at, bytes: this.#to });
    return positions.length;
  }

  #endFile({ path, chunks, isBinary, isChanged }: FileScan): void {
    const start = Buffer.concat(chunks, START_BYTES).toString('latin1');
    const hasChecksums = LEADING_DIGEST.test(start);
    if (hasChecksums)
      for (const [digest] of Buffer.concat(chunks).toString('latin1').matchAll(DIGESTS))
        this.#listedDigests.add(digest);
    if (!isChanged) return;
    const isContentAddressed = posix.basename(path).search(DIGESTS) !== -1;
    const isUnknownFormat = isBinary && !FORMATS_WITHOUT_CHECKSUM.test(start);
    if (hasChecksums || isContentAddressed || isUnknownFormat) this.#unsafe ??= path;
    else
      for (const algorithm of DIGEST_ALGORITHMS)
        this.#changedByDigest.set(digestOf(algorithm, chunks), path);
  }
}

function newScan(path: string): FileScan {
  return { path, chunks: [], size: 0, tail: Buffer.alloc(0), isBinary: false, isChanged: false };
}

function positionsOf(needle: Buffer, bytes: Buffer): number[] {
  const positions: number[] = [];
  for (let at = bytes.indexOf(needle); at !== -1; at = bytes.indexOf(needle, at + needle.length))
    positions.push(at);
  return positions;
}

function digestOf(algorithm: string, chunks: readonly Buffer[]): string {
  const hash = createHash(algorithm);
  for (const chunk of chunks) hash.update(chunk);
  return hash.digest('hex');
}
