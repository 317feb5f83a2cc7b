/** The place where the files of a run are uploaded before the run is submitted. */
import type { BlobFile, FileTree, TreeDetails } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import type { LocalFile } from './find-source.ts';

export interface NamedBlob {
  readonly cid: Cid;
  readonly size: number;
}

/** Where the files of a run are put before it is submitted: a node. */
export interface BlobPlace {
  /** Reads each file once. @returns what each became, in order. @throws SkeinError BLOB_… */
  putFiles(files: readonly string[]): Promise<readonly NamedBlob[]>;
  /**
   * The same for files that are sent again and again: those that are there and have not changed are neither read nor sent.
   * @param folder that they lie in. @param tell how many are there. @returns undefined for a file that is gone.
   * @default `putFiles`
   */
  putKnown?(
    folder: string,
    files: readonly LocalFile[],
    tell: (done: number) => void,
  ): Promise<readonly (NamedBlob | undefined)[]>;
  /** A list of files that are there already. @throws SkeinError BLOB_… */
  putTree(files: readonly BlobFile[]): Promise<NamedBlob>;
  /**
   * What is known of these files besides a list of them: marks, links, folders. @returns undefined when nothing is.
   * @default nothing of that is kept. @throws SkeinError BLOB_…
   */
  putDetails?(tree: FileTree): Promise<TreeDetails | undefined>;
  /** What is in memory. @throws SkeinError BLOB_… */
  putBytes(bytes: Uint8Array): Promise<NamedBlob>;
  /** Waits until a blob that was put before is there. @throws SkeinError BLOB_INVALID, BLOB_NOT_FOUND */
  fetch(cid: string): Promise<NamedBlob>;
  /** What a blob lists. @throws SkeinError as `fetch`; BLOB_INVALID when it is no list of files */
  files(cid: string): Promise<readonly BlobFile[]>;
}
