/**
 * The format of a backup file: a signature line, then records. A record is a type byte, a length of
 * six bytes (big-endian) and that many bytes of content. The last record is the SHA-256 digest of
 * everything before its content, so truncation and corruption are always detected.
 */
import { createHash } from 'node:crypto';
import { errorCodes, SkeinError, type ErrorCode } from '../../errors.ts';

const SIGNATURE_PREFIX = 'skein backup ';
const SIGNATURE = Buffer.from(`${SIGNATURE_PREFIX}1\n`);
const LENGTH_BYTES = 6;
/** The size limit of a record that is read into memory, which is every type except `blob`. */
const RECORD_BYTES_MAX = 1024 ** 3;

/** The position in this list is the type byte, so only append to it. */
const recordTypes = [
  /** A section of the state's snapshot. The first one is the header. */
  'section',
  /** The CID of the blob in the next record. */
  'cid',
  'blob',
  /** An empty record that keeps the connection alive while the node fetches a blob. */
  'padding',
  /** The JSON of the error that aborted the backup. */
  'error',
  /** The JSON of a `BackupSummary`. */
  'summary',
  'digest',
] as const;

type RecordType = (typeof recordTypes)[number];

export interface BackupSummary {
  readonly clusterName: string;
  /** When the state was captured, in ISO 8601 format. */
  readonly createdAt: string;
  /** The version of Skein that wrote the backup. */
  readonly version: string;
  readonly runs: number;
  readonly files: number;
  /** The total size of the files. */
  readonly bytes: number;
  /** The number of files that runs or triggers refer to but no reachable node has. */
  readonly missingFiles: number;
  /** How many of the missing files are past their retention. It is absent if there are none. */
  readonly expiredFiles?: number;
  /** How many of the missing files had only damaged or unreadable copies. It is absent if none. */
  readonly damagedFiles?: number;
  /** The number of runs whose summaries are in missing files. It is absent if there are none. */
  readonly missingSummaries?: number;
  /** The names of the nodes that were unreachable, and so may have the missing files. */
  readonly unreachableNodes: readonly string[];
  /** Whether the node had no quorum, so that its state may have been out of date. */
  readonly stale: boolean;
}

export interface BackupRecord {
  readonly type: RecordType;
  readonly size: number;
  readonly content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

/** A record whose content is in memory. */
interface WholeRecord extends BackupRecord {
  readonly content: readonly Uint8Array[];
}

/** A record, or several small ones that are written at once. */
export type BackupPart = BackupRecord | WholeRecord[];

export function recordOf(type: RecordType, content: Uint8Array | string): WholeRecord {
  const bytes = typeof content === 'string' ? Buffer.from(content) : content;
  return { type, size: bytes.byteLength, content: [bytes] };
}

export async function* encodeBackup(
  parts: AsyncIterable<BackupPart> | Iterable<BackupPart>,
): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  const hashed = (bytes: Uint8Array): Uint8Array => {
    hash.update(bytes);
    return bytes;
  };
  yield hashed(SIGNATURE);
  for await (const part of parts) {
    if (Array.isArray(part)) {
      const pieces = part.flatMap(({ type, size, content }) => [headOf(type, size), ...content]);
      yield hashed(Buffer.concat(pieces));
      continue;
    }
    const { type, size, content } = part;
    yield hashed(headOf(type, size));
    for await (const bytes of content) if (bytes.byteLength > 0) yield hashed(bytes);
  }
  yield hashed(headOf('digest', 32));
  yield hash.digest();
}

function headOf(type: RecordType, size: number): Buffer {
  const head = Buffer.alloc(1 + LENGTH_BYTES, recordTypes.indexOf(type));
  head.writeUIntBE(size, 1, LENGTH_BYTES);
  return head;
}

/** Receives the contents of a backup. They are verified only once `decodeBackup` has returned. */
export interface BackupVisitor {
  section?(bytes: Uint8Array): void;
  /** Must consume all of `content`, or return undefined to skip it. */
  blob?(cid: string, size: number, content: AsyncIterable<Uint8Array>): Promise<void> | undefined;
}

/**
 * Reads a backup to its end and verifies its digest.
 * @throws SkeinError BACKUP_INVALID, or the error that aborted the backup
 */
export async function decodeBackup(
  source: AsyncIterable<Uint8Array>,
  visitor: BackupVisitor = {},
): Promise<BackupSummary> {
  const reader = new Reader(source);
  const signature = await reader.whole(SIGNATURE.length);
  if (!signature.equals(SIGNATURE))
    throw invalidBackup(
      signature.toString('latin1').startsWith(SIGNATURE_PREFIX)
        ? 'it was written by a newer version of Skein'
        : 'it is not a Skein backup',
    );
  const texts: { [type in RecordType]?: string } = {};
  for (;;) {
    const head = await reader.whole(1 + LENGTH_BYTES);
    const type = recordTypes[head[0]!];
    const size = head.readUIntBE(1, LENGTH_BYTES);
    if (type === undefined || (type !== 'blob' && size > RECORD_BYTES_MAX))
      throw invalidBackup('it is corrupt');
    if (type === 'digest') {
      if (!reader.digest().equals(await reader.whole(size)) || !(await reader.isAtEnd()))
        throw invalidBackup('it is corrupt (its checksum does not match)');
      break;
    }
    if (type === 'blob')
      await (visitor.blob?.(texts.cid ?? '', size, reader.take(size)) ?? reader.skip(size));
    else if (type === 'section') {
      const section = await reader.whole(size);
      visitor.section?.(section);
    } else texts[type] = (await reader.whole(size)).toString();
  }
  if (texts.error !== undefined) {
    const { code, message } = JSON.parse(texts.error) as { code: ErrorCode; message: string };
    const known = Object.hasOwn(errorCodes, code) ? code : 'BACKUP_INVALID';
    throw new SkeinError(known, `The node aborted the backup: ${message}`);
  }
  if (texts.summary === undefined) throw invalidBackup('it is incomplete');
  return JSON.parse(texts.summary) as BackupSummary;
}

function invalidBackup(reason: string): SkeinError {
  return new SkeinError('BACKUP_INVALID', `The backup cannot be used: ${reason}`);
}

/** Reads exact numbers of bytes from a stream, and hashes them. */
class Reader {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #hash = createHash('sha256');
  #pending: Uint8Array = new Uint8Array(0);

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#pending.byteLength === 0) {
      const next = await this.#source.next();
      if (next.done === true) return true;
      this.#pending = next.value;
    }
    return false;
  }

  async *take(size: number): AsyncGenerator<Uint8Array> {
    for (let left = size; left > 0;) {
      if (await this.isAtEnd()) throw invalidBackup('it is truncated');
      const bytes = this.#pending.subarray(0, left);
      this.#pending = this.#pending.subarray(bytes.byteLength);
      this.#hash.update(bytes);
      left -= bytes.byteLength;
      yield bytes;
    }
  }

  async whole(size: number): Promise<Buffer> {
    const pieces: Uint8Array[] = [];
    for await (const bytes of this.take(size)) pieces.push(bytes);
    return Buffer.concat(pieces);
  }

  async skip(size: number): Promise<void> {
    const pieces = this.take(size);
    while ((await pieces.next()).done !== true);
  }

  /** Returns the digest of the bytes read so far. */
  digest(): Buffer {
    return this.#hash.copy().digest();
  }
}
