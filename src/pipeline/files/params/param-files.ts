/** The interface for uploading a run's files before the run is submitted. */
import type { BlobFile, FilesRef, FileTree, TreeDetails } from '../../../core/cell/spec/types.ts';
import type { SharePath } from '../../../core/cell/spec/shares/share-path.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import type { LocalFile } from '../source/find-source.ts';
import type { KnownMentions } from '../source/variable-mentions.ts';

export interface NamedBlob {
  readonly cid: Cid;
  readonly size: number;
}

export interface ShareQuery extends SharePath {
  /** With `files`, the path may also be a directory or a pattern, and the result is a tree. */
  readonly type: 'file' | 'files';
  readonly checksum: boolean;
}

export interface ShareProblem {
  readonly problem: string;
  /** Set if the path does not exist, or selects no files. */
  readonly isMissing?: true;
}

/** What a listing has skipped. Each text is '' if there is nothing. */
export interface LeftOut {
  /** A warning that continues a sentence about the pattern. */
  readonly hidden: string;
  /** The names of system files. */
  readonly system: string;
}

export type ShareListing = FilesRef & {
  readonly leftOut?: LeftOut;
  /** The path of an index or header beside one of a tree's files, whose stamp does not cover it. */
  readonly sidecar?: string;
};

/** A directory at which at least one node has a share. */
export interface ShareMount {
  readonly name: string;
  readonly directory: string;
}

/** Looks at shares through any node that has them. It throws if no such node answers. */
export interface ShareAccess {
  /**
   * Returns a reference for each query, in order. `BlobPlace.files` can read the list of a tree.
   * A `problem` continues a sentence that starts with the path, such as "does not exist".
   */
  list(queries: readonly ShareQuery[]): Promise<readonly (ShareListing | ShareProblem)[]>;
  /** Returns the content of a small file, such as a table. */
  read(file: SharePath, bytesMax: number): Promise<Uint8Array>;
  /** Returns where the nodes have their shares. Without it, no absolute path is on a share. */
  mounts?(): Promise<readonly ShareMount[]>;
}

/** The node to which a run's files are uploaded before it is submitted. */
export interface BlobPlace {
  /** Without it, files on shares are refused. */
  readonly shares?: ShareAccess;
  /**
   * Uploads files, reading each once, and returns their blobs in order.
   * @throws SkeinError BLOB_…
   */
  putFiles(files: readonly string[]): Promise<readonly NamedBlob[]>;
  /**
   * Uploads files that are submitted repeatedly, such as source files. Unchanged files that the
   * node already has are neither read nor sent. Returns their blobs in order, with undefined for a
   * file that has been deleted.
   * @param folder The directory that contains the files.
   * @param tell Receives the number of files done so far.
   * @default `putFiles`
   */
  putKnown?(
    folder: string,
    files: readonly LocalFile[],
    tell: (done: number) => void,
  ): Promise<readonly (NamedBlob | undefined)[]>;
  /** Opens what is known about the content of the files that `putKnown` has taken from a directory. */
  knownMentions?(folder: string): Promise<KnownMentions>;
  /**
   * Stores a list of files that have already been uploaded.
   * @throws SkeinError BLOB_…
   */
  putTree(files: readonly BlobFile[]): Promise<NamedBlob>;
  /**
   * Stores a tree's file metadata, symlinks and directories. Returns undefined if the tree has
   * none. If this optional method is not implemented, those details are lost.
   * @throws SkeinError BLOB_…
   */
  putDetails?(tree: FileTree): Promise<TreeDetails | undefined>;
  /**
   * Uploads bytes from memory.
   * @throws SkeinError BLOB_…
   */
  putBytes(bytes: Uint8Array): Promise<NamedBlob>;
  /**
   * Waits until the node has a blob that was uploaded earlier.
   * @throws SkeinError BLOB_INVALID, BLOB_NOT_FOUND
   */
  fetch(cid: string): Promise<NamedBlob>;
  /**
   * Returns the files that a tree blob lists.
   * @throws SkeinError as `fetch` does, and BLOB_INVALID if the blob is not a file list.
   */
  files(cid: string): Promise<readonly BlobFile[]>;
  /**
   * Returns the content of a small blob, such as a table.
   * @throws SkeinError as `fetch` does.
   */
  bytes?(cid: string): Promise<Uint8Array>;
}
