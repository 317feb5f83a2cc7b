/** The images in this node's engine, and the blobs that hold their layers. */
import type { Cid } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import {
  ImageError,
  type EngineDone,
  type ImageEngine,
  type ImagePart,
  type NamedImage,
  type StoredImage,
} from '../../ports/image-engine.ts';
import type { ImageId } from '../../ports/images.ts';
import type { Blobs } from '../blobs/blobs.ts';
import { retentionMsOf } from '../blobs/quota.ts';
import type { NodeContext } from '../context.ts';
import { run, wait, type Flow } from '../flow.ts';
import { IMAGE_COPIES_MAX, IMAGE_RECENT_MS } from './limits.ts';
import { SharedWork } from './shared-work.ts';
import { ImageTable } from './table.ts';

/** Reports the images that unfinished runs have pinned, or undefined if that is not known now. */
type ReadPinned = (done: (ids: readonly unknown[] | undefined) => void) => void;

export class LocalImages {
  readonly #context: NodeContext;
  readonly #blobs: Blobs;
  readonly #readPinned: ReadPinned;
  readonly #table: ImageTable;
  readonly #lookups = new SharedWork<NamedImage | undefined | ImageError>('repeat');
  readonly #pulls = new SharedWork<void | ImageError>('join');
  /** The saves that wait for the current one, or undefined if none is in progress. */
  #saves: (() => void)[] | undefined;
  #isCleanupScheduled = false;

  constructor(context: NodeContext, blobs: Blobs, readPinned: ReadPinned) {
    this.#context = context;
    this.#blobs = blobs;
    this.#readPinned = readPinned;
    this.#table = new ImageTable(context);
  }

  start(): void {
    this.#table.read();
    this.#scheduleCleanup();
  }

  find(name: string): Flow<NamedImage | undefined | ImageError> {
    return this.#lookups.share(name, () => this.#lookUp(name));
  }

  /**
   * podman does not record when an image was tagged. If a name has moved since the last lookup, the
   * time of that lookup is a lower bound, which makes a rollback to an older image count as new.
   */
  *#lookUp(name: string): Flow<NamedImage | undefined | ImageError> {
    const at = this.wall;
    const found = yield* this.#call<NamedImage | undefined>((engine, done) =>
      engine.find(name, done),
    );
    if (found instanceof ImageError) return found;
    if (found?.isTagged === true) {
      for (const { id } of [found, ...(found.others ?? [])]) this.#table.setCopy(id, this.wall);
      this.#scheduleCleanup();
    }
    const last = this.#table.names.get(name);
    const since = last?.image?.id === found?.id ? last?.image?.changedAt : last?.at;
    const earliest = mutant(this.#context.init, 'image-rollback-unseen') ? 0 : (since ?? 0);
    const image = found && { ...found, changedAt: Math.max(found.changedAt, earliest) };
    const isKnown = last !== undefined && (last.at === 0 || last.image?.id === found?.id);
    const firstAt = isKnown ? (last.firstAt ?? last.at) : at;
    this.#table.setName(name, { image: image ?? null, at, firstAt });
    return image;
  }

  /** Returns how long after its `changedAt` the last image found may have been given the name. */
  ageDoubtMs(name: string): number {
    const { image, firstAt = 0 } = this.#table.names.get(name) ?? {};
    return image?.lacksTagTime === true ? Math.max(0, Math.round(firstAt - image.changedAt)) : 0;
  }

  /** Returns what the name referred to when the engine last answered. */
  lastFound(name: string): NamedImage | undefined {
    return this.#table.names.get(name)?.image ?? undefined;
  }

  get(id: ImageId): Flow<StoredImage | undefined | ImageError> {
    return this.#call((engine, done) => engine.get(id, done));
  }

  /** Pulls an image unless the engine has the name already, so that a user's tag never moves. */
  pull(name: string): Flow<void | ImageError> {
    return this.#pulls.share(name, () => this.#pull(name));
  }

  *#pull(name: string): Flow<void | ImageError> {
    const found = yield* this.find(name);
    if (found !== undefined) return found instanceof ImageError ? found : undefined;
    this.#context.note('info', 'image-pulling', `pulling image ${name}`, { name });
    const error = yield* this.#call<void>((engine, done) => engine.pull(name, done));
    // Skein's own pull is not a user's choice, so it must not outrank a newer build elsewhere.
    if (error === undefined) this.#table.setName(name, { image: null, at: 0 });
    return error;
  }

  *countPresent(layers: readonly string[]): Flow<number> {
    const count = yield* this.#call<number>((engine, done) => engine.countPresent(layers, done));
    return count instanceof ImageError ? 0 : count;
  }

  /** Returns the part with this digest if its blob is on this node. */
  part(digest: string): ImagePart | undefined {
    const part = this.#table.parts.get(digest);
    return part !== undefined && this.#blobs.get(part.cid) !== undefined ? part : undefined;
  }

  /** Returns the blobs that hold parts of images. They are evicted first when the disk fills. */
  blobs(): Cid[] {
    return Array.from(this.#table.parts.values(), ({ cid }) => cid);
  }

  /**
   * Makes parts of an image available as blobs. Saves run one at a time, because each needs disk
   * space for a whole image, and the next one often finds its parts already stored.
   */
  *save(id: ImageId, digests: readonly string[]): Flow<readonly ImagePart[] | ImageError> {
    if (this.#saves === undefined) this.#saves = [];
    else yield* wait((done) => this.#saves!.push(done));
    const stored = digests.flatMap((digest) => this.part(digest) ?? []);
    const lacking = digests.filter((digest) => this.part(digest) === undefined);
    const saved =
      lacking.length === 0
        ? []
        : yield* this.#call<readonly ImagePart[]>((engine, done) => engine.save(id, lacking, done));
    const next = this.#saves.shift();
    if (next === undefined) this.#saves = undefined;
    else this.#context.defer(next);
    if (saved instanceof ImageError) return saved;
    for (const part of saved) this.#table.setPart(part);
    return [...stored, ...saved];
  }

  *load(id: ImageId, parts: readonly ImagePart[]): Flow<void | ImageError> {
    // The copy is recorded first, so that its tag is cleaned up even if the node dies meanwhile.
    this.#table.setCopy(id, this.wall);
    this.#scheduleCleanup();
    const error = yield* this.#call<void>((engine, done) => engine.load(id, parts, done));
    if (error instanceof ImageError) {
      // The damage may be in a local blob, which the next attempt must then fetch again.
      for (const { cid } of parts) yield* wait((done) => this.#blobs.verify(cid, () => done()));
      return error;
    }
    for (const part of parts) this.#table.setPart(part);
    this.used(id);
    run(this.#cleanUp());
    return undefined;
  }

  /** Delays the removal of Skein's tag. */
  used(id: ImageId): void {
    if (this.#table.copies.has(id)) this.#table.setCopy(id, this.wall);
  }

  get wall(): number {
    return Math.round(this.#context.ports.clock.wall());
  }

  #scheduleCleanup(): void {
    if (this.#isCleanupScheduled || this.#table.copies.size === 0) return;
    this.#isCleanupScheduled = true;
    const done = (): void => {
      this.#isCleanupScheduled = false;
      this.#scheduleCleanup();
    };
    this.#context.after(IMAGE_RECENT_MS, () => run(this.#cleanUp(), { done }));
  }

  /** Removes Skein's tags that have expired or exceed the limit, unless a run still needs them. */
  *#cleanUp(): Flow {
    const { copies } = this.#table;
    const expired = [...copies]
      .toSorted(([, a], [, b]) => b - a)
      .filter(([, usedAt], rank) => {
        const keptMs = rank < IMAGE_COPIES_MAX ? retentionMsOf(this.#context) : 0;
        return this.wall - usedAt >= Math.max(keptMs, IMAGE_RECENT_MS);
      });
    if (expired.length === 0) return;
    const pinned = yield* wait(this.#readPinned);
    if (pinned === undefined) return;
    for (const [id, usedAt] of expired) {
      if (pinned.includes(id) || copies.get(id) !== usedAt) continue;
      // The engine refuses while a container uses the image. The next cleanup then tries again.
      const error = yield* this.#call<void>((engine, done) => engine.remove(id, done));
      if (error === undefined && copies.get(id) === usedAt) this.#table.deleteCopy(id);
    }
  }

  /** Calls the engine. The flow is never resumed if the node has stopped. */
  *#call<T>(begin: (engine: ImageEngine, done: EngineDone<T>) => void): Flow<T | ImageError> {
    const context = this.#context;
    const engine = context.ports.imageEngine;
    return yield* wait<T | ImageError>((done) => {
      if (engine === undefined)
        context.defer(() => done(new ImageError('unavailable', 'no container engine was found')));
      else begin(engine, (result) => void (context.stopped || done(result)));
    });
  }
}
