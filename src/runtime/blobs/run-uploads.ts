/**
 * Checks the reports of clients that upload a run's files while it runs, and records in the log how
 * many files have really arrived. See src/io/blobs/upload/DESIGN.md.
 */
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { outliersOf } from '../../core/plan/batches/outliers.ts';
import type { ClientRequest } from '../../protocol/messages.ts';
import type { UploadedList, UploadWindow } from '../../records/upload.ts';
import type { Timer } from '../../ports/clock.ts';
import type { NodeContext } from '../context.ts';
import { attempt, errorFirst, run, type Flow } from '../flow.ts';
import type { Blobs } from './blobs.ts';
import { readTree } from './read-tree.ts';
import { fetchAll } from './transfer/fetch-all.ts';
import { UPLOAD_SILENCE_MS } from './upload-limits.ts';

/** The number of uploads whose lists stay in memory. Any other is checked from its start again. */
const UPLOADS_TRACKED_MAX = 64;
/** The number of files that are checked together. */
const CHECKED_TOGETHER_MAX = 1024;

export interface UploadReport {
  /** The request key with which the run is submitted. */
  readonly requestKey: string;
  readonly sequence: number;
  readonly lists: readonly {
    readonly cid: Cid;
    /** The client has uploaded the files before this position, except for those in `failed`. */
    readonly sent: number;
    readonly failed: readonly number[];
  }[];
  readonly problem: string;
  /** Set if the run streams. The client then knows best which files are here, so none is checked. */
  readonly windows?: readonly UploadWindow[];
  readonly awaitsItems?: boolean;
}

interface Cursor {
  readonly files: readonly Cid[];
  /** This process has checked the files before this position. */
  arrived: number;
  /** The positions of the files that the client may send before their turn. */
  readonly outliers: readonly number[];
}

interface Tracked {
  readonly cursors: Map<Cid, Cursor>;
  /** The lists that the log knows the client to be uploading. */
  recorded: ReadonlySet<Cid>;
  expiry: Timer | undefined;
}

type Send = (request: ClientRequest, done: (error: Error | undefined) => void) => void;

export class RunUploads {
  readonly #context: NodeContext;
  readonly #blobs: Blobs;
  readonly #send: Send;
  readonly #tracked = new Map<string, Tracked>();

  constructor(context: NodeContext, blobs: Blobs, send: Send) {
    this.#context = context;
    this.#blobs = blobs;
    this.#send = send;
  }

  /** Returns the lists whose files the cluster waits for, if a run has this request key. */
  awaitedLists(requestKey: string): ReadonlySet<Cid> | undefined {
    return this.#tracked.get(requestKey)?.recorded;
  }

  /** @param done Receives the position up to which each list has arrived, once the log has it. */
  report(report: UploadReport, done: (error: Error | undefined, arrived?: number[]) => void): void {
    run(this.#report(report), { done: errorFirst(done) });
  }

  *#report({
    requestKey: key,
    sequence,
    lists: claimed,
    problem,
    windows,
    awaitsItems,
  }: UploadReport): Flow<number[] | Error> {
    const tracked = this.#track(key);
    const lists: UploadedList[] = [];
    for (const { cid, sent, failed } of claimed) {
      const cursor = tracked.cursors.get(cid) ?? (yield* this.#open(cid));
      if (cursor instanceof Error) return cursor;
      tracked.cursors.set(cid, cursor);
      if (windows !== undefined) {
        lists.push({ cid, count: cursor.files.length, arrived: 0, failed: [] });
        continue;
      }
      yield* this.#advance(cursor, sent, new Set(failed));
      const early = yield* this.#earlyFiles(cursor);
      lists.push({
        cid,
        count: cursor.files.length,
        arrived: cursor.arrived,
        failed,
        ...(early.length > 0 && { early }),
      });
    }
    const node = this.#context.self;
    const streamed = windows && { windows, ...(awaitsItems === true && { awaitsItems }) };
    const report = { key, sequence, node, lists, problem, ...streamed };
    const refusal = yield* attempt((done) =>
      this.#send({ type: 'upload', ...report }, (error) => done(error)),
    );
    if (refusal instanceof Error) return refusal;
    tracked.recorded = new Set(claimed.map(({ cid }) => cid));
    return lists.map(({ arrived }) => arrived);
  }

  #track(key: string): Tracked {
    const tracked = this.#tracked.get(key) ?? {
      cursors: new Map(),
      recorded: new Set(),
      expiry: undefined,
    };
    this.#tracked.delete(key);
    this.#tracked.set(key, tracked);
    trimOldest(this.#tracked, UPLOADS_TRACKED_MAX);
    tracked.expiry?.cancel();
    tracked.expiry = this.#context.after(UPLOAD_SILENCE_MS, () => {
      if (this.#tracked.get(key) === tracked) this.#tracked.delete(key);
    });
    return tracked;
  }

  *#open(list: Cid): Flow<Cursor | Error> {
    const lack = yield* attempt((done) =>
      fetchAll(this.#blobs, [list], {}, (error) => done(error)),
    );
    if (lack instanceof Error) return lack;
    return yield* attempt<Cursor>((done) =>
      readTree(this.#context, this.#blobs, list, (error, files) =>
        done(error, {
          files: files.map(({ cid }) => cid),
          arrived: 0,
          outliers: outliersOf(Float64Array.from(files, ({ size }) => size)),
        }),
      ),
    );
  }

  /** Returns the positions of the outliers beyond the cursor that are synced on this node. */
  *#earlyFiles({ files, arrived, outliers }: Cursor): Flow<number[]> {
    const early = outliers.filter(
      (at) => at >= arrived && this.#blobs.get(files[at]!) !== undefined,
    );
    if (early.length === 0) return [];
    const cids = early.map((at) => files[at]!);
    const lack = yield* attempt((done) =>
      fetchAll(this.#blobs, cids, { trustsSeal: true }, (error) => done(error)),
    );
    return lack instanceof Error ? [] : early;
  }

  /**
   * Moves the cursor to `sent`, or to the first file that is synced on no reachable node. The client
   * may have uploaded earlier files to a node that has failed since.
   */
  *#advance(cursor: Cursor, sent: number, failed: ReadonlySet<number>): Flow {
    const last = Math.min(sent, cursor.files.length);
    for (let from = cursor.arrived; from < last; from += CHECKED_TOGETHER_MAX) {
      const part = cursor.files.slice(from, Math.min(last, from + CHECKED_TOGETHER_MAX));
      const wanted = new Set(part.filter((_, at) => !failed.has(from + at)));
      const isHere = (cid: Cid): boolean => this.#blobs.get(cid) !== undefined;
      const [here, others] = [
        [...wanted].filter(isHere),
        [...wanted].filter((cid) => !isHere(cid)),
      ];
      const lack =
        here.length === 0
          ? undefined
          : yield* attempt((done) =>
              fetchAll(this.#blobs, here, { trustsSeal: true }, (error) => done(error)),
            );
      if (lack instanceof Error) return;
      const unseen = new Set(yield* this.#blobs.inventories.unseen(others));
      const gap = part.findIndex((cid, at) => unseen.has(cid) && !failed.has(from + at));
      cursor.arrived = Math.max(cursor.arrived, from + (gap === -1 ? part.length : gap));
      if (gap !== -1) return;
    }
  }
}
