/** The image store of Docker or podman. */
import { createReadStream } from 'node:fs';
import { open, rm, statfs, type FileHandle } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import { Readable } from 'node:stream';
import { sizeText } from '../../../core/text/size.ts';
import {
  ImageError,
  type ImagePart,
  type NamedImage,
  type StoredImage,
} from '../../../ports/image-engine.ts';
import type { ImageId } from '../../../ports/images.ts';
import type { DirectoryBlobStore } from '../../../io/blobs/directory-store.ts';
import { importFile } from '../../../io/blobs/import-file.ts';
import { callEngine, type Engine } from '../../../executor/capabilities/container-engine.ts';
import { diskSpaceFromStatfs } from '../../../io/disk/disk-space.ts';
import { hexOf, openArchive, writeArchive } from './archive.ts';
import { query, transfer, type TransferOptions } from './client.ts';
import { listedImages } from './manifest-list.ts';
import { aliasArchive, platformImages, type PlatformImages } from './platforms.ts';
import { scanTarStream } from './tar.ts';

/** The repository of Skein's own tags. Each tag is the hash of the image's configuration. */
const REPOSITORY = 'localhost/skein-image';
/** The number of most recent images that are searched for layers that need not be fetched. */
const SEARCHED_IMAGES_MAX = 500;
/** How long the kind of Docker's image store is remembered. */
const STORE_KIND_MS = 60_000;
const IDENTIFIED_MAX = 1000;

/**
 * The fields of `image inspect` that are used. Only Docker has `Metadata`. For an incomplete image
 * (see `PlatformImage`), Docker 28 reports neither the architecture nor the layers.
 */
interface Inspected {
  readonly Id: string;
  readonly RepoTags?: readonly string[] | null;
  readonly Architecture?: string;
  readonly Created?: string;
  readonly Size: number;
  readonly RootFS?: { readonly Layers?: readonly string[] | null };
  readonly Metadata?: { readonly LastTagTime?: string };
}

interface Identified {
  readonly images: PlatformImages;
  readonly taggedAt: string | undefined;
}

/** The methods are those of the port `ImageEngine`, but return promises. */
export class EngineImages {
  readonly #engine: Engine;
  readonly #store: DirectoryBlobStore;
  readonly #transferOptions: TransferOptions;
  /** Maps the IDs in containerd's image store, which are hashes of manifests, to their images. */
  readonly #identified = new Map<string, Identified>();
  #storeKind = { isContainerd: false, validUntil: 0 };

  constructor(engine: Engine, store: DirectoryBlobStore, signal: AbortSignal, nice = 0) {
    this.#engine = engine;
    this.#store = store;
    this.#transferOptions = { signal, nice };
  }

  /** Tries twice, because a build may replace the image while it is being examined. */
  find(name: string): Promise<NamedImage | undefined> {
    return this.#find(name).catch((error: unknown) => {
      if (error instanceof ImageError) throw error;
      return this.#find(name);
    });
  }

  async #find(name: string): Promise<NamedImage | undefined> {
    // `build -t app` makes `docker.io/library/app` in Docker, but `localhost/app` in podman.
    const built = name.replace(/^docker\.io\/(?:library\/)?/, 'localhost/');
    const hasAlias = this.#engine.name === 'podman' && built !== name;
    const local = hasAlias ? await this.#inspect(built) : undefined;
    const image = local ?? (await this.#inspect(name));
    if (image === undefined) return undefined;
    const times = [image.Created, image.Metadata?.LastTagTime];
    const changedAt = Math.max(0, ...times.map((time) => Date.parse(time ?? '') || 0));
    const architecture = image.Architecture ?? '';
    if (!(await this.#isContainerd())) {
      const found = {
        id: `sha256:${image.Id.replace('sha256:', '')}`,
        architecture,
        changedAt,
        ...(this.#engine.name === 'podman' && { lacksTagTime: true }),
      };
      const matched = local === undefined ? name : built;
      const mayBeList =
        this.#engine.name === 'podman' && image.RepoTags?.includes(matched) !== true;
      return mayBeList ? { ...found, others: await listedImages(this.#engine, matched) } : found;
    }
    const images = await this.#identify(image);
    await this.#keep(image, images);
    const [own, ...others] = images;
    return {
      id: own.id,
      architecture: own.architecture || architecture,
      changedAt,
      others: others.map((other) => ({ id: other.id, architecture: other.architecture })),
      isTagged: true,
    };
  }

  async get(id: ImageId): Promise<StoredImage | undefined> {
    const image = await this.#locate(id);
    if (image === undefined) return undefined;
    const reference = image.RepoTags?.includes(tagOf(id)) === true ? tagOf(id) : image.Id;
    const layers = image.RootFS?.Layers ?? [];
    if (layers.length === 0 && (await this.#isContainerd())) await this.#identify(image);
    const incomplete = [...this.#identified.values()].find(
      ({ images: [own] }) => own.id === id && !own.isComplete,
    );
    const registryDigest = incomplete?.images[0].manifest?.digest;
    return { reference, layers, ...(registryDigest !== undefined && { registryDigest }) };
  }

  pull(name: string): Promise<void> {
    return transfer(this.#engine, ['pull', '--quiet', '--', name], this.#transferOptions);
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
    return this.#withArchive(image, async (file) => {
      const saved = await openArchive(file, id);
      if (saved.id !== id) throw new Error(`${this.#engine.name} saved another image, ${saved.id}`);
      const parts: ImagePart[] = [];
      for (const digest of digests)
        parts.push({ digest, ...(await importFile(this.#store, saved.read(digest))) });
      return parts;
    });
  }

  async load(id: ImageId, parts: readonly ImagePart[]): Promise<void> {
    const input = writeArchive(id, tagOf(id), parts, ({ cid }) =>
      createReadStream(this.#store.pathOf(cid)),
    );
    await transfer(this.#engine, ['load', '--quiet'], { input, ...this.#transferOptions });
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
    const known = [...this.#identified]
      .filter(([, { images }]) => images[0].id === id)
      .map(([own]) => own);
    for (const reference of [tagOf(id), ...known]) {
      const image = await this.#inspect(reference);
      if (image !== undefined) return image;
    }
    return undefined;
  }

  /** The archive is only scanned, so this needs no disk space. */
  async #identify({ Id, Metadata }: Inspected): Promise<PlatformImages> {
    // A pull can add a platform or a missing layer without changing the ID.
    const taggedAt = Metadata?.LastTagTime;
    const known = this.#identified.get(Id);
    if (known !== undefined && known.taggedAt === taggedAt) return known.images;
    let images!: PlatformImages;
    await transfer(this.#engine, ['save', Id], {
      output: async (stream) => void (images = platformImages(await scanTarStream(stream))),
      ...this.#transferOptions,
    });
    if (this.#identified.size >= IDENTIFIED_MAX) this.#identified.clear();
    this.#identified.set(Id, { images, taggedAt });
    return images;
  }

  /**
   * Gives each platform's image a tag of Skein's own, because containerd's store deletes an image
   * as soon as a build takes its name. The other stores leave it without a name.
   */
  async #keep(source: Inspected, images: PlatformImages): Promise<void> {
    for (const image of images) {
      if (image.manifest === undefined) continue;
      // The image that runs here keeps all platforms, so that `--platform` can still choose one.
      const manifests = (image === images[0] ? images : [image]).flatMap(
        ({ manifest }) => manifest ?? [],
      );
      const { digest, bytes } = aliasArchive(tagOf(image.id), manifests);
      const tagged = await this.#inspect(tagOf(image.id));
      if (tagged !== undefined && (tagged.Id === digest || !image.isComplete)) continue;
      const options = { input: Readable.from([bytes]), ...this.#transferOptions };
      // Without the tag, the image still runs for as long as it has its name.
      await transfer(this.#engine, ['load', '--quiet'], options).catch(() => undefined);
      if ((await this.#inspect(source.Id)) === undefined) {
        // The new tag may refer to content that the engine has already deleted.
        await this.remove(image.id);
        if (tagged !== undefined) await query(this.#engine, ['tag', tagged.Id, tagOf(image.id)]);
        throw new Error('the image was replaced while it was being examined');
      }
      if (tagged !== undefined) await this.#removeUnnamed(tagged.Id);
    }
  }

  /** Removes the image that `load` has taken a tag from. Docker refuses while a container uses it. */
  async #removeUnnamed(reference: string): Promise<void> {
    if ((await this.#inspect(reference))?.RepoTags?.length === 0)
      await callEngine(this.#engine, ['rmi', reference]);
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
  async #withArchive<T>(image: Inspected, use: (file: FileHandle) => Promise<T>): Promise<T> {
    const { free } = diskSpaceFromStatfs(await statfs(this.#store.path));
    if (free < image.Size)
      throw new ImageError(
        'exhausted',
        `saving the image needs ${sizeText(image.Size)} in the data directory, which has ${sizeText(free)} free`,
      );
    const path = this.#store.temporary();
    const output = await open(path, 'wx+', 0o600);
    try {
      await rm(path);
      await transfer(this.#engine, ['save', image.Id], { output, ...this.#transferOptions });
      return await use(output);
    } finally {
      await output.close();
    }
  }
}

function tagOf(id: ImageId): string {
  return `${REPOSITORY}:${hexOf(id)}`;
}
