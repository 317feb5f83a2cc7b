/**
 * Fetches many small blobs in a single response, called a pack. Fetching each one individually
 * takes a lookup, a request and a response, which costs more than its data. The sender includes the
 * blobs that it has, and the rest are fetched individually.
 */
import { backoffMs } from '../../../core/lib/backoff.ts';
import { equalBytes } from '../../../core/lib/bytes.ts';
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import { tryOr } from '../../../errors.ts';
import type { BlobStore } from '../../../ports/blobs.ts';
import type { BlobMessage } from '../../../protocol/blobs/blob-codec.ts';
import { readCid } from '../../../protocol/blobs/cid.ts';
import { decodePack, packedBytes, type PackedFile } from '../../../protocol/blobs/pack-codec.ts';
import type { NodeContext } from '../../context.ts';
import type { ChunkResponse, ChunkRequestFailure, ChunkRequests } from './chunk-requests.ts';
import {
  PACK_BACKOFF_MAX_MS,
  PACK_BACKOFF_MIN_MS,
  PACK_BLOBS_MIN,
  PACK_FILE_BYTES_MAX,
  PACK_RESPONSE_BYTES_MAX,
  PUSH_WAITING_BYTES_MAX,
} from '../limits.ts';
import type { BlobSpace } from '../quota.ts';

export interface PacksInit {
  readonly context: NodeContext;
  readonly store: Pick<BlobStore, 'write' | 'hasher'>;
  readonly asks: ChunkRequests;
  readonly send: (to: NodeId, message: BlobMessage) => boolean;
  readonly room: () => BlobSpace;
  /** Whether the blob is still requested. */
  readonly isWanted: (cid: Cid) => boolean;
  /** Called for each blob once it is completely stored. */
  readonly added: (cid: Cid, size: number) => void;
  readonly ended: (node: NodeId, rest: PackRemainder) => void;
}

/** The requested blobs that a pack did not contain. */
export interface PackRemainder {
  /** Blobs that did not fit in the pack. */
  readonly left: readonly Cid[];
  /** Blobs that the sender does not have. */
  readonly absent: readonly Cid[];
  /** Blobs that must be fetched individually. */
  readonly failed: readonly Cid[];
}

export interface BlobContent {
  readonly cid: Cid;
  readonly bytes: Uint8Array;
}

/** The part of `Packs` that `FetchQueue` needs. */
export type PackSource = Pick<Packs, 'underWay' | 'giver' | 'givers' | 'ask'>;

/**
 * Whether a copy of these files is requested in packs from the start, without a search for each.
 * A few files are not, because a slow link would carry a short pack twice if the copy is urgent.
 */
export function isCopiedInPacks(files: readonly { readonly size: number }[]): boolean {
  return files.length >= PACK_BLOBS_MIN && files.every(({ size }) => size <= PACK_FILE_BYTES_MAX);
}

export class Packs {
  readonly #init: PacksInit;
  /**
   * Nodes that did not answer a pack request. They get no pack requests before `until` (monotonic
   * ms). `stalls` counts the consecutive back-offs.
   */
  readonly #backoffs = new Map<NodeId, { readonly until: number; readonly stalls: number }>();
  #underWay = 0;
  /** The size of the pushed blobs that are not stored yet. */
  #pushedBytes = 0;

  constructor(init: PacksInit) {
    this.#init = init;
  }

  /** The number of packs requested but not stored yet. */
  get underWay(): number {
    return this.#underWay;
  }

  /** The node that most recently served a small file, if it is eligible for pack requests. */
  get giver(): NodeId | undefined {
    const { giver } = this.#init.asks;
    return giver === undefined || this.#rests(giver) ? undefined : giver;
  }

  /** Returns the connected nodes that are eligible for pack requests. */
  givers(): NodeId[] {
    return this.#init.context.ports.transport.peers().filter((peer) => !this.#rests(peer));
  }

  #rests(node: NodeId): boolean {
    return (this.#backoffs.get(node)?.until ?? -Infinity) > this.#init.context.now();
  }

  #backOff(node: NodeId): void {
    // Packs that were in flight together count as one stall.
    if (this.#rests(node)) return;
    const stalls = this.#backoffs.get(node)?.stalls ?? 0;
    const delayMs = backoffMs(PACK_BACKOFF_MIN_MS, PACK_BACKOFF_MAX_MS, stalls);
    this.#backoffs.set(node, { until: this.#init.context.now() + delayMs, stalls: stalls + 1 });
  }

  peerDown(peer: NodeId): void {
    this.#backoffs.delete(peer);
  }

  /**
   * Requests several small blobs from a node in one response.
   * @param cids The blobs, each of which must have a single chunk.
   */
  ask(node: NodeId, cids: readonly Cid[]): void {
    this.#underWay++;
    this.#init.asks.ask({
      cids,
      node,
      bytesMax: PACK_RESPONSE_BYTES_MAX + packedBytes(0) * cids.length,
      done: (answer) => this.#came(node, cids, answer),
    });
  }

  #came(node: NodeId, cids: readonly Cid[], answer: ChunkResponse | ChunkRequestFailure): void {
    const files = typeof answer === 'string' ? [] : this.#read(answer.bytes).slice(0, cids.length);
    if (answer === 'stalled') this.#backOff(node);
    // Treat an empty pack as a failure, or it would be requested again forever.
    if (files.length === 0) return this.#end(node, { left: [], absent: [], failed: cids });
    this.#backoffs.delete(node);
    const arrived: BlobContent[] = [];
    const absent: Cid[] = [];
    const failed: Cid[] = [];
    for (const [at, file] of files.entries()) {
      const cid = cids[at]!;
      if (file === 'absent') absent.push(cid);
      else if (file !== 'large' && this.#fits(node, cid, file)) arrived.push({ cid, bytes: file });
      else failed.push(cid);
    }
    this.#store(
      arrived.filter(({ cid }) => this.#init.isWanted(cid)),
      (unstored) =>
        this.#end(node, {
          left: cids.slice(files.length),
          absent,
          failed: [...failed, ...unstored],
        }),
    );
  }

  /** Verifies and stores blobs that a node sent unasked. Any of them may be dropped. */
  pushed(node: NodeId, blobs: readonly BlobContent[], done: () => void): void {
    const size = sizeOf(blobs);
    if (this.#pushedBytes + size > PUSH_WAITING_BYTES_MAX) return done();
    this.#pushedBytes += size;
    this.#store(
      // The CID of a manifest names the chunks that it lists, not its own bytes.
      blobs.filter(
        ({ cid, bytes }) => readCid(cid)!.kind === 'raw' && this.#fits(node, cid, bytes),
      ),
      () => {
        this.#pushedBytes -= size;
        done();
      },
    );
  }

  #read(pack: Uint8Array): PackedFile[] {
    return tryOr(() => decodePack(pack), []);
  }

  #fits(node: NodeId, cid: Cid, bytes: Uint8Array): boolean {
    const { context, store, send } = this.#init;
    const hasher = store.hasher();
    hasher.update(bytes);
    if (equalBytes(hasher.digest(), readCid(cid)!.digest)) return true;
    context.note(
      'warn',
      'blob-damaged',
      `blob ${cid} received from ${context.nameOf(node)} does not match its digest`,
      {
        cid,
        from: node,
      },
    );
    send(node, { type: 'doubt', cid, chunk: 0 });
    return false;
  }

  /**
   * Stores verified blobs.
   * @param done Receives the blobs that could not be written. They are fetched individually,
   * because `Fetch` can handle a full disk.
   */
  #store(arrived: readonly BlobContent[], done: (failed: readonly Cid[]) => void): void {
    const { store, added, room } = this.#init;
    const failed: Cid[] = [];
    let unwritten = arrived.length;
    if (unwritten === 0) return done(failed);
    room().make(sizeOf(arrived), 0, (refused) => {
      if (refused !== undefined) return done(arrived.map(({ cid }) => cid));
      for (const { cid, bytes } of arrived) {
        store.write(cid, bytes, (error) => {
          if (error === undefined) added(cid, bytes.byteLength);
          else failed.push(cid);
          if (--unwritten === 0) done(failed);
        });
      }
    });
  }

  #end(node: NodeId, rest: PackRemainder): void {
    this.#underWay--;
    this.#init.ended(node, rest);
  }
}

function sizeOf(blobs: readonly BlobContent[]): number {
  return blobs.reduce((sum, { bytes }) => sum + bytes.byteLength, 0);
}
