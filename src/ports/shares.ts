/** The port to this node's shares (`--share`). No call blocks, even if a mount hangs. */
import type { ShareFiles } from '../core/cell/spec/run-types.ts';
import type { SharePath } from '../core/cell/spec/shares/share-path.ts';
import type { DiskSpace } from './disk.ts';
import type { Cid } from '../core/lib/ids.ts';
import type { BlobFile } from '../core/cell/spec/types.ts';

export interface StampedFile {
  /** The path below `ShareFiles.path`, or '' for that path itself. */
  readonly path: string;
  /** The stamp that a listing would give the file now. */
  readonly cid: Cid;
  /** The stamp without `checksum`, which a later check can compare without reading the file. */
  readonly version: Cid;
  readonly size: number;
}

export interface StampRequest {
  readonly share: ShareFiles;
  /**
   * Files below `share.path`, with '' for that path itself.
   * @default all files that `share` selects now, sorted by path
   */
  readonly paths?: readonly string[];
  /** Asks instead which of these blobs the share has, at their paths below its root. */
  readonly equalTo?: readonly BlobFile[];
  /**
   * A destination whose ledger is trusted for the files that have kept their size and time, so that
   * those are not read. The `version` of each equal file is then its `publishedStamp`.
   */
  readonly trusts?: string;
}

/** A `problem` is a whole clause, such as "share:lab/a.txt does not exist". */
export type Stamps = { readonly files: readonly StampedFile[] } | { readonly problem: string };

/** An execution of an item of `skein exec`. */
export interface ResultWriter {
  readonly batch: string;
  /** The item's number in its batch. */
  readonly item: number;
  readonly execution: string;
}

/**
 * What was at the path of a result before its command started.
 * - `clear`: nothing, or a file that no unfinished execution of the item has written.
 * - `left`: a file that an unfinished execution has written, and that stays.
 * - `renamed`, `stuck`: a half-written file, which now has this name, or could not be renamed.
 * - `doubtful`: something that may be half written, but is not this item's to rename.
 * - `unmarkable`: a file about which an earlier execution cannot have left a mark.
 */
export type ResultFinding =
  | { readonly type: 'clear' | 'left' | 'doubtful' | 'unmarkable' }
  | { readonly type: 'renamed'; readonly name: string }
  | { readonly type: 'stuck'; readonly reason: string };

/** A file that a command may write. */
export interface ResultPath extends SharePath {
  /** When the file is not renamed, whatever its mark says. */
  readonly stays?: 'always' | 'ifEmpty';
  /**
   * The present version of the checkpoints from which a program may continue the file, or '' if
   * there are none. The file stays if they were written together with it.
   */
  readonly checkpoint?: string;
}

export interface SpoiltFile {
  readonly path: SharePath;
  readonly mayBeDirectory: boolean;
}

export interface BegunResult {
  readonly path: ResultPath;
  readonly finding: ResultFinding;
  /** The state of the file that the command finds, or '' if there is none. */
  readonly version: string;
}

export interface EndedResult {
  readonly path: SharePath;
  /** Whether the command succeeded, but a later execution has renamed its file. */
  readonly isSuperseded: boolean;
}

/** Records on the shares which results are unfinished. The callbacks are like that of `stamp`. */
export interface ResultMarks {
  /** Returns the share and path of an absolute path on this node, if it is on a share. */
  locate(absolute: string): SharePath | undefined;
  /** Renames what an earlier execution of the item has left, and marks the absent files. */
  begin(
    paths: readonly ResultPath[],
    writer: ResultWriter,
    done: (result: readonly BegunResult[] | Error) => void,
  ): () => void;
  /** Returns the version of each checkpoint, or '' if it has no content. `others` are not part of any. */
  checkpoints(
    paths: readonly SharePath[],
    others: readonly SharePath[],
    done: (result: readonly string[] | Error) => void,
  ): () => void;
  /** Tells for each file whether it has appeared or changed since `begin`. */
  written(
    begun: readonly BegunResult[],
    done: (result: readonly boolean[] | Error) => void,
  ): () => void;
  /** Renames files that may be cut off. Returns each new name, or '' if the file has stayed. */
  setAside(
    files: readonly SpoiltFile[],
    done: (result: readonly string[] | Error) => void,
  ): () => void;
  /** Removes the marks of the files that are finished, or were not written. */
  end(
    begun: readonly BegunResult[],
    writer: ResultWriter,
    hasSucceeded: boolean,
    done: (result: readonly EndedResult[] | Error) => void,
  ): () => void;
}

/** An item of `skein exec` that is kept until its command has been judged. */
export interface ItemHold {
  readonly id: string;
  readonly item: SharePath;
  /** Whether the command may remove the item's directory, which an open file can prevent. */
  readonly mayRemoveDirectory: boolean;
}

/**
 * What a command has done to its item.
 * - `hasNewNeighbour`: a file has appeared beside it, on a share that was full from the start.
 * - `freedBytes`: the size of an original that was overwritten or not kept open, and otherwise 0.
 */
export type ItemChange =
  | { readonly type: 'none'; readonly hasNewNeighbour: boolean }
  | { readonly type: 'removed'; readonly hasNewNeighbour: boolean; readonly freedBytes: number }
  | { readonly type: 'moved'; readonly to: string }
  | { readonly type: 'edited'; readonly freedBytes: number };

export interface RestoredItem {
  /** A clause that says why the item is not as it was, or ''. */
  readonly problem: string;
  /** The new names of older files that the command had moved into the item's place. */
  readonly kept: readonly string[];
}

/** Keeps the originals of items without copying them. No method calls back synchronously. */
export interface HeldItems {
  hold(hold: ItemHold, done: (error: Error | undefined) => void): void;
  /** An item counts as edited if its share does not answer. */
  change(hold: ItemHold, done: (change: ItemChange) => void): void;
  restore(hold: ItemHold, done: (restored: RestoredItem) => void): void;
  /** @param done Receives the share's space just before a removed original has freed its own. */
  release(hold: ItemHold, done: (space: DiskSpace | undefined) => void): void;
}

export interface Shares {
  /** It is absent if commands cannot write to the shares, as in the simulator. */
  readonly marks?: ResultMarks;
  /** It is absent like `marks`. */
  readonly items?: HeldItems;
  /** Returns the share's directory with symlinks resolved, or undefined while it is unavailable. */
  root(name: string): string | undefined;
  /**
   * Measures a share. `done` receives undefined if it is unavailable. It is absent like `marks`.
   * @param written A file that a command has written. A test write beside it also finds a quota.
   */
  space?(name: string, done: (space: DiskSpace | undefined) => void, written?: string): void;
  /**
   * Stamps files as they are now. Never calls back synchronously.
   * @param done Receives a result for each request, or an error if a share is gone or hangs.
   * @returns A function that stops the work without calling `done`.
   */
  stamp(
    requests: readonly StampRequest[],
    done: (result: readonly Stamps[] | Error) => void,
  ): () => void;
}
