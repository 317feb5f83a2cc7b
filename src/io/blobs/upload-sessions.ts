/**
 * Resumable uploads. The client chooses a name for each upload. After a connection failure it
 * queries how much has arrived and sends the rest.
 *
 *     (new) → receiving → interrupted → receiving → … → stored
 *
 * An interrupted upload is kept for UPLOAD_KEPT_MS and does not survive a restart.
 */
import type { Readable } from 'node:stream';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { DirectoryBlobStore } from './directory-store.ts';
import { IncomingFile } from './import-file.ts';
import type { NamedBlob } from '../../pipeline/files/params/param-files.ts';
import { UPLOAD_KEPT_MS, UPLOADS_MAX } from './limits.ts';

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
}

export class UploadSessions {
  readonly #store: DirectoryBlobStore;
  /** The sessions, least recently active first. */
  readonly #sessions = new Map<string, Session>();

  constructor(store: DirectoryBlobStore) {
    this.#store = store;
  }

  /**
   * Receives an upload, aborting any transfer that is still running on an earlier connection.
   * @param source The content from `offset` onwards.
   * @throws SkeinError REQUEST_INVALID if `offset` is not the resume position; BLOB_TOO_LARGE,
   * BLOB_DISK_FULL, BLOB_STORE_FAILED, LIMIT_EXCEEDED; errors of `source` are passed through.
   */
  async put(key: string, offset: number, source: Readable): Promise<NamedBlob> {
    const session = this.#session(key);
    try {
      while (session.running !== undefined) await stop(session.running);
      return session.stored ?? (await this.#run(session, offset, source));
    } finally {
      if (session.running?.source === source) session.running = undefined;
      this.#keep(key, session);
    }
  }

  #run(session: Session, offset: number, source: Readable): Promise<NamedBlob> {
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
    const taken = this.#take(session, source);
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

  async #take(session: Session, source: Readable): Promise<NamedBlob> {
    try {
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
    this.#forget(...oldest);
  }

  #keep(key: string, session: Session): void {
    clearTimeout(session.timer);
    this.#sessions.delete(key);
    this.#sessions.set(key, session);
    session.timer = setTimeout(() => this.#forget(key, session), UPLOAD_KEPT_MS).unref();
  }

  #forget(key: string, session: Session): void {
    clearTimeout(session.timer);
    this.#sessions.delete(key);
    if (session.stored === undefined) void session.file.drop().catch(() => undefined);
  }
}

async function stop({ source, over }: NonNullable<Session['running']>): Promise<void> {
  source.destroy();
  await over;
}
