/** A simulated cluster for testing blob transfers. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { encodeManifest } from '../../../src/protocol/blobs/blob-manifest.ts';
import type { BlobMessage } from '../../../src/protocol/blobs/blob-codec.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { BLOB_CHUNK_BYTES } from '../../../src/protocol/limits.ts';
import type { FetchOptions } from '../../../src/runtime/blobs/local-blobs.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { Stage, type StageSetup } from '../../../sim/runner/stage.ts';

export const MIB = 1024 * 1024;

export const sha256 = (bytes: Uint8Array): Uint8Array =>
  createHash('sha256').update(bytes).digest();

export interface File {
  readonly cid: Cid;
  readonly bytes: Uint8Array;
  readonly manifest: Uint8Array | undefined;
}

/** Creates a file whose chunks all differ. */
export function file(size: number): File {
  const bytes = new Uint8Array(size);
  for (let i = 0; i < size; i += 97) bytes[i] = (i * 31 + (i >>> 16)) & 255;
  return fileOf(bytes);
}

export function fileOf(bytes: Uint8Array): File {
  const size = bytes.byteLength;
  if (size <= BLOB_CHUNK_BYTES)
    return { cid: cidOf('raw', sha256(bytes)), bytes, manifest: undefined };
  const digests = Buffer.concat(
    Array.from({ length: Math.ceil(size / BLOB_CHUNK_BYTES) }, (_, i) =>
      sha256(bytes.subarray(i * BLOB_CHUNK_BYTES, (i + 1) * BLOB_CHUNK_BYTES)),
    ),
  );
  const manifest = encodeManifest(size, digests);
  return { cid: cidOf('manifest', sha256(manifest)), bytes, manifest };
}

export class Lab extends Stage {
  constructor(seed: string, nodes: number, more: Partial<StageSetup> = {}) {
    super({ seed, mutants: new Set() }, { nodes, ...more });
    this.form();
  }

  put(node: SimNode, { cid, bytes, manifest }: File): void {
    node.blobs.put(cid, bytes, manifest);
    node.incarnation?.process.run(() => node.runtime?.blobs.added(cid, bytes.byteLength));
  }

  /** Starts a fetch, and returns an object that is updated with its outcome. */
  fetch(
    node: SimNode,
    cid: Cid,
    options?: FetchOptions,
  ): { ended: boolean; error: Error | undefined } {
    const fetch = { ended: false, error: undefined as Error | undefined };
    node.incarnation?.process.run(() =>
      node.runtime?.blobs.fetch(
        cid,
        (error) => {
          fetch.ended = true;
          fetch.error = error;
        },
        options,
      ),
    );
    return fetch;
  }

  assertWhole(node: SimNode, { cid, bytes, manifest }: File): void {
    const stored = node.blobs.whole.get(cid);
    assert.ok(stored !== undefined, `${node.name} has it`);
    assert.ok(Buffer.from(bytes).equals(stored.bytes), 'byte for byte');
    assert.deepEqual([...(stored.manifest ?? [])], [...(manifest ?? [])]);
    assert.equal(node.blobs.parts.size, 0);
  }

  /** Sends a blob message on behalf of `from`. */
  say(from: SimNode, to: SimNode, message: BlobMessage): void {
    from.incarnation?.process.run(() => from.runtime?.context.sendBlob(to.id, message));
  }

  arrived(node: SimNode, cid: Cid): number {
    return node.runtime?.blobs.progress(cid)?.bytesHere ?? 0;
  }

  sent(node: SimNode): number {
    return node.runtime?.blobs.sentBytes ?? 0;
  }
}
