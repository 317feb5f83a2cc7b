/**
 * Fetches one blob: first its manifest, if it has one, then any chunks that an earlier attempt left
 * on disk, then the missing chunks from other nodes. Each chunk is checked against its digest
 * before it is stored (`#intactChunk`), and again when a partial download is resumed.
 */
import { equalBytes } from '../../../core/lib/bytes.ts';
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { BlobStore } from '../../../ports/blobs.ts';
import { isDiskFull, fullStoreText } from '../../../ports/disk.ts';
import type { BlobMessage } from '../../../protocol/blobs/blob-codec.ts';
import {
  chunkDigest,
  chunkLength,
  layoutOfManifest,
  layoutOfRaw,
  manifestBytesMax,
  type BlobLayout,
} from '../../../protocol/blobs/blob-manifest.ts';
import { readCid } from '../../../protocol/blobs/cid.ts';
import { BLOB_CHUNK_BYTES } from '../../../protocol/limits.ts';
import { attempt, run, wait, type Flow } from '../../flow.ts';
import type { ChunkResponse, ChunkRequestFailure, ChunkRequests } from './chunk-requests.ts';
import { ChunkSet } from './chunk-set.ts';
import { FetchPlan, type ChunkChoice, type AdvertisedChunks } from './fetch-plan.ts';
import { HolderSearch, type HolderSearchInit } from './holder-search.ts';
import { FIND_TIMEOUT_MS, HOLDER_BACKOFF_MS, INTERESTED_MAX } from '../limits.ts';
import type { BlobSpace } from '../quota.ts';
import { HolderTrust } from './holder-trust.ts';

export interface FetchInit extends HolderSearchInit {
  readonly store: BlobStore;
  readonly asks: ChunkRequests;
  /** Whether other work is blocked on the blob now. */
  readonly isUrgent: () => boolean;
  /**
   * Reserves memory from the budget shared by all fetches. Returns false if not enough is
   * available.
   */
  readonly take: (bytes: number) => boolean;
  readonly giveBack: (bytes: number) => void;
  /** Frees disk space. It calls back synchronously if there is already enough. */
  readonly room: BlobSpace;
  readonly done: (error: SkeinError | undefined, size: number) => void;
}

/** A blob whose size and digests are known. */
interface Known {
  readonly layout: BlobLayout;
  /** Undefined for a single-chunk blob. */
  readonly manifest: Uint8Array | undefined;
}

interface Fetching extends Known {
  readonly name: 'fetching';
  readonly plan: FetchPlan;
}

/**
 * The states of a fetch:
 *
 *     learning ⇄ asking (request the manifest)
 *        ↑ ↓
 *        │ admitting (free disk space) → resuming (check a partial download)
 *        │                                   ↓
 *        └── the size was wrong ───────── fetching → finishing → over
 *
 * Any state can move to `over` if the fetch fails or is cancelled.
 */
type State =
  | { readonly name: 'learning' | 'asking' | 'over' }
  | (Known & { readonly name: 'admitting' | 'resuming' })
  | Fetching
  | (Omit<Fetching, 'name'> & { readonly name: 'finishing' });

export class Fetch {
  readonly #init: FetchInit;
  #state: State = { name: 'learning' };
  readonly #said = new Map<NodeId, AdvertisedChunks>();
  readonly #search: HolderSearch;
  /** Nodes that are notified of each chunk that arrives. */
  readonly #interested = new Set<NodeId>();
  readonly #trust = new HolderTrust();
  /** The last time at which a source for the missing data was known. */
  #hopeAt: number;
  /** The number of chunks requested but not stored yet. */
  #underWay = 0;
  #bytesTaken = 0;

  constructor(init: FetchInit) {
    this.#init = init;
    this.#search = new HolderSearch(init);
    this.#hopeAt = init.context.now();
    this.tick();
  }

  get cid(): Cid {
    return this.#init.cid;
  }

  /** The disk space reserved for the blob, and how much of it is still unused. */
  get room(): { readonly size: number; readonly left: number } {
    const state = this.#state;
    const size = 'layout' in state && state.name !== 'admitting' ? state.layout.size : 0;
    return { size, left: Math.max(0, size - (this.progress?.bytesHere ?? 0)) };
  }

  /** The stored chunks and the blob's size; undefined until the download has started. */
  get progress():
    | { readonly have: ChunkSet; readonly size: number; readonly bytesHere: number }
    | undefined {
    if (!('plan' in this.#state)) return undefined;
    const { have } = this.#state.plan;
    const { size } = this.#state.layout;
    return { have, size, bytesHere: Math.min(size, have.count * BLOB_CHUNK_BYTES) };
  }

  /** The memory reserved for chunks in flight. */
  get bytesTaken(): number {
    return this.#bytesTaken;
  }

  get manifest(): Uint8Array | undefined {
    return 'manifest' in this.#state ? this.#state.manifest : undefined;
  }

  get #plan(): FetchPlan | undefined {
    return 'plan' in this.#state ? this.#state.plan : undefined;
  }

  /** Cancels the fetch. Chunks already received stay on disk for the next attempt. */
  stop(): void {
    this.#state = { name: 'over' };
    this.#init.asks.forget(this.cid);
    this.#giveBack(this.#bytesTaken);
  }

  tick(): void {
    if (this.#state.name === 'finishing') return;
    const now = this.#init.context.now();
    if (this.#needsSources) this.#find(now);
    const state = this.#state;
    // A single-chunk blob has no manifest, so its size is known only from a peer's report, which
    // may be wrong. If no peer that reported this size can deliver the blob, start over with
    // another peer's report.
    if (
      state.name === 'fetching' &&
      state.manifest === undefined &&
      this.#underWay === 0 &&
      !state.plan.hopeful
    )
      this.#state = { name: 'learning' };
    this.#go();
    if (this.#hopeful || this.#search.isDialling) this.#hopeAt = now;
    else if (this.#seeks && now - this.#hopeAt >= FIND_TIMEOUT_MS) this.#fail(this.#notFound());
  }

  /** Requests the chunks that were held back while the fetch was not urgent. */
  hurry(): void {
    if (this.#state.name === 'fetching') this.#askChunks(this.#state);
  }

  /** Whether finding another source could help the fetch now. */
  get #needsSources(): boolean {
    const plan = this.#plan;
    if (plan === undefined || !this.#hopeful || this.#trust.hasFailures) return true;
    if (this.#underWay > 0) return plan.chunkCount > 1;
    // The fetch is waiting for its turn. Many nodes may need the same input, and can serve each
    // other if they keep searching. A background copy is made by one node.
    return this.#init.isUrgent();
  }

  /** Asks other nodes whether they have the blob. */
  #find(now: number): void {
    // While no source is known, also query the peers that have already responded, because a message
    // about a chunk they gained may have been missed.
    const settled = this.#hopeful;
    if (!settled && this.#seeks) this.#search.widen(now - this.#hopeAt);
    this.#search.ask(now, (peer) => !(settled && this.#said.has(peer)) && this.#trust.has(peer));
  }

  /** Whether some node is known to have data that is missing locally. */
  get #hopeful(): boolean {
    return this.#underWay > 0 || this.#state.name === 'asking' || this.#plan?.hopeful === true;
  }

  /**
   * Whether the fetch is in a state that needs a source node. It needs none while it is working on
   * the local disk.
   */
  get #seeks(): boolean {
    return this.#state.name === 'learning' || this.#state.name === 'fetching';
  }

  // ── Messages from peers ──

  had(from: NodeId, { size, chunks }: Extract<BlobMessage, { type: 'have' }>): void {
    if (!this.#trust.has(from)) return;
    this.#said.set(from, { size, chunks });
    this.#takeIn(from);
    this.#go();
  }

  hadNot(from: NodeId): void {
    this.#said.delete(from);
    this.#plan?.lost(from);
  }

  gained(from: NodeId, chunk: number): void {
    if (!this.#trust.has(from)) return;
    this.#plan?.gained(from, chunk);
    this.#go();
  }

  takenBy(peer: NodeId, chunk: number): void {
    this.#plan?.taken(peer, chunk, this.#init.context.now());
  }

  /** Records that a peer is fetching the same blob, so the two nodes can exchange chunks. */
  wantedBy(peer: NodeId): void {
    if (this.#interested.size < INTERESTED_MAX) this.#interested.add(peer);
    if (!this.#said.has(peer)) this.#search.forget(peer);
  }

  peerDown(peer: NodeId): void {
    this.#said.delete(peer);
    this.#search.forget(peer);
    this.#interested.delete(peer);
    this.#trust.forget(peer);
    this.#plan?.lost(peer);
  }

  #fault(node: NodeId): void {
    if (!this.#trust.fault(node)) this.hadNot(node);
  }

  #takeIn(from: NodeId): void {
    const said = this.#said.get(from);
    if (said === undefined || this.#state.name !== 'fetching') return;
    const { plan, layout } = this.#state;
    if (said.size !== layout.size) return this.hadNot(from);
    const chunks = said.chunks === null ? null : new ChunkSet(plan.chunkCount, said.chunks);
    plan.holds(from, chunks === null || chunks.isFull ? null : chunks);
  }

  // ── Steps ──────────────────────────────────────────────────────────────────────────────────────────────────────

  #go(): void {
    if (this.#state.name === 'learning') this.#learn();
    else if (this.#state.name === 'fetching') this.#askChunks(this.#state);
  }

  /**
   * Runs an asynchronous flow. If the fetch ends while the flow is waiting, the flow is not
   * resumed.
   */
  #run(flow: Flow): void {
    run(flow, { wanted: () => this.#state.name !== 'over' });
  }

  #learn(): void {
    if (readCid(this.cid)?.kind === 'raw') {
      // Use only peers that have the complete blob. A peer that reports a partial copy of a
      // single-chunk blob has no data yet, and two such peers would wait for each other forever.
      for (const { size, chunks } of this.#said.values())
        if (chunks === null && size <= BLOB_CHUNK_BYTES)
          return this.#run(
            this.#prepare({ layout: layoutOfRaw(this.cid, size), manifest: undefined }),
          );
      return;
    }
    const [first] = this.#said;
    if (first !== undefined) this.#run(this.#askManifest(first[0], first[1].size));
  }

  *#askManifest(node: NodeId, size: number): Flow {
    this.#state = { name: 'asking' };
    const { cid } = this;
    const bytesMax = manifestBytesMax(size);
    const answer = yield* wait<ChunkResponse | ChunkRequestFailure>((done) =>
      this.#init.asks.ask({ cid, node, chunk: -1, bytesMax, done }),
    );
    if (typeof answer !== 'string' && equalBytes(answer.digest, readCid(cid)!.digest)) {
      const known = this.#read(answer.bytes);
      // A manifest that matches the CID but is invalid fails the fetch, because every other node
      // would send the same bytes.
      return known instanceof SkeinError ? this.#fail(known) : yield* this.#prepare(known);
    }
    if (typeof answer !== 'string') {
      this.#init.context.note(
        'warn',
        'blob-damaged',
        `the manifest of ${cid} received from ${this.#init.context.nameOf(node)} does not match its CID`,
        { cid, from: node },
      );
      this.#init.send(node, { type: 'doubt', cid, chunk: 0 });
    }
    this.#state = { name: 'learning' };
    this.hadNot(node);
    if (answer !== 'down') this.#fault(node);
    this.#go();
  }

  #read(manifest: Uint8Array): Known | SkeinError {
    try {
      return { layout: layoutOfManifest(this.cid, manifest), manifest };
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      return error;
    }
  }

  /** Frees disk space and determines which chunks are missing. */
  *#prepare(known: Known): Flow {
    const { layout } = known;
    this.#state = { name: 'admitting', ...known };
    const refusal = yield* wait<SkeinError | undefined>((done) =>
      this.#init.room.make(layout.size, 0, done),
    );
    if (refusal !== undefined) {
      this.#init.store.dropPart(this.cid, () => undefined);
      return this.#fail(refusal);
    }
    this.#state = { name: 'resuming', ...known };
    const { context } = this.#init;
    const plan = new FetchPlan(layout.chunkCount, () => context.ports.random.float());
    // Look for a partial download only if the blob has several chunks. A single chunk is fetched as
    // quickly as it is checked on disk.
    if (layout.chunkCount > 1) {
      yield* this.#resume(layout, plan);
      // The time spent on the disk does not count toward the search timeout.
      this.#hopeAt = context.now();
    }
    this.#state = { name: 'fetching', ...known, plan };
    for (const peer of this.#said.keys()) this.#takeIn(peer);
    this.#go();
  }

  /** Verifies the chunks that an earlier attempt left on disk. */
  *#resume(layout: BlobLayout, plan: FetchPlan): Flow {
    const { store } = this.#init;
    for (let chunk = 0; chunk < layout.chunkCount; chunk++) {
      const length = chunkLength(layout, chunk);
      const bytes = yield* attempt<Uint8Array>((done) =>
        store.readPart(this.cid, chunk * BLOB_CHUNK_BYTES, length, done),
      );
      if (bytes instanceof Error || bytes.byteLength === 0) return;
      if (bytes.byteLength < length) continue;
      const digest = yield* wait<Uint8Array>((done) => store.digest(bytes, done));
      if (equalBytes(digest, chunkDigest(layout, chunk))) plan.here(chunk);
    }
  }

  #askChunks(state: Fetching): void {
    const { plan, layout } = state;
    if (plan.complete) return this.#underWay === 0 ? this.#finish(state) : undefined;
    for (;;) {
      const pick = plan.next(this.#init.context.now(), this.#interested.size > 0);
      if (pick === undefined) return;
      const bytes = chunkLength(layout, pick.chunk);
      if (!this.#init.take(bytes)) return;
      plan.asked(pick);
      if (plan.holders.get(pick.node)?.chunks === null)
        for (const peer of this.#interested)
          this.#init.send(peer, { type: 'taking', cid: this.cid, chunk: pick.chunk });
      this.#underWay++;
      this.#bytesTaken += bytes;
      this.#run(this.#fetchChunk(state, pick, bytes));
    }
  }

  /** Requests one chunk, verifies it, stores it and notifies interested peers. */
  *#fetchChunk({ plan, layout }: Fetching, pick: ChunkChoice, bytesMax: number): Flow {
    const { cid } = this;
    const { node, chunk } = pick;
    const answer = yield* wait<ChunkResponse | ChunkRequestFailure>((done) =>
      this.#init.asks.ask({ cid, node, chunk, bytesMax, done }),
    );
    plan.answered(node);
    const bytes = this.#intactChunk(plan, layout, pick, answer);
    if (bytes === undefined) plan.missing(chunk);
    else {
      // Request the next chunk while this one is being written to disk.
      this.#go();
      const error = yield* this.#store(plan, chunk, bytes);
      if (error !== undefined) return this.#fail(this.#notStored(error));
      plan.here(chunk);
      this.#trust.good(node);
      for (const peer of this.#interested) this.#init.send(peer, { type: 'gained', cid, chunk });
    }
    this.#underWay--;
    this.#giveBack(bytesMax);
    this.#go();
  }

  /**
   * Returns the bytes of a chunk if they match its digest. Otherwise records a failure against the
   * sender.
   */
  #intactChunk(
    plan: FetchPlan,
    layout: BlobLayout,
    pick: ChunkChoice,
    answer: ChunkResponse | ChunkRequestFailure,
  ): Uint8Array | undefined {
    const { node, chunk } = pick;
    if (answer === 'damaged') return this.#damaged(plan, pick, 'could not be decompressed');
    if (typeof answer === 'string' || answer.bytes.byteLength !== chunkLength(layout, chunk)) {
      const lost = typeof answer === 'string' ? answer : 'gone';
      if (lost === 'gone' || lost === 'down') this.hadNot(node);
      else this.#rest(plan, node);
      if (lost !== 'down') this.#fault(node);
      return undefined;
    }
    const { bytes, digest, tookMs } = answer;
    plan.measured(node, bytes.byteLength / Math.max(tookMs, 0.1));
    return equalBytes(digest, chunkDigest(layout, chunk))
      ? bytes
      : this.#damaged(plan, pick, 'does not match its digest');
  }

  /** Writes a chunk, evicting blobs if the disk is full. Returns the error if the write fails. */
  *#store(plan: FetchPlan, chunk: number, bytes: Uint8Array): Flow<Error | undefined> {
    const { store, asks, room } = this.#init;
    for (;;) {
      const error = yield* wait<Error | undefined>((done) => {
        const written = (failure?: Error): void => {
          if (failure === undefined) asks.reuse(bytes);
          done(failure);
        };
        if (plan.chunkCount === 1) store.write(this.cid, bytes, written);
        else store.writePart(this.cid, chunk * BLOB_CHUNK_BYTES, bytes, written);
      });
      if (error === undefined || !isDiskFull(error)) return error;
      // The loop terminates because every retry has evicted something.
      const freed = yield* wait<boolean>((done) => room.squeeze(bytes.byteLength, done));
      if (!freed) return error;
    }
  }

  #damaged(plan: FetchPlan, { node, chunk }: ChunkChoice, what: string): undefined {
    const { context, send } = this.#init;
    context.note(
      'warn',
      'blob-damaged',
      `chunk ${chunk} of ${this.cid} received from ${context.nameOf(node)} ${what}`,
      { cid: this.cid, from: node, chunk },
    );
    send(node, { type: 'doubt', cid: this.cid, chunk });
    // Drop the node as a holder if it has sent too many corrupt chunks, or if this was the blob's
    // only chunk.
    if (!this.#trust.wrong(node) || plan.chunkCount === 1) this.hadNot(node);
    else plan.damaged(node, chunk);
  }

  #rest(plan: FetchPlan, node: NodeId): void {
    const holder = plan.holders.get(node);
    if (holder !== undefined) holder.restUntil = this.#init.context.now() + HOLDER_BACKOFF_MS;
  }

  #giveBack(bytes: number): void {
    this.#bytesTaken -= bytes;
    this.#init.giveBack(bytes);
  }

  #finish(state: Fetching): void {
    this.#state = { ...state, name: 'finishing' };
    const { layout, manifest } = state;
    const end = (error?: Error): void =>
      this.#init.done(error === undefined ? undefined : this.#notStored(error), layout.size);
    // A single-chunk blob was written directly as a complete file, so it needs no finishing step.
    if (layout.chunkCount === 1) end();
    else this.#init.store.finish(this.cid, layout.size, manifest, end);
  }

  #fail(error: SkeinError): void {
    this.stop();
    this.#init.done(error, 0);
  }

  #notStored(error: Error): SkeinError {
    const full = isDiskFull(error);
    const what = full ? fullStoreText(error) : error.message;
    if (full) this.#init.store.dropPart(this.cid, () => undefined);
    return new SkeinError(
      full ? 'BLOB_DISK_FULL' : 'BLOB_STORE_FAILED',
      `${this.cid} could not be stored: ${what}`,
      { cid: this.cid },
      { cause: error },
    );
  }

  #notFound(): SkeinError {
    const peers = this.#init.context.ports.transport.peers().length;
    const have =
      this.#plan === undefined
        ? ''
        : `; ${this.#plan.have.count} of ${this.#plan.chunkCount} chunks were downloaded and are kept for the next attempt`;
    return new SkeinError(
      'BLOB_NOT_FOUND',
      peers === 0
        ? `This node does not have ${this.cid}, and no other node is connected${have}`
        : `None of ${peers} connected nodes has ${this.cid}${have}`,
      { cid: this.cid },
    );
  }
}
