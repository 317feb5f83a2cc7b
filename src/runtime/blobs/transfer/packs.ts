/**
 * Fetches many small blobs in one answer, a pack. Fetched alone, each would take a question to find
 * it, another for its bytes and an answer, which is more work than its bytes are. A node puts those
 * into the pack that it has; the others are fetched alone.
 */
import { equalBytes } from '../../../core/lib/bytes.ts';
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import type { BlobStore } from '../../../ports/blobs.ts';
import type { BlobMessage } from '../../../protocol/blob-codec.ts';
import { readCid } from '../../../protocol/cid.ts';
import { decodePack, packedBytes, type PackedFile } from '../../../protocol/pack-codec.ts';
import type { NodeContext } from '../../context.ts';
import type { Answered, AskFailure, Asks } from './chunk-requests.ts';
import { PACK_ANSWER_BYTES_MAX, PACK_REST_MS } from '../limits.ts';
import type { BlobRoom } from '../quota.ts';

export interface PacksInit {
  readonly context: NodeContext;
  readonly store: Pick<BlobStore, 'write' | 'hasher'>;
  readonly asks: Asks;
  readonly send: (to: NodeId, message: BlobMessage) => boolean;
  readonly room: () => BlobRoom;
  /** Whether anybody still wants the blob. */
  readonly isWanted: (cid: Cid) => boolean;
  /** Called for each blob that is complete in the store. */
  readonly added: (cid: Cid, size: number) => void;
  readonly ended: (node: NodeId, rest: Rest) => void;
}

/** Blobs that were asked for and did not come in the pack. */
export interface Rest {
  /** Blobs for which there was no room in the pack. */
  readonly left: readonly Cid[];
  /** Blobs that the asked node does not have. */
  readonly absent: readonly Cid[];
  /** Blobs that cannot be had in packs. */
  readonly failed: readonly Cid[];
}

interface Arrived {
  readonly cid: Cid;
  readonly bytes: Uint8Array;
}

/** The part of `Packs` that `Wishes` needs. */
export type PackSource = Pick<Packs, 'underWay' | 'giver' | 'givers' | 'ask'>;

export class Packs {
  readonly #init: PacksInit;
  /**
   * Nodes that did not answer when they were asked for a pack. Until this time (monotonic ms) they
   * are asked for none.
   */
  readonly #restUntil = new Map<NodeId, number>();
  #underWay = 0;

  constructor(init: PacksInit) {
    this.#init = init;
  }

  /** How many packs were asked for and are not stored yet. */
  get underWay(): number {
    return this.#underWay;
  }

  /** The node that last gave a small file, if it may be asked for packs. */
  get giver(): NodeId | undefined {
    const { giver } = this.#init.asks;
    return giver === undefined || this.#rests(giver) ? undefined : giver;
  }

  /** Connected nodes that may be asked for packs. */
  givers(): NodeId[] {
    return this.#init.context.ports.transport.peers().filter((peer) => !this.#rests(peer));
  }

  #rests(node: NodeId): boolean {
    return (this.#restUntil.get(node) ?? -Infinity) > this.#init.context.now();
  }

  peerDown(peer: NodeId): void {
    this.#restUntil.delete(peer);
  }

  /** @param cids blobs of one chunk each. */
  ask(node: NodeId, cids: readonly Cid[]): void {
    this.#underWay++;
    this.#init.asks.ask({
      cids,
      node,
      bytesMax: PACK_ANSWER_BYTES_MAX + packedBytes(0) * cids.length,
      done: (answer) => this.#came(node, cids, answer),
    });
  }

  #came(node: NodeId, cids: readonly Cid[], answer: Answered | AskFailure): void {
    const files = typeof answer === 'string' ? [] : this.#read(answer.bytes).slice(0, cids.length);
    if (answer === 'stalled') this.#restUntil.set(node, this.#init.context.now() + PACK_REST_MS);
    // An empty pack would be asked for again and again.
    if (files.length === 0) return this.#end(node, { left: [], absent: [], failed: cids });
    const arrived: Arrived[] = [];
    const absent: Cid[] = [];
    const failed: Cid[] = [];
    for (const [at, file] of files.entries()) {
      const cid = cids[at]!;
      if (file === 'absent') absent.push(cid);
      else if (file !== 'large' && this.#fits(node, cid, file)) arrived.push({ cid, bytes: file });
      else failed.push(cid);
    }
    this.#store(
      node,
      arrived.filter(({ cid }) => this.#init.isWanted(cid)),
      { left: cids.slice(files.length), absent, failed },
    );
  }

  #read(pack: Uint8Array): PackedFile[] {
    try {
      return decodePack(pack);
    } catch {
      return [];
    }
  }

  #fits(node: NodeId, cid: Cid, bytes: Uint8Array): boolean {
    const { context, store, send } = this.#init;
    const hasher = store.hasher();
    hasher.update(bytes);
    if (equalBytes(hasher.digest(), readCid(cid)!.digest)) return true;
    context.note('warn', 'blob-damaged', `${cid} that came from ${node} does not fit its digest`, {
      cid,
      from: node,
    });
    send(node, { type: 'doubt', cid, chunk: 0 });
    return false;
  }

  /**
   * Stores the blobs of a pack. One that the disk does not take is fetched alone, since a fetch
   * knows what to do about a full disk.
   */
  #store(node: NodeId, arrived: readonly Arrived[], rest: Rest): void {
    const { store, added, room } = this.#init;
    const failed = [...rest.failed];
    let unwritten = arrived.length;
    if (unwritten === 0) return this.#end(node, rest);
    room().make(
      arrived.reduce((sum, { bytes }) => sum + bytes.byteLength, 0),
      0,
      (refused) => {
        if (refused !== undefined)
          return this.#end(node, {
            ...rest,
            failed: [...failed, ...arrived.map(({ cid }) => cid)],
          });
        for (const { cid, bytes } of arrived) {
          store.write(cid, bytes, (error) => {
            if (error === undefined) added(cid, bytes.byteLength);
            else failed.push(cid);
            if (--unwritten === 0) this.#end(node, { ...rest, failed });
          });
        }
      },
    );
  }

  #end(node: NodeId, rest: Rest): void {
    this.#underWay--;
    this.#init.ended(node, rest);
  }
}
