/** The image store of Docker or podman. */
import { createReadStream } from 'node:fs';
import { open, rm, statfs } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import { sizeText } from '../../core/lib/size-text.ts';
import {
  ImageError,
  type ImagePart,
  type NamedImage,
  type StoredImage,
} from '../../ports/image-engine.ts';
import type { ImageId } from '../../ports/images.ts';
import type { DirectoryBlobStore } from '../blobs/directory-store.ts';
import { importFile } from '../blobs/import-file.ts';
import { wholeFile } from '../blobs/layout.ts';
import type { Engine } from '../containers/engine.ts';
import { hexOf, openArchive, writeArchive, type SavedImage } from './archive.ts';
import { query, transfer } from './client.ts';

/** The repository of Skein's own tags. Each tag is the hash of the image's configuration. */
const REPOSITORY = 'localhost/skein-image';
/** The number of most recent images that are searched for layers that need not be fetched. */
const SEARCHED_IMAGES_MAX = 500;
/** How long the kind of Docker's image store is remembered. */
const STORE_KIND_MS = 60_000;
const IDENTIFIED_MAX = 1000;

/** The fields of `image inspect` that are used. Only Docker has `Metadata`. */
interface Inspected {
  readonly Id: string;
  readonly RepoTags?: readonly string[] | null;
  readonly Architecture: string;
  readonly Created?: string;
  readonly Size: number;
  readonly RootFS: { readonly Layers?: readonly string[] | null };
  readonly Metadata?: { readonly LastTagTime?: string };
}

/** The methods are those of the port `ImageEngine`, but return promises. */
export class EngineImages {
  readonly #engine: Engine;
  readonly #store: DirectoryBlobStore;
  readonly #signal: AbortSignal;
  /** Maps the IDs in containerd's image store, which are hashes of manifests, to Skein's. */
  readonly #identified = new Map<string, ImageId>();
  #storeKind = { isContainerd: false, validUntil: 0 };

  constructor(engine: Engine, store: DirectoryBlobStore, signal: AbortSignal) {
    this.#engine = engine;
    this.#store = store;
    this.#signal = signal;
  }

  async find(name: string): Promise<NamedImage | undefined> {
    // `build -t app` makes `docker.io/library/app` in Docker, but `localhost/app` in podman.
    const built = name.replace(/^docker\.io\/(?:library\/)?/, 'localhost/');
    const hasAlias = this.#engine.name === 'podman' && built !== name;
    const image =
      (hasAlias ? await this.#inspect(built) : undefined) ?? (await this.#inspect(name));
    if (image === undefined) return undefined;
    const times = [image.Created, image.Metadata?.LastTagTime];
    return {
      id: await this.#identify(image),
      architecture: image.Architecture,
      changedAt: Math.max(0, ...times.map((time) => Date.parse(time ?? '') || 0)),
    };
  }

  /**
   * An image that the engine had before gets no tag, because Docker would then report it as the
   * most recently tagged one.
   */
  async get(id: ImageId): Promise<StoredImage | undefined> {
    const image = await this.#locate(id);
    if (image === undefined) return undefined;
    const isTagged = image.RepoTags?.includes(tagOf(id)) === true;
    return { reference: isTagged ? tagOf(id) : image.Id, layers: image.RootFS.Layers ?? [] };
  }

  pull(name: string): Promise<void> {
    return transfer(this.#engine, ['pull', '--quiet', '--', name], { signal: this.#signal });
  }

  /** An engine identifies a layer together with all layers below it, so only a prefix counts. */
  async countPresent(layers: readonly string[]): Promise<number> {
    // containerd would store the empty stand-ins as the image's layers.
    if (await this.#isContainerd()) return 0;
    const listed = await query(this.#engine, ['images', '--quiet', '--no-trunc']);
    const ids = [...new Set(listed?.match(/\S+/g))].slice(0, SEARCHED_IMAGES_MAX);
    if (ids.length === 0) return 0;
    const format = '{{json .RootFS.Layers}}';
    const lines = await query(this.#engine, ['image', 'inspect', '--format', format, ...ids]);
    const counts = (lines?.match(/.+/g) ?? []).map((line) => {
      const own = (JSON.parse(line) ?? []) as readonly string[];
      const first = layers.findIndex((digest, at) => digest !== own[at]);
      return first === -1 ? layers.length : first;
    });
    return Math.max(0, ...counts);
  }

  async save(id: ImageId, digests: readonly string[]): Promise<readonly ImagePart[]> {
    const image = await this.#locate(id);
    if (image === undefined) throw new Error(`${this.#engine.name} no longer has the image`);
    return this.#withArchive(image, async (saved) => {
      if (saved.id !== id) throw new Error(`${this.#engine.name} saved another image, ${saved.id}`);
      const parts: ImagePart[] = [];
      for (const digest of digests)
        parts.push({ digest, ...(await importFile(this.#store, saved.read(digest))) });
      return parts;
    });
  }

  async load(id: ImageId, parts: readonly ImagePart[]): Promise<void> {
    const input = writeArchive(id, tagOf(id), parts, ({ cid }) =>
      createReadStream(this.#store.fileOf(wholeFile(cid))),
    );
    await transfer(this.#engine, ['load', '--quiet'], { input, signal: this.#signal });
    if ((await this.#locate(id)) === undefined)
      throw new Error(`${this.#engine.name} does not have the image after loading it`);
  }

  async remove(id: ImageId): Promise<void> {
    await query(this.#engine, ['rmi', tagOf(id)]);
  }

  async #inspect(reference: string): Promise<Inspected | undefined> {
    const text = await query(this.#engine, ['image', 'inspect', '--', reference]);
    return text === undefined ? undefined : (JSON.parse(text) as readonly Inspected[])[0];
  }

  async #locate(id: ImageId): Promise<Inspected | undefined> {
    if (!(await this.#isContainerd())) return this.#inspect(`sha256:${hexOf(id)}`);
    const known = [...this.#identified].filter(([, each]) => each === id).map(([own]) => own);
    for (const reference of [tagOf(id), ...known]) {
      const image = await this.#inspect(reference);
      if (image !== undefined) return image;
    }
    return undefined;
  }

  /** Only an archive shows the configuration of an image in containerd's store. */
  async #identify(image: Inspected): Promise<ImageId> {
    if (!(await this.#isContainerd())) return `sha256:${image.Id.replace('sha256:', '')}`;
    const id =
      this.#identified.get(image.Id) ??
      (await this.#withArchive(image, (saved) => Promise.resolve(saved.id)));
    if (this.#identified.size >= IDENTIFIED_MAX) this.#identified.clear();
    this.#identified.set(image.Id, id);
    return id;
  }

  async #isContainerd(): Promise<boolean> {
    if (this.#engine.name === 'docker' && performance.now() >= this.#storeKind.validUntil) {
      const status = await query(this.#engine, ['info', '--format', '{{json .DriverStatus}}']);
      // Without its daemon, the client may succeed and print `null`.
      const isKnown = status?.trim() !== 'null';
      this.#storeKind = {
        isContainerd: status?.includes('io.containerd.snapshotter') === true,
        validUntil: isKnown ? performance.now() + STORE_KIND_MS : 0,
      };
    }
    return this.#storeKind.isContainerd;
  }

  /** Saves an image to a file that has no name, so that it cannot outlive this process. */
  async #withArchive<T>(image: Inspected, use: (saved: SavedImage) => Promise<T>): Promise<T> {
    const { bavail, bsize } = await statfs(this.#store.path);
    if (bavail * bsize < image.Size)
      throw new ImageError(
        'unavailable',
        `saving the image needs ${sizeText(image.Size)} in the data directory, which has ${sizeText(bavail * bsize)} free`,
      );
    const path = this.#store.temporary();
    const output = await open(path, 'wx+', 0o600);
    try {
      await rm(path);
      await transfer(this.#engine, ['save', image.Id], { output, signal: this.#signal });
      return await use(await openArchive(output));
    } finally {
      await output.close();
    }
  }
}

function tagOf(id: ImageId): string {
  return `${REPOSITORY}:${hexOf(id)}`;
}
