/** The port to this node's shares (`--share`). No call blocks, even if a mount hangs. */
import type { ShareFiles } from '../core/cell/spec/run-types.ts';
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
}

/** A `problem` is a whole clause, such as "share:lab/a.txt does not exist". */
export type Stamps = { readonly files: readonly StampedFile[] } | { readonly problem: string };

export interface Shares {
  /** Returns the share's directory with symlinks resolved, or undefined while it is unavailable. */
  root(name: string): string | undefined;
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
