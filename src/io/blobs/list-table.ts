/**
 * Stores short file lists and their details in one shared file. Most outputs of a `foreach` item are
 * a tree with one file, and these two blobs would triple the files to create, sync and delete.
 *
 * The file is an array of slots. A slot has the time of the last use (a 64-bit float), a CRC-32C of
 * the rest, the content's length (16 bits), the CID as text and the content. Numbers are big-endian.
 * A slot with a wrong checksum is free, so the file needs neither an index nor compaction.
 */
import fs from 'node:fs';
import path from 'node:path';
import type { Cid } from '../../core/lib/ids.ts';
import { tryOr } from '../../errors.ts';
import type { StoredPart } from '../../ports/blobs.ts';
import { crc32c } from '../../runtime/storage/crc.ts';
import { promised, syncDirectory, syncNow } from './file-operations.ts';

/** A slot is one disk sector. */
export const SLOT_BYTES = 512;
const CID_LENGTH = 59;
const CHECKSUM_AT = 8;
const LENGTH_AT = CHECKSUM_AT + 4;
const CID_AT = LENGTH_AT + 2;
const CONTENT_AT = CID_AT + CID_LENGTH;
const SLOTS_PER_READ = 2048;

/** A file list is a CBOR array of two members, its details are one of three, and both start with 1. */
const LIST_HEADS: ReadonlySet<number | undefined> = new Set([0x82, 0x83]);
const LIST_VERSION = 1;
const EMPTY_LIST_BYTES = 3;

/**
 * Whether a blob belongs in the table. A user's file that starts like a list is stored correctly
 * too. The empty list keeps its file, because there is only one.
 */
export function isShortList(bytes: Uint8Array): boolean {
  const fits = bytes.byteLength > EMPTY_LIST_BYTES && bytes.byteLength <= SLOT_BYTES - CONTENT_AT;
  return fits && LIST_HEADS.has(bytes[0]) && bytes[1] === LIST_VERSION;
}

interface OpenFile {
  readonly fd: number;
  readonly inode: number;
  size: number;
  /** The offset of each blob's slot. */
  readonly offsets: Map<Cid, number>;
  readonly freeOffsets: number[];
  /** The blobs that were added since the last sync began. */
  readonly unsynced: Set<Cid>;
  /** Once a sync has failed, so do all later ones, because the kernel may have dropped the data. */
  lastSync: Promise<void>;
  hasFailed: boolean;
}

export class ListTable {
  readonly path: string;
  #file: OpenFile | undefined;

  /** Loads the table. Its file is not created until a blob is added. */
  constructor(file: string) {
    this.path = file;
    if (!fs.existsSync(file)) return;
    // An earlier process may have been killed before its sync.
    syncNow(file);
    syncNow(path.dirname(file));
    const opened = (this.#file = openFile(file, 'r+'));
    for (const { offset, slot } of slotsOf(opened.fd)) {
      const cid = cidIn(slot);
      if (contentOf(slot) === undefined || opened.offsets.has(cid)) opened.freeOffsets.push(offset);
      else opened.offsets.set(cid, offset);
      opened.size = offset + SLOT_BYTES;
    }
  }

  *list(): Generator<StoredPart> {
    if (this.#file === undefined) return;
    for (const { offset, slot } of slotsOf(this.#file.fd)) {
      const cid = cidIn(slot);
      if (this.#file.offsets.get(cid) === offset)
        yield { cid, size: slot.readUInt16BE(LENGTH_AT), usedAt: slot.readDoubleBE(0) };
    }
  }

  /** Whether the blob has a slot. Only a read shows whether that is intact. */
  has(cid: Cid): boolean {
    return this.#file?.offsets.has(cid) === true;
  }

  /**
   * Stores a blob, which is durable after `sync`.
   * @returns False if the table cannot be written, so that the blob needs a file of its own.
   */
  add(cid: Cid, bytes: Uint8Array): boolean {
    this.forgetIfDeleted();
    const file = (this.#file ??= tryOr(() => openFile(this.path, 'wx+'), undefined));
    if (this.readNow(cid) !== undefined) return true;
    if (file === undefined || file.hasFailed) return false;
    const offset = file.freeOffsets.at(-1) ?? file.size;
    if (!writeAt(file, offset, slotOf(cid, bytes))) return false;
    if (offset === file.size) file.size += SLOT_BYTES;
    else file.freeOffsets.pop();
    file.offsets.set(cid, offset);
    file.unsynced.add(cid);
    return true;
  }

  /** Returns the blob's content. If its slot is damaged, the table no longer has the blob. */
  readNow(cid: Cid): Buffer | undefined {
    const file = this.#file;
    const offset = file?.offsets.get(cid);
    if (file === undefined || offset === undefined) return undefined;
    const slot = Buffer.allocUnsafe(SLOT_BYTES);
    const count = tryOr(() => fs.readSync(file.fd, slot, 0, SLOT_BYTES, offset), 0);
    const content = count === SLOT_BYTES && cidIn(slot) === cid ? contentOf(slot) : undefined;
    if (content === undefined) this.remove(cid);
    return content;
  }

  /** Like `readNow`, but the thread pool first brings the slot into the page cache. */
  read(cid: Cid, done: (content: Buffer | undefined) => void): void {
    const file = this.#file;
    const offset = file?.offsets.get(cid);
    const end = (): void => done(this.readNow(cid));
    if (file === undefined || offset === undefined || file.unsynced.has(cid)) setImmediate(end);
    else fs.read(file.fd, Buffer.allocUnsafe(1), 0, 1, offset, end);
  }

  /** Makes a blob of the table durable, with all others so far. If that fails, it is dropped. */
  async sync(cid: Cid): Promise<void> {
    const file = this.#file!;
    if (file.unsynced.has(cid)) {
      file.unsynced.clear();
      file.lastSync = file.lastSync.then(() => this.#syncFile(file));
    }
    try {
      await file.lastSync;
    } catch (error) {
      file.hasFailed = true;
      this.remove(cid);
      throw error;
    }
  }

  async #syncFile(file: OpenFile): Promise<void> {
    await promised((done) => fs.fdatasync(file.fd, (error) => done(error ?? undefined)));
    await syncDirectory(path.dirname(this.path));
    this.forgetIfDeleted();
    if (this.#file !== file) throw new Error(`${this.path} was deleted or closed`);
  }

  touch(cid: Cid, usedAt: number): void {
    const file = this.#file;
    const offset = file?.offsets.get(cid);
    if (file === undefined || offset === undefined) return;
    const time = Buffer.allocUnsafe(CHECKSUM_AT);
    time.writeDoubleBE(usedAt);
    writeAt(file, offset, time);
  }

  /** If the slot cannot be erased, the worst outcome is a blob that has to be removed again. */
  remove(cid: Cid): void {
    const file = this.#file;
    const offset = file?.offsets.get(cid);
    if (file === undefined || offset === undefined) return;
    file.offsets.delete(cid);
    file.unsynced.delete(cid);
    if (writeAt(file, offset, Buffer.alloc(SLOT_BYTES))) file.freeOffsets.push(offset);
  }

  /** Empties the table if its file was deleted, which the open descriptor would hide. */
  forgetIfDeleted(): void {
    if (this.#file === undefined) return;
    const { inode } = this.#file;
    const inodeNow = tryOr(() => fs.statSync(this.path, { throwIfNoEntry: false })?.ino, inode);
    if (inodeNow !== inode) this.close();
  }

  close(): void {
    if (this.#file !== undefined) fs.close(this.#file.fd, () => undefined);
    this.#file = undefined;
  }
}

function openFile(file: string, flags: string): OpenFile {
  const fd = fs.openSync(file, flags, 0o600);
  return {
    fd,
    inode: fs.fstatSync(fd).ino,
    size: 0,
    offsets: new Map(),
    freeOffsets: [],
    unsynced: new Set(),
    lastSync: Promise.resolve(),
    hasFailed: false,
  };
}

/** Returns whether all bytes were written. So few take less time than a trip to the thread pool. */
function writeAt({ fd }: OpenFile, offset: number, bytes: Buffer): boolean {
  return tryOr(() => fs.writeSync(fd, bytes, 0, bytes.length, offset), 0) === bytes.length;
}

/** Yields all complete slots. Each is valid only until the next one is requested. */
function* slotsOf(fd: number): Generator<{ readonly offset: number; readonly slot: Buffer }> {
  const slots = Buffer.allocUnsafe(SLOTS_PER_READ * SLOT_BYTES);
  for (let offset = 0; ;) {
    const count = fs.readSync(fd, slots, 0, slots.length, offset);
    if (count < SLOT_BYTES) return;
    for (let at = 0; at + SLOT_BYTES <= count; at += SLOT_BYTES, offset += SLOT_BYTES)
      yield { offset, slot: slots.subarray(at, at + SLOT_BYTES) };
  }
}

function slotOf(cid: Cid, content: Uint8Array): Buffer {
  const slot = Buffer.allocUnsafe(SLOT_BYTES).fill(0);
  slot.writeDoubleBE(Date.now());
  slot.writeUInt16BE(content.byteLength, LENGTH_AT);
  slot.write(cid, CID_AT, 'latin1');
  slot.set(content, CONTENT_AT);
  slot.writeUInt32BE(crc32c(slot, LENGTH_AT), CHECKSUM_AT);
  return slot;
}

function cidIn(slot: Buffer): Cid {
  return slot.toString('latin1', CID_AT, CONTENT_AT) as Cid;
}

/** Returns undefined for a free or damaged slot. */
function contentOf(slot: Buffer): Buffer | undefined {
  if (slot.readUInt32BE(CHECKSUM_AT) !== crc32c(slot, LENGTH_AT)) return undefined;
  return slot.subarray(CONTENT_AT, CONTENT_AT + slot.readUInt16BE(LENGTH_AT));
}
