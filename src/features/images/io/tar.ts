/** Reads the index of a tar file, and writes tar headers. It covers what image archives use. */
import type { FileHandle } from 'node:fs/promises';
import { posix } from 'node:path';

const BLOCK_BYTES = 512;
/** An archive has a few entries for each layer. */
const ENTRIES_MAX = 10_000;
const EXTENDED_HEADER_BYTES_MAX = 64 * 1024;
/** The smallest size that does not fit into the 11 octal digits of a header. */
const OCTAL_LIMIT = 8 ** 11;

/** The size of the largest manifest or configuration, which are read into memory. */
export const JSON_BYTES_MAX = 16 * 1024 * 1024;
/** The total size of an archive's JSON files. */
const DOCUMENTS_BYTES_MAX = 16 * JSON_BYTES_MAX;

/** The two empty blocks that end an archive. */
export const TAR_END = Buffer.alloc(2 * BLOCK_BYTES);

export interface TarEntry {
  readonly offset: number;
  readonly size: number;
}

export interface TarContents {
  /** Where each file's content is, by path. A link to a file counts as that file. */
  readonly entries: ReadonlyMap<string, TarEntry>;
  /** The content of the files that look like JSON, by path. */
  readonly documents: ReadonlyMap<string, Buffer>;
}

/** Reads a range of an archive. Each range begins at or after the end of the previous one. */
type ReadRange = (range: TarEntry) => Promise<Buffer>;

export function scanTarFile(file: FileHandle): Promise<TarContents> {
  return scan((range) => readEntry(file, range));
}

/** Reads a stream to its end, without storing the layers. */
export async function scanTarStream(stream: AsyncIterable<Buffer>): Promise<TarContents> {
  const source = stream[Symbol.asyncIterator]();
  let piece: Buffer = Buffer.alloc(0);
  let start = 0;
  try {
    return await scan(async ({ offset, size }) => {
      const found: Buffer[] = [];
      for (;;) {
        const end = start + piece.byteLength;
        if (end > offset)
          found.push(piece.subarray(Math.max(0, offset - start), offset + size - start));
        if (end >= offset + size) return Buffer.concat(found);
        const next = await source.next();
        if (next.done === true) throw new Error('the archive is truncated');
        piece = next.value;
        start = end;
      }
    });
  } finally {
    // The writer cannot exit until its output has been read.
    while ((await source.next()).done !== true) continue;
  }
}

async function scan(read: ReadRange): Promise<TarContents> {
  const entries = new Map<string, TarEntry>();
  const documents = new Map<string, Buffer>();
  let documentBytes = 0;
  const links = new Map<string, string>();
  let extended = '';
  for (let offset = 0, count = 0; ; count++) {
    if (count > ENTRIES_MAX) throw new Error(`the archive has over ${ENTRIES_MAX} entries`);
    const header = await read({ offset, size: BLOCK_BYTES });
    if (header[0] === 0) break;
    offset += BLOCK_BYTES;
    const size = Number(/^\d+ size=(\d+)$/m.exec(extended)?.[1] ?? sizeOf(header));
    if (!Number.isSafeInteger(size) || size < 0) throw new Error('the archive is not a tar file');
    const prefix = textOf(header, 257, 6) === 'ustar' ? textOf(header, 345, 155) : '';
    const path = posix.join(prefix, textOf(header, 0, 100));
    const type = textOf(header, 156, 1);
    const target = textOf(header, 157, 100);
    if (type === '0' || type === '') {
      entries.set(path, { offset, size });
      const document = await readDocument(read, { offset, size });
      if (document !== undefined) documents.set(path, document);
      documentBytes += document?.byteLength ?? 0;
      if (documentBytes > DOCUMENTS_BYTES_MAX)
        throw new Error(`the archive has over ${DOCUMENTS_BYTES_MAX} bytes of JSON`);
    }
    if (type === '1') links.set(path, posix.normalize(target));
    if (type === '2') links.set(path, posix.join(posix.dirname(path), target));
    // A PAX header holds the size of the next entry if that has 8 GiB or more.
    const isExtended = type === 'x' && size <= EXTENDED_HEADER_BYTES_MAX;
    extended = isExtended ? (await read({ offset, size })).toString() : '';
    offset += size + tarPadding(size).byteLength;
  }
  for (const [path, target] of links) {
    const entry = entries.get(target);
    if (entry !== undefined) entries.set(path, entry);
  }
  return { entries, documents };
}

async function readDocument(
  read: ReadRange,
  { offset, size }: TarEntry,
): Promise<Buffer | undefined> {
  if (size === 0 || size > JSON_BYTES_MAX) return undefined;
  const first = await read({ offset, size: 1 });
  if (!/[{[\s]/.test(first.toString())) return undefined;
  return Buffer.concat([first, await read({ offset: offset + 1, size: size - 1 })]);
}

export async function readEntry(file: FileHandle, { offset, size }: TarEntry): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(size), 0, size, offset);
  if (bytesRead < size) throw new Error('the archive is truncated');
  return buffer;
}

function textOf(header: Buffer, offset: number, length: number): string {
  return header.toString('utf8', offset, offset + length).split('\0')[0]!;
}

/** A size is octal text, or binary if its first bit is set. */
function sizeOf(header: Buffer): number {
  if (header[124] === 0x80) return Number(header.readBigUInt64BE(128));
  return Number.parseInt(textOf(header, 124, 12), 8);
}

/** Returns the header of a regular file, whose name has at most 100 bytes. */
export function tarHeader(name: string, size: number): Buffer {
  const header = Buffer.alloc(BLOCK_BYTES);
  header.write(name, 0);
  header.write('0000644', 100);
  for (const offset of [108, 116, 136]) header.write('0000000', offset);
  if (size < OCTAL_LIMIT) header.write(size.toString(8).padStart(11, '0'), 124);
  else {
    header[124] = 0x80;
    header.writeBigUInt64BE(BigInt(size), 128);
  }
  // The checksum counts its own field as spaces.
  header.write('        0', 148);
  header.write('ustar  ', 257);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  header.write(`${checksum.toString(8).padStart(6, '0')}\0`, 148);
  return header;
}

/** Returns the bytes that fill the last block of a file of this size. */
export function tarPadding(size: number): Buffer {
  return Buffer.alloc((BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES);
}
