/** Fetches the blobs of one claim, one request at a time, and reads its file lists. */
import type { FilesRef, FileTree } from '../../core/cell/spec/types.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import type { InputFile } from '../../ports/executor.ts';
import type { Blobs } from '../blobs/blobs.ts';
import { PACK_FILE_BYTES_MAX, SMALL_TREE_FILES_MAX } from '../blobs/limits.ts';
import { readFiles } from '../blobs/read-tree.ts';
import { fetchAll } from '../blobs/transfer/fetch-all.ts';
import type { Urgency } from '../blobs/transfer/urgency.ts';
import type { NodeContext } from '../context.ts';
import { attempt, wait, type Flow } from '../flow.ts';
import type { ClaimFiles } from './claim-files.ts';
import { RECENT_ITEM_LIST_FILES_MIN, type RecentTrees } from './recent-trees.ts';

/** Why a file could not be fetched. */
export interface FetchFailure {
  readonly error: Error;
  /** The missing blob, if it is known. */
  readonly cid?: Cid | undefined;
}

export interface FetchTools {
  readonly context: NodeContext;
  readonly blobs: Blobs;
  readonly recent: RecentTrees;
}

export class Fetcher {
  readonly #tools: FetchTools;
  readonly #holders: readonly NodeId[];
  /** The list that contains the file of the claim's item. */
  readonly #itemList: FilesRef | undefined;
  readonly #onCancel: (abandon: () => void) => void;
  readonly #urgency: Urgency;

  /** @param onCancel Receives the function that cancels each request. */
  constructor(
    tools: FetchTools,
    { inputHolders, item }: ClaimFiles,
    onCancel: (abandon: () => void) => void,
    urgency: Urgency = 'waited',
  ) {
    this.#urgency = urgency;
    this.#tools = tools;
    this.#holders = [...new Set(inputHolders.flat())];
    this.#itemList = item?.source.type === 'file' ? item.source.files : undefined;
    this.#onCancel = onCancel;
  }

  /**
   * Returns the first failure, which cancels the other fetches. Without any blobs, it waits for one
   * turn of the event loop.
   */
  *fetchBlobs(
    cids: readonly Cid[],
    isSmall = false,
    holders: readonly NodeId[] = this.#holders,
  ): Flow<FetchFailure | undefined> {
    const { context, blobs } = this.#tools;
    if (cids.length === 0) {
      yield* wait((done) => context.defer(done));
      return undefined;
    }
    // The inputs need not be synced to disk, because a power failure would end the module anyway.
    const options = { durable: false, holders, isSmall, urgency: this.#urgency };
    return yield* wait<FetchFailure | undefined>((done) =>
      this.#onCancel(fetchAll(blobs, cids, options, (error, cid) => done(error && { error, cid }))),
    );
  }

  /** Fetches the content of the files that are not on shares. */
  fetchFiles(all: readonly InputFile[]): Flow<FetchFailure | undefined> {
    const files = all.filter(({ realPath }) => realPath === undefined);
    const cids = files.map(({ cid }) => cid);
    const isSmall = files.every(({ size }) => size <= PACK_FILE_BYTES_MAX);
    return this.fetchBlobs(cids, isSmall);
  }

  /** Reads a list whose blobs (`namesOf`) are on this node. */
  readList(ref: FilesRef): Flow<FileTree | Error> {
    const { context, blobs, recent } = this.#tools;
    const filesMin = ref === this.#itemList ? RECENT_ITEM_LIST_FILES_MIN : undefined;
    return attempt<FileTree>((done) =>
      recent.load(ref, (read) => readFiles(context, blobs, ref, read), done, filesMin),
    );
  }
}

/** Whether a file, or the list of a tree, probably fits into a pack. */
export function isSmallRef({ kind, size, count }: FilesRef): boolean {
  return kind === 'tree' ? count <= SMALL_TREE_FILES_MAX : size <= PACK_FILE_BYTES_MAX;
}
