/** The blob operations of a node's API that uploads use. */
import type { BlobFile } from '../../../core/cell/spec/types.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import type { NamedBlob, ShareAccess } from '../../../pipeline/files/params/param-files.ts';
import type { SourceFile } from '../source-file.ts';

/**
 * Lets the node copy files itself. Returns the blobs of those that it has stored, by path. The
 * others must be uploaded.
 */
export type PutByPath = (
  files: readonly { readonly file: string; readonly size: number }[],
) => Promise<ReadonlyMap<string, NamedBlob>>;

export interface BlobClient {
  readonly shares?: ShareAccess;
  readonly putByPath?: PutByPath | undefined;
  /** Returns the CIDs that the node lacks. One call accepts at most `PACK_FILES_MAX` CIDs. */
  missing(cids: readonly Cid[]): Promise<readonly Cid[]>;
  upload(bytes: Uint8Array): Promise<NamedBlob>;
  uploadFile(file: SourceFile): Promise<NamedBlob>;
  /** Uploads a pack of small files (see pack.ts) and returns their blobs in order. */
  uploadPack(pack: Uint8Array): Promise<readonly NamedBlob[]>;
  /** Resolves once the node has the blob. */
  fetch(cid: string): Promise<NamedBlob>;
  files(cid: string): Promise<readonly BlobFile[]>;
  bytes(cid: string): Promise<Uint8Array>;
}
