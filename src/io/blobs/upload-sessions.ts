/**
 * Resumable uploads. The client chooses a name for each upload. After a connection failure it
 * queries how much has arrived and sends the rest.
 *
 *     (new) → receiving → interrupted → receiving → … → stored
 *
 * An interrupted upload is kept for UPLOAD_KEPT_MS and does not survive a restart. Only the process
 * that began it knows its name, so `blob gc` and an upload that needs its space remove it earlier.
 */
import type { Readable } from 'node:stream';
import { BLOB_BYTES_MAX } from '../../protocol/limits.ts';
import { DISK_RESERVE_BYTES_MAX, DISK_RESERVE_SHARE } from '../../runtime/blobs/limits.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { RemovedUploads } from '../../ports/blobs.ts';
import type { DiskSpace } from '../../ports/disk.ts';
import type { DirectoryBlobStore } from './directory-store.ts';
import { promised } from './file-operations.ts';
import { IncomingFile, tooLarge } from './import-file.ts';
import type { NamedBlob } from '../../pipeline/files/params/param-files.ts';
import { UPLOAD_KEPT_MS, UPLOADS_MAX } from './limits.ts';

/** A client that has asked where to resume is expected back within this time. */
const RESUMING_MS = 30_000;

/** The progress of an upload. */
export interface UploadState {
  /** The offset at which to resume. */
  readonly received: number;
  /** Whether all data has arrived and is being synced. The client should poll again. */
  readonly finishing: boolean;
  readonly stored: NamedBlob | null;
}

interface Session {
  file: IncomingFile;
  /** The transfer in progress. */
  running: { readonly source: Readable; readonly over: Promise<unknown> } | undefined;
  stored: NamedBlob | undefined;
  /**
   * The error that rejected the upload. It is reported again in case the first response was lost.
   */
  refused: SkeinError | undefined;
  timer: NodeJS.Timeout | undefined;
  /** The monotonic time at which the client asked where to resume, until it has resumed. */
  askedAt: number;
}

export class UploadSessions {
  readonly #store: DirectoryBlobStore;
  /** The sessions, least recently active first. */
  readonly #sessions = new Map<string, Session>();

  constructor(store: DirectoryBlobStore) {
    this.#store = store;
    store.removeInterruptedUploads = (dryRun) => this.#removeInterrupted(dryRun);
  }

  /**
   * Frees the space for the rest of a file before any of it is written.
   * @throws SkeinError BLOB_TOO_LARGE, BLOB_DISK_FULL
   */
  async makeRoom(size: number, received: number): Promise<void> {
    if (size > BLOB_BYTES_MAX) throw tooLarge();
    const bytes = size - received;
    if (bytes <= 0) return;
    const heldBytes = this.#removeInterrupted(true).bytes;
    if (heldBytes > 0 && !(await this.#isFree(bytes)) && (await this.#isFree(bytes - heldBytes)))
      await Promise.all(this.#interrupted().map((entry) => this.#forget(...entry)));
    await this.#store.makeRoom(bytes, received);
  }

  async #isFree(bytes: number): Promise<boolean> {
    const disk = await promised<DiskSpace>((done) => this.#store.diskSpace(done)).catch(
      () => undefined,
    );
    if (disk === undefined) return true;
    return disk.free - bytes >= Math.min(DISK_RESERVE_BYTES_MAX, disk.total * DISK_RESERVE_SHARE);
  }

  /** Returns the uploads that take space, and that no client is sending or about to resume. */
  #interrupted(): [string, Session][] {
    return [...this.#sessions].filter(
      ([, { running, stored, file, askedAt }]) =>
        running === undefined &&
        stored === undefined &&
        file.received > 0 &&
        performance.now() - askedAt >= RESUMING_MS,
    );
  }

  #removeInterrupted(dryRun: boolean): RemovedUploads {
    const interrupted = this.#interrupted();
    if (!dryRun) for (const entry of interrupted) void this.#forget(...entry);
    const bytes = interrupted.reduce((sum, [, { file }]) => sum + file.received, 0);
    return { count: interrupted.length, bytes };
  }

  /**
   * Receives an upload, aborting any transfer that is still running on an earlier connection.
   * @param source The content from `offset` onwards.
   * @param size The size of the whole file, or 0 if it is unknown.
   * @throws SkeinError REQUEST_INVALID if `offset` is not the resume position; BLOB_TOO_LARGE,
   * BLOB_DISK_FULL, BLOB_STORE_FAILED, LIMIT_EXCEEDED; errors of `source` are passed through.
   */
  async put(key: string, offset: number, source: Readable, size = 0): Promise<NamedBlob> {
    const session = this.#session(key);
    try {
      while (session.running !== undefined) await stop(session.running);
      return session.stored ?? (await this.#run(session, offset, source, size));
    } finally {
      if (session.running?.source === source) session.running = undefined;
      this.#keep(key, session);
    }
  }

  #run(session: Session, offset: number, source: Readable, size: number): Promise<NamedBlob> {
    const { received } = session.file;
    if (offset !== received) {
      if (offset !== 0)
        throw new SkeinError(
          'REQUEST_INVALID',
          `cannot resume the upload at offset ${offset}: the node has received ${received} bytes, so resume from there`,
          { status: 409 },
        );
      this.#begin(session);
    }
    session.refused = undefined;
    // Cancel the expiry timer again, because an aborted earlier transfer restarts it when it ends.
    clearTimeout(session.timer);
    session.askedAt = -Infinity;
    // The transfer must count as running before it looks for interrupted ones.
    const taken = Promise.resolve().then(() => this.#take(session, source, size));
    session.running = { source, over: taken.catch(() => undefined) };
    return taken;
  }

  /** @throws SkeinError BLOB_NOT_FOUND, or the error that rejected the upload. */
  async state(key: string): Promise<UploadState> {
    const session = this.#sessions.get(key);
    if (session === undefined)
      throw new SkeinError(
        'BLOB_NOT_FOUND',
        `upload ${JSON.stringify(key)} was not found on this node: start it from the beginning`,
      );
    session.askedAt = performance.now();
    // A client queries the state only after losing its connection. Abort the old transfer, even if
    // this node has not noticed the disconnect yet.
    while (session.running !== undefined && !session.file.finishing) await stop(session.running);
    if (session.refused !== undefined) throw session.refused;
    return {
      received: session.file.received,
      finishing: session.file.finishing && session.stored === undefined,
      stored: session.stored ?? null,
    };
  }

  async #take(session: Session, source: Readable, size: number): Promise<NamedBlob> {
    try {
      await this.makeRoom(size, session.file.received);
      return (session.stored = await session.file.take(source));
    } catch (error) {
      if (isSkeinError(error)) {
        session.refused = error;
        this.#begin(session);
      }
      throw error;
    }
  }

  /** Restarts the upload from its first byte. */
  #begin(session: Session): void {
    void session.file.drop().catch(() => undefined);
    session.file = new IncomingFile(this.#store);
  }

  #session(key: string): Session {
    const known = this.#sessions.get(key);
    if (known !== undefined) {
      clearTimeout(known.timer);
      return known;
    }
    if (this.#sessions.size >= UPLOADS_MAX) this.#forgetOldest();
    const session: Session = {
      file: new IncomingFile(this.#store),
      running: undefined,
      stored: undefined,
      refused: undefined,
      timer: undefined,
      askedAt: -Infinity,
    };
    this.#sessions.set(key, session);
    return session;
  }

  #forgetOldest(): void {
    const oldest = [...this.#sessions].find(([, { running }]) => running === undefined);
    if (oldest === undefined)
      throw new SkeinError(
        'LIMIT_EXCEEDED',
        `this node already has ${UPLOADS_MAX} uploads in progress: retry later`,
      );
    void this.#forget(...oldest);
  }

  #keep(key: string, session: Session): void {
    clearTimeout(session.timer);
    this.#sessions.delete(key);
    this.#sessions.set(key, session);
    session.timer = setTimeout(() => void this.#forget(key, session), UPLOAD_KEPT_MS).unref();
  }

  async #forget(key: string, session: Session): Promise<void> {
    clearTimeout(session.timer);
    this.#sessions.delete(key);
    if (session.stored === undefined) await session.file.drop().catch(() => undefined);
  }
}

async function stop({ source, over }: NonNullable<Session['running']>): Promise<void> {
  source.destroy();
  await over;
}
