/** The messages between a node and the reader process of one of its shares. */
import type { FilesRef } from '../../../core/cell/spec/types.ts';
import type {
  ShareListing,
  ShareProblem,
  ShareQuery,
} from '../../../pipeline/files/params/param-files.ts';
import type { DiskSpace } from '../../../ports/disk.ts';
import type {
  BegunResult,
  EndedResult,
  ItemChange,
  ItemHold,
  RestoredItem,
  ResultPath,
  ResultWriter,
  SpoiltFile,
  StampRequest,
  Stamps,
} from '../../../ports/shares.ts';

export type ReaderRequest =
  | { readonly type: 'check' }
  | { readonly type: 'space'; readonly written?: string | undefined }
  | { readonly type: 'list'; readonly queries: readonly ShareQuery[] }
  | { readonly type: 'stamp'; readonly requests: readonly StampRequest[] }
  | { readonly type: 'begin'; readonly paths: readonly ResultPath[]; readonly writer: ResultWriter }
  | {
      readonly type: 'end';
      readonly begun: readonly BegunResult[];
      readonly writer: ResultWriter;
      readonly hasSucceeded: boolean;
    }
  | {
      readonly type: 'checkpoints';
      readonly paths: readonly string[];
      readonly others: readonly string[];
    }
  | { readonly type: 'written'; readonly begun: readonly BegunResult[] }
  | { readonly type: 'setAside'; readonly files: readonly SpoiltFile[] }
  | { readonly type: 'hold'; readonly hold: ItemHold }
  | { readonly type: 'change'; readonly id: string }
  | { readonly type: 'restore'; readonly id: string }
  | { readonly type: 'release'; readonly id: string }
  | { readonly type: 'read'; readonly path: string; readonly bytesMax: number };

/** A tree has no CID until the node has stored its `list`. */
export type Listed =
  | FilesRef
  | ShareProblem
  | { readonly tree: Omit<ShareListing, 'cid'>; readonly list: Uint8Array };

export interface ReaderResults {
  /** The share's root. */
  readonly check: string;
  readonly space: DiskSpace | undefined;
  readonly list: readonly Listed[];
  readonly stamp: readonly Stamps[];
  readonly begin: readonly BegunResult[];
  readonly end: readonly EndedResult[];
  readonly checkpoints: readonly string[];
  readonly written: readonly boolean[];
  readonly setAside: readonly string[];
  readonly hold: undefined;
  readonly change: ItemChange | undefined;
  readonly restore: RestoredItem;
  readonly release: DiskSpace | undefined;
  readonly read: Uint8Array | ShareProblem;
}

export interface ShareLocation {
  /** The share's directory with symlinks resolved. */
  readonly root: string;
  /** The mount point that holds it, or '' if the system does not say. */
  readonly mountPoint: string;
}

/** A `problem` is a clause that says why the share is unavailable. */
export type ShareHealth = ShareLocation | { readonly problem: string };

export interface ToReader {
  readonly id: number;
  readonly request: ReaderRequest | 'cancel';
}

export interface FromReader {
  readonly id: number;
  readonly health: ShareHealth;
  readonly result?: ReaderResults[keyof ReaderResults];
}
