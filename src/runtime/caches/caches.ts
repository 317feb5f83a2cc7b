/**
 * Dependency caches: files that runs save under a key for later runs. Each node indexes its own
 * caches, and a lookup queries all nodes. A cache is therefore found as long as one of its nodes is
 * reachable, even without a leader, and adds nothing to the log.
 */
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import { sizeText } from '../../core/text/size.ts';
import type { CacheCopies } from '../../ports/executor.ts';
import type { CacheMessage } from '../../protocol/blobs/blob-codec.ts';
import { cidOf, DIGEST_BYTES } from '../../protocol/blobs/cid.ts';
import { CACHES_MAX } from '../../protocol/limits.ts';
import type { Blobs } from '../blobs/blobs.ts';
import type { NodeContext } from '../context.ts';
import { PendingRequests } from '../rpc/pending-requests.ts';
import { chooseCache, withoutDeleted, type ChosenCache, type SeenCache } from './choose.ts';
import { CACHE_QUERY_TIMEOUT_MS, DELETION_QUERY_TIMEOUT_MS } from './limits.ts';
import { CacheTable, type CacheEntry, type RemovedKey } from './table.ts';

type Message<T extends CacheMessage['type']> = Extract<CacheMessage, { readonly type: T }>;

type Question = Omit<Message<'findCaches'>, 'id'> | Omit<Message<'dropCaches'>, 'id'>;

const ENVIRONMENT_ABOUT_LENGTH_MAX = 100;

export class Caches {
  readonly #context: NodeContext;
  readonly #blobs: Blobs;
  readonly #quotaBytes: number;
  readonly #table: CacheTable;
  readonly #requests: PendingRequests<Message<'caches'>>;
  readonly #startedAt: number;

  /** @param quotaBytes The maximum total size of the caches on this node. */
  constructor(context: NodeContext, blobs: Blobs, quotaBytes: number) {
    this.#context = context;
    this.#blobs = blobs;
    this.#quotaBytes = quotaBytes;
    this.#table = new CacheTable(context);
    this.#startedAt = context.now();
    const policy = { timeoutMs: CACHE_QUERY_TIMEOUT_MS };
    this.#requests = new PendingRequests(context, policy, context.firstId() + 1);
  }

  get #copies(): CacheCopies | undefined {
    return this.#context.ports.executor.cacheCopies;
  }

  start(): void {
    this.#table.read();
    const storage = this.#context.ports.packages?.storage;
    if (storage !== undefined) storage.onChange = () => this.#evict();
    if (this.#copies !== undefined) this.#copies.onChange = () => this.#evict();
  }

  /**
   * Finds the best cache in the cluster, in the first scope that has a match.
   * @param keys The exact key, followed by fallback prefixes.
   * @param done Receives undefined if no responding node has a match.
   */
  find(
    scopes: readonly string[],
    keys: readonly string[],
    done: (found: ChosenCache | undefined) => void,
  ): void {
    const answers: (ChosenCache | undefined)[] = [];
    let open = scopes.length;
    for (const [at, scope] of scopes.entries())
      this.#ask({ type: 'findCaches', scope, keys }, (seen) => {
        answers[at] = chooseCache(keys, seen, this.#context.self);
        if (--open === 0) done(answers.find((answer) => answer !== undefined));
      });
  }

  /** Returns this node's caches in these scopes, in the order in which they were saved. */
  stored(scopes: readonly string[]): readonly CacheEntry[] {
    return this.#own().filter(({ scope }) => scopes.includes(scope));
  }

  /** Lists the caches on all reachable nodes. */
  list(done: (seen: readonly SeenCache[]) => void): void {
    this.#ask({ type: 'findCaches', scope: '', keys: [''] }, done);
  }

  /**
   * Deletes caches by key. The deletion is recorded, so copies on nodes that are offline now are
   * ignored later.
   * @param done Receives the deleted caches.
   */
  remove(keys: readonly string[], done: (seen: readonly SeenCache[]) => void): void {
    this.#ask({ type: 'dropCaches', keys }, done);
  }

  /**
   * Registers a cache whose blob is stored locally, and evicts the least recently used caches if
   * the quota is exceeded.
   * @returns '' on success, or the reason for rejecting the cache. A rejected cache's blob is not
   * removed.
   */
  keep(entry: CacheEntry): string {
    if (entry.size > this.#quotaBytes)
      return `not kept: ${sizeText(entry.size)} exceeds this node's cache quota of ${sizeText(this.#quotaBytes)} (--cache-quota)`;
    this.#table.set(entry);
    this.#evict(entry);
    return '';
  }

  /**
   * Evicts caches, their unpacked copies and package environments until they fit the quota, except
   * for a new cache. A copy goes just before its archive.
   */
  #evict(added?: CacheEntry): void {
    const own = this.#own();
    const storage = this.#context.ports.packages?.storage;
    // Deduplicate by CID, because two cache keys may refer to the same blob.
    const blobs = [...new Set(own.map(({ cid }) => cid))]
      .filter((cid) => cid !== added?.cid)
      .map((cid) => this.#blobs.get(cid)!);
    const copies = Array.from(this.#copies?.sizes ?? [], ([copyOf, size]) => {
      const archive = this.#blobs.get(copyOf)!;
      // A copy that can never fit must not displace anything.
      const usedAt = size + archive.size > this.#quotaBytes ? 0 : archive.usedAt;
      return { copyOf, size, usedAt };
    });
    const others = [...copies, ...blobs, ...(storage?.list() ?? [])].toSorted(
      (a, b) => a.usedAt - b.usedAt,
    );
    let bytes = others.reduce((sum, { size }) => sum + size, added?.size ?? 0);
    for (const other of others) {
      if (bytes <= this.#quotaBytes) break;
      if ('copyOf' in other) this.#copies?.remove(other.copyOf);
      else if ('cid' in other) this.#drop(own.filter(({ cid }) => cid === other.cid));
      else if (other.isEvictable) storage?.remove(other.key);
      else continue;
      bytes -= other.size;
    }
  }

  /** Describes the package environments as caches, in a scope from which no module restores. */
  #environments(): CacheEntry[] {
    const { packages, clock } = this.#context.ports;
    return (packages?.storage?.list() ?? []).map(({ key, about, size, keptAt }) => ({
      key,
      scope: 'packages',
      about: about.slice(0, ENVIRONMENT_ABOUT_LENGTH_MAX),
      cid: cidOf('raw', new Uint8Array(DIGEST_BYTES)),
      size,
      ageMs: Math.max(0, Math.round(clock.wall() - keptAt)),
    }));
  }

  /**
   * Removes the blob of a cache that was not saved, unless it is pinned or another cache uses it.
   */
  discard(cid: Cid): void {
    if (!this.blobs().has(cid) && this.#blobs.get(cid)?.pinned !== true)
      this.#blobs.remove(cid, () => undefined);
  }

  /** Returns the blobs that are caches. They are evicted first when the disk fills. */
  blobs(): ReadonlySet<Cid> {
    return new Set(this.#own().map(({ cid }) => cid));
  }

  receive(from: NodeId, message: CacheMessage): void {
    switch (message.type) {
      case 'findCaches':
        return this.#answer(from, message.id, this.#fitting(message));
      case 'dropCaches':
        return this.#answer(from, message.id, this.#removeHere(message.keys));
      case 'caches':
        return this.#requests.receive(from, message);
    }
  }

  peerDown(peer: NodeId): void {
    this.#requests.peerDown(peer);
  }

  #ask(question: Question, done: (seen: readonly SeenCache[]) => void): void {
    this.#context.mesh.connectAll(() => this.#askPeers(question, done));
  }

  #askPeers(question: Question, done: (seen: readonly SeenCache[]) => void): void {
    const { transport } = this.#context.ports;
    const peers = transport.peers();
    const seen: SeenCache[] = [];
    const removed: RemovedKey[] = [];
    const askedAt = this.#context.now();
    const upMs = askedAt - this.#startedAt;
    const mayBeDeleted =
      question.type === 'findCaches' && this.#fitting(question).some(({ ageMs }) => ageMs > upMs);
    this.#requests.start({
      ...(mayBeDeleted && { timeoutMs: DELETION_QUERY_TIMEOUT_MS }),
      to: [this.#context.self, ...peers],
      send: (id, node) => this.#context.sendBlob(node, { ...question, id }),
      onReply: (reply, node) => {
        seen.push(...reply.entries.map((entry) => ({ ...entry, node, name: reply.name })));
        // A late reply must not make a deletion look older than a cache that was reported earlier.
        const lateMs = Math.floor(this.#context.now() - askedAt);
        removed.push(...reply.removed.map(({ key, ageMs }) => ({ key, ageMs: ageMs - lateMs })));
        return 'final';
      },
      done: () => done(question.type === 'dropCaches' ? seen : withoutDeleted(seen, removed)),
    });
  }

  #answer(to: NodeId, id: number, entries: readonly CacheEntry[]): void {
    const { name } = this.#context.init;
    this.#context.sendBlob(to, {
      type: 'caches',
      id,
      name,
      entries: entries.slice(0, CACHES_MAX),
      removed: this.#table.removed(),
    });
  }

  #fitting({ scope, keys }: Omit<Message<'findCaches'>, 'id'>): readonly CacheEntry[] {
    return [...this.#own(), ...this.#environments()].filter(
      (entry) =>
        (scope === '' || entry.scope === scope) && keys.some((key) => entry.key.startsWith(key)),
    );
  }

  #removeHere(keys: readonly string[]): readonly CacheEntry[] {
    const gone = this.#own().filter(({ key }) => keys.includes(key));
    this.#table.remove(keys);
    this.#drop(gone);
    const environments = this.#environments().filter(({ key }) => keys.includes(key));
    for (const { key } of environments) this.#context.ports.packages?.storage?.remove(key);
    return [...gone, ...environments];
  }

  #drop(entries: readonly CacheEntry[]): void {
    this.#table.forget(entries);
    for (const cid of new Set(entries.map((entry) => entry.cid))) this.discard(cid);
  }

  /** Returns this node's caches, dropping the entries and unpacked copies whose blobs are gone. */
  #own(): readonly CacheEntry[] {
    const entries = this.#table.entries();
    const here = entries.filter(({ cid }) => this.#blobs.get(cid) !== undefined);
    if (here.length < entries.length)
      this.#table.forget(entries.filter((entry) => !here.includes(entry)));
    for (const copy of this.#copies?.sizes.keys() ?? [])
      if (!here.some(({ cid }) => cid === copy)) this.#copies?.remove(copy);
    return here;
  }
}
