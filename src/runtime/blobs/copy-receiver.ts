/**
 * Stores copies of blobs at the request of other nodes. The response reports that the copy is
 * complete and synced, how far it has progressed, or why it failed. Requests are not persisted, so
 * a requester that is unsure sends its request again.
 */
import type { BlobRef } from '../../core/cell/spec/files/files.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import { isSkeinError } from '../../errors.ts';
import { isTransientError } from '../../ports/blobs.ts';
import type { BlobMessage, KeptState } from '../../protocol/blobs/blob-codec.ts';
import type { NodeContext } from '../context.ts';
import { GroupedReplies } from './grouped-replies.ts';
import type { LocalBlobs } from './local-blobs.ts';
import type { Urgency } from './transfer/urgency.ts';
import { fetchAll } from './transfer/fetch-all.ts';
import { isCopiedInPacks } from './transfer/packs.ts';
import { INCOMING_COPIES_MAX } from './limits.ts';
import { recentMsOf } from './quota.ts';
import { readTree } from './read-tree.ts';

type Asked = Extract<BlobMessage, { type: 'keep' }>;
type Asker = NodeId | GroupedReplies;
type CopiedBlobs = Pick<
  LocalBlobs,
  'fetch' | 'get' | 'progress' | 'readWhole' | 'verify' | 'verifiedBytes' | 'receivedBytes'
>;

interface Keeping {
  readonly asked: Asked;
  urgency: Urgency;
  holders: readonly NodeId[];
  readonly askers: Set<Asker>;
  /** Called when the files of a list are requested. */
  readonly onListRead: () => void;
  /** Blobs that have not arrived yet, oldest first. */
  open: ReadonlySet<Cid>;
  /** Called when all blobs in `open` have arrived. */
  next: () => void;
  giveUp: () => void;
  bytesDone: number;
  /** The node's `#handledBytes` when the request arrived. */
  readonly handledBefore: number;
  /** Whether the blob is a file list that has been fetched and decoded. */
  isListRead: boolean;
  /** Whether the list's files are requested in packs from the start, without a search for each. */
  isPacked: boolean;
}

/**
 * The maximum number of blobs whose received bytes are added up for a progress response. This is
 * enough, because no more blobs than this are fetched at once.
 */
const SUMMED_MAX = 128;

export interface UnrecordedBlob extends BlobRef {
  /** For a copy that this node has completed for another, the milliseconds since then. */
  readonly copyAgeMs?: number;
}

export class CopyReceiver {
  readonly #context: NodeContext;
  readonly #blobs: CopiedBlobs;
  /**
   * Copies in progress, by request. Requests with and without verification are tracked separately.
   */
  readonly #keeping = new Map<string, Keeping>();
  /**
   * Completed copies that may not be recorded in the log yet. They are protected from removal until
   * `until` (monotonic ms).
   */
  readonly #recent = new Map<string, { readonly ref: BlobRef; readonly until: number }>();

  constructor(context: NodeContext, blobs: CopiedBlobs) {
    this.#context = context;
    this.#blobs = blobs;
  }

  receive(from: NodeId, asked: Asked): void {
    this.#start(from, asked);
  }

  /**
   * Stores the blobs of one result. Those that are not file lists wait until the lists have been
   * read, so that they share one sync with the listed files. If a list fails, so does the request.
   */
  receiveResult(from: NodeId, refs: readonly BlobRef[], holders: readonly NodeId[]): void {
    const replies = new GroupedReplies(this.#context, from, refs.length);
    const all = refs.map((ref): Asked => ({
      type: 'keep',
      ...ref,
      check: false,
      urgent: true,
      holders,
    }));
    const unread = new Set(all.filter(({ tree }) => tree));
    const startOthers = (): void => {
      if (unread.size > 0) return;
      for (const asked of all) if (!asked.tree) this.#start(replies, asked);
    };
    startOthers();
    for (const list of unread)
      this.#start(replies, list, () => {
        unread.delete(list);
        startOthers();
      });
  }

  /** @param onListRead It is called at once if the copy is already in progress. */
  #start(from: Asker, asked: Asked, onListRead: () => void = () => undefined): void {
    const { urgent, holders } = asked;
    const present = this.#keeping.get(keyOf(asked));
    if (present !== undefined) {
      present.askers.add(from);
      if (urgent) this.#hurry(present, holders);
      // A group is a first request, which needs no progress report.
      if (typeof from === 'string') this.#answer(from, asked, 'coming', this.#bytesOf(present));
      return onListRead();
    }
    if (this.#keeping.size >= INCOMING_COPIES_MAX) return this.#answer(from, asked, 'coming', 0);
    const nothing = (): void => undefined;
    const keeping: Keeping = {
      asked,
      urgency: urgent ? 'waited' : 'background',
      holders,
      askers: new Set([from]),
      onListRead,
      open: new Set(),
      next: nothing,
      giveUp: nothing,
      bytesDone: 0,
      handledBefore: this.#handledBytes,
      isListRead: false,
      isPacked: false,
    };
    this.#keeping.set(keyOf(asked), keeping);
    this.#bring(keeping, [asked.cid], () =>
      asked.tree ? this.#files(keeping) : this.#end(keeping, 'whole'),
    );
  }

  /**
   * Yields blobs that are needed but not yet recorded in the log: copies in progress and recently
   * completed ones.
   */
  *unrecorded(): Generator<UnrecordedBlob> {
    for (const {
      asked: { cid, tree },
    } of this.#keeping.values())
      yield { cid, tree };
    this.#forgetOld();
    const latestUntil = this.#context.now() + recentMsOf(this.#context);
    for (const { ref, until } of this.#recent.values())
      yield { ...ref, copyAgeMs: latestUntil - until };
  }

  #forgetOld(): void {
    const now = this.#context.now();
    for (const [key, { until }] of this.#recent) {
      if (until > now && this.#recent.size <= INCOMING_COPIES_MAX) return;
      this.#recent.delete(key);
    }
  }

  /**
   * Upgrades a background copy to urgent. It adds urgent requests for the missing blobs before it
   * cancels the background requests, so fetches in progress are not interrupted.
   */
  #hurry(keeping: Keeping, holders: readonly NodeId[]): void {
    if (keeping.urgency === 'waited') return;
    Object.assign(keeping, { urgency: 'waited', holders });
    const { giveUp, open, next } = keeping;
    if (open.size > 0) this.#bring(keeping, open, next);
    giveUp();
  }

  #files(keeping: Keeping): void {
    readTree(this.#context, this.#blobs, keeping.asked.cid, (error, files) => {
      if (error !== undefined) return this.#failed(keeping, error);
      keeping.isListRead = true;
      keeping.isPacked = isCopiedInPacks(files);
      // The list is synced together with its files.
      const cids = [keeping.asked.cid, ...files.map(({ cid }) => cid)];
      this.#bring(keeping, cids, () => this.#end(keeping, 'whole'));
      keeping.onListRead();
    });
  }

  #bring(keeping: Keeping, cids: Iterable<Cid>, then: () => void): void {
    const open = new Set(cids);
    Object.assign(keeping, { open, next: then });
    const checked: Pick<LocalBlobs, 'fetch'> = {
      fetch: (cid, done, options) => this.#checkedFetch(cid, done, options),
    };
    const lives = (): boolean =>
      this.#keeping.get(keyOf(keeping.asked)) === keeping && keeping.open === open;
    const ended = (error?: Error): void => {
      if (!lives()) return;
      if (error === undefined) then();
      else this.#failed(keeping, error);
    };
    const giveUp = fetchAll(
      keeping.asked.check ? checked : this.#blobs,
      open,
      {
        urgency: keeping.urgency,
        holders: keeping.holders,
        isSmall: keeping.isPacked,
        durable: !keeping.asked.tree || keeping.isListRead,
      },
      ended,
      (cid, size) => {
        open.delete(cid);
        if (!keeping.isListRead || cid !== keeping.asked.cid) keeping.bytesDone += size;
      },
    );
    if (lives()) keeping.giveUp = giveUp;
  }

  /**
   * Fetches a blob. If a local copy exists, it is verified first, and replaced if it is corrupt.
   */
  #checkedFetch(...[cid, done, options]: Parameters<LocalBlobs['fetch']>): () => void {
    if (this.#blobs.get(cid) === undefined) return this.#blobs.fetch(cid, done, options);
    let giveUp: (() => void) | undefined;
    let over = false;
    this.#blobs.verify(cid, () => {
      if (!over) giveUp = this.#blobs.fetch(cid, done, options);
    });
    return () => {
      over = true;
      giveUp?.();
    };
  }

  #failed(keeping: Keeping, error: Error | undefined): void {
    const { cid } = keeping.asked;
    if (this.#keeping.get(keyOf(keeping.asked)) !== keeping) return;
    this.#context.note(
      'warn',
      'copy-not-made',
      `could not store a copy of ${cid} on this node: ${error?.message ?? 'it is empty'}`,
      { cid },
    );
    const full =
      (error !== undefined && isTransientError(error)) ||
      isSkeinError(error, 'BLOB_DISK_FULL') ||
      isSkeinError(error, 'BLOB_STORE_FAILED') ||
      isSkeinError(error, 'LIMIT_EXCEEDED') ||
      isSkeinError(error, 'NODE_STOPPING');
    this.#end(keeping, full ? 'full' : 'missing');
  }

  #end({ asked, askers, bytesDone }: Keeping, state: KeptState): void {
    const key = keyOf(asked);
    this.#keeping.delete(key);
    this.#recent.delete(key);
    if (state === 'whole')
      this.#recent.set(key, {
        ref: { cid: asked.cid, tree: asked.tree },
        until: this.#context.now() + recentMsOf(this.#context),
      });
    this.#forgetOld();
    for (const asker of askers) this.#answer(asker, asked, state, bytesDone);
  }

  get #handledBytes(): number {
    return this.#blobs.verifiedBytes + this.#blobs.receivedBytes;
  }

  #bytesOf({ open, bytesDone, handledBefore }: Keeping): number {
    // Verifying a stored copy is progress too, and so are the checks and transfers ahead of it.
    let bytes = bytesDone + this.#handledBytes - handledBefore;
    let summed = 0;
    for (const cid of open) {
      if (summed++ === SUMMED_MAX) break;
      bytes += this.#blobs.progress(cid)?.bytesHere ?? 0;
    }
    return bytes;
  }

  #answer(to: Asker, { cid, tree, check }: Asked, state: KeptState, bytesHere: number): void {
    const reply = { type: 'kept', cid, tree, check, state, bytesHere } as const;
    if (typeof to === 'string') this.#context.sendBlob(to, reply);
    else to.add(reply);
  }
}

function keyOf({ cid, tree, check }: Asked): string {
  return `${cid} ${tree} ${check}`;
}
