/**
 * Streams zip archives. Files are stored uncompressed: most large files are compressed already, and
 * the archive's length is then known in advance. Zip64 (APPNOTE 6.3.10) allows more than 65,535
 * files and more than 4 GiB.
 */
import { crc32 } from 'node:zlib';

export interface ZipEntry {
  /** The path with `/` as the separator. A directory ends with `/`. */
  readonly path: string;
  readonly size: number;
  /** The POSIX mode, including the file type bits. */
  readonly mode: number;
  readonly changed: Date;
  readonly open: () => Promise<AsyncIterable<Uint8Array>>;
}

/** Values from these limits upwards need zip64 fields. */
const MAX_32 = 0xffffffff;
const MAX_16 = 0xffff;
/**
 * The zip general-purpose flags: each file's CRC comes after its data, and file names are UTF-8.
 */
const FLAGS = 0x0808;
const VERSION = 20;
const VERSION_64 = 45;
const MADE_ON_UNIX = 0x0300;
const FOLDER = 0x10;
const TIME_BYTES = 9;

interface Written {
  readonly entry: ZipEntry;
  readonly offset: number;
  readonly crc: number;
}

/**
 * @throws Error if an entry does not have its declared size. The archive is truncated at that
 * point.
 */
export async function* zip(entries: readonly ZipEntry[]): AsyncGenerator<Uint8Array, void, void> {
  const written: Written[] = [];
  let offset = 0;
  for (const entry of entries) {
    const head = localHeader(entry);
    yield head;
    let crc = 0;
    let size = 0;
    for await (const bytes of await entry.open()) {
      crc = crc32(bytes, crc);
      size += bytes.byteLength;
      yield bytes;
    }
    if (size !== entry.size)
      throw new Error(`${entry.path} is ${size} bytes long, expected ${entry.size}`);
    const end = descriptor(entry, crc);
    yield end;
    written.push({ entry, offset, crc });
    offset += head.length + size + end.length;
  }
  const start = offset;
  for (const one of written) {
    const record = centralRecord(one);
    offset += record.length;
    yield record;
  }
  yield ending(written.length, start, offset - start);
}

/** Returns the length of the archive that `zip` produces for these entries. */
export function zipLength(entries: readonly ZipEntry[]): number {
  let offset = 0;
  let central = 0;
  for (const entry of entries) {
    central += centralRecord({ entry, offset, crc: 0 }).length;
    offset += localHeader(entry).length + entry.size + descriptor(entry, 0).length;
  }
  return offset + central + ending(entries.length, offset, central).length;
}

function localHeader(entry: ZipEntry): Buffer {
  const { path, size, changed } = entry;
  const name = Buffer.from(path);
  const isLong = size >= MAX_32;
  const extra = Buffer.concat([...(isLong ? [longNumbers(size, size)] : []), timeOf(changed)]);
  const head = Buffer.alloc(30);
  head.writeUInt32LE(0x04034b50, 0);
  head.writeUInt16LE(isLong ? VERSION_64 : VERSION, 4);
  head.writeUInt16LE(FLAGS, 6);
  head.writeUInt32LE(dosTime(changed), 10);
  if (isLong) head.fill(0xff, 18, 26);
  head.writeUInt16LE(name.length, 26);
  head.writeUInt16LE(extra.length, 28);
  return Buffer.concat([head, name, extra]);
}

function descriptor({ size }: ZipEntry, crc: number): Buffer {
  const isLong = size >= MAX_32;
  const bytes = Buffer.alloc(isLong ? 24 : 16);
  bytes.writeUInt32LE(0x08074b50, 0);
  bytes.writeUInt32LE(crc, 4);
  for (const at of [0, 1])
    if (isLong) bytes.writeBigUInt64LE(BigInt(size), 8 + 8 * at);
    else bytes.writeUInt32LE(size, 8 + 4 * at);
  return bytes;
}

function centralRecord({ entry, offset, crc }: Written): Buffer {
  const { path, size, mode, changed } = entry;
  const name = Buffer.from(path);
  const long = [...(size >= MAX_32 ? [size, size] : []), ...(offset >= MAX_32 ? [offset] : [])];
  const extra = Buffer.concat([
    ...(long.length > 0 ? [longNumbers(...long)] : []),
    timeOf(changed),
  ]);
  const version = long.length > 0 ? VERSION_64 : VERSION;
  const record = Buffer.alloc(46);
  record.writeUInt32LE(0x02014b50, 0);
  record.writeUInt16LE(MADE_ON_UNIX | VERSION_64, 4);
  record.writeUInt16LE(version, 6);
  record.writeUInt16LE(FLAGS, 8);
  record.writeUInt32LE(dosTime(changed), 12);
  record.writeUInt32LE(crc, 16);
  record.writeUInt32LE(Math.min(size, MAX_32), 20);
  record.writeUInt32LE(Math.min(size, MAX_32), 24);
  record.writeUInt16LE(name.length, 28);
  record.writeUInt16LE(extra.length, 30);
  record.writeUInt32LE(mode * 2 ** 16 + (path.endsWith('/') ? FOLDER : 0), 38);
  record.writeUInt32LE(Math.min(offset, MAX_32), 42);
  return Buffer.concat([record, name, extra]);
}

function longNumbers(...numbers: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 + 8 * numbers.length);
  bytes.writeUInt16LE(0x0001, 0);
  bytes.writeUInt16LE(8 * numbers.length, 2);
  for (const [at, number] of numbers.entries()) bytes.writeBigUInt64LE(BigInt(number), 4 + 8 * at);
  return bytes;
}

/**
 * Returns the zip extra field that holds the modification time in seconds since 1970. It is needed
 * because the standard DOS time field has a two-second resolution and no time zone.
 */
function timeOf(changed: Date): Buffer {
  const bytes = Buffer.alloc(TIME_BYTES);
  bytes.writeUInt16LE(0x5455, 0);
  bytes.writeUInt16LE(5, 2);
  bytes.writeUInt8(1, 4);
  bytes.writeInt32LE(Math.min(2 ** 31 - 1, Math.floor(changed.getTime() / 1000)), 5);
  return bytes;
}

function dosTime(time: Date): number {
  const year = Math.min(2107, Math.max(1980, time.getFullYear()));
  const day = ((year - 1980) << 9) | ((time.getMonth() + 1) << 5) | time.getDate();
  const clock = (time.getHours() << 11) | (time.getMinutes() << 5) | (time.getSeconds() >> 1);
  return day * 2 ** 16 + clock;
}

/**
 * Returns the records that end the archive.
 * @param size The size of the central directory, which starts at `offset`.
 */
function ending(count: number, offset: number, size: number): Buffer {
  const end = Buffer.alloc(22);
  end.writeUInt32LE(0x06054b50, 0);
  end.writeUInt16LE(Math.min(count, MAX_16), 8);
  end.writeUInt16LE(Math.min(count, MAX_16), 10);
  end.writeUInt32LE(Math.min(size, MAX_32), 12);
  end.writeUInt32LE(Math.min(offset, MAX_32), 16);
  if (count < MAX_16 && size < MAX_32 && offset < MAX_32) return end;
  const long = Buffer.alloc(56);
  long.writeUInt32LE(0x06064b50, 0);
  long.writeBigUInt64LE(44n, 4);
  long.writeUInt16LE(MADE_ON_UNIX | VERSION_64, 12);
  long.writeUInt16LE(VERSION_64, 14);
  for (const [at, number] of [count, count, size, offset].entries())
    long.writeBigUInt64LE(BigInt(number), 24 + 8 * at);
  const locator = Buffer.alloc(20);
  locator.writeUInt32LE(0x07064b50, 0);
  locator.writeBigUInt64LE(BigInt(offset + size), 8);
  locator.writeUInt32LE(1, 16);
  return Buffer.concat([long, locator, end]);
}
