/** The simulated image store of a container engine. Like podman, it does not record tag times. */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import type { Cid } from '../../src/core/lib/ids.ts';
import type { Clock } from '../../src/ports/clock.ts';
import {
  ImageError,
  type EngineDone,
  type ImageEngine,
  type ImagePart,
  type NamedImage,
  type StoredImage,
} from '../../src/ports/image-engine.ts';
import type { ImageId } from '../../src/ports/images.ts';
import { cidOf } from '../../src/protocol/blobs/cid.ts';
import type { BlobDisk } from './blob-store.ts';

const LOOKUP_MS = 20;
const ARCHIVE_MS = 300;

interface Config {
  readonly architecture: string;
  readonly createdAt: number;
  readonly layers: readonly string[];
}

export interface SimImage extends Config {
  /** The image's ID, which is also its local reference. */
  readonly id: ImageId;
  /** The configuration and the layers, by digest. */
  readonly contents: ReadonlyMap<string, Uint8Array>;
}

function digestOf(bytes: Uint8Array): string {
  return `sha256:${bytesToHex(sha256(bytes))}`;
}

/**
 * @param layers The content of each layer, which must fit into one chunk of a blob.
 * @param createdAt Wall time in ms.
 */
export function buildImage(
  layers: readonly string[],
  createdAt: number,
  architecture = 'amd64',
): SimImage {
  const files = layers.map((layer) => utf8ToBytes(layer));
  const config: Config = {
    architecture,
    createdAt: Math.round(createdAt),
    layers: files.map(digestOf),
  };
  const json = utf8ToBytes(JSON.stringify(config));
  const contents = new Map([json, ...files].map((bytes) => [digestOf(bytes), bytes]));
  return { ...config, id: digestOf(json), contents };
}

/** The images on one machine. They persist across restarts of the node. */
export class ImageDisk {
  readonly images = new Map<ImageId, SimImage>();
  /** The user's tags. */
  readonly tags = new Map<string, ImageId>();
  /** What this machine can pull, by name. */
  registry: ReadonlyMap<string, SimImage> = new Map();
  pullMs = 1000;
  isDown = false;
  /** Whether `load` fails for lack of space. */
  isFull = false;
  /** The names whose lookup fails although the engine is up. */
  readonly unreadable = new Set<string>();
  /** The images for other platforms, by name. Such a name is tagged, as in containerd's store. */
  readonly platforms = new Map<string, readonly SimImage[]>();
  /** Whether `load` needs all layers, including those that the engine has. */
  needsAllLayers = false;
  /** The number of calls that the engine has received. */
  readonly calls = { find: 0, pull: 0, save: 0, load: 0 };

  /** Adds an image and moves a tag to it, as a build does. */
  tag(name: string, image: SimImage): void {
    this.images.set(image.id, image);
    this.tags.set(name, image.id);
  }

  /** Returns the content of a layer that the engine has on top of the same lower layers. */
  layer(layers: readonly string[], at: number): Uint8Array | undefined {
    const chain = layers.slice(0, at + 1);
    return [...this.images.values()]
      .find((image) => chain.every((digest, index) => image.layers[index] === digest))
      ?.contents.get(layers[at]!);
  }
}

/** The ImageEngine port of one process. Callbacks never fire after the process has died. */
export class SimImageEngine implements ImageEngine {
  readonly #disk: ImageDisk;
  readonly #blobs: BlobDisk;
  readonly #clock: Clock;
  readonly #added: (cid: Cid, size: number) => void;

  constructor(
    disk: ImageDisk,
    blobs: BlobDisk,
    clock: Clock,
    added: (cid: Cid, size: number) => void,
  ) {
    this.#disk = disk;
    this.#blobs = blobs;
    this.#clock = clock;
    this.#added = added;
  }

  find(name: string, done: EngineDone<NamedImage | undefined>): void {
    this.#disk.calls.find++;
    const image = this.#disk.images.get(this.#disk.tags.get(name) ?? '');
    this.#later<NamedImage | undefined>(LOOKUP_MS, done, () => {
      if (this.#disk.unreadable.has(name)) return new ImageError('missing', 'content not found');
      if (image === undefined) return undefined;
      const named = {
        id: image.id,
        architecture: image.architecture,
        changedAt: image.createdAt,
        lacksTagTime: true,
      };
      const others = this.#disk.platforms
        .get(name)
        ?.map(({ id, architecture }) => ({ id, architecture }));
      return others === undefined ? named : { ...named, others, isTagged: true };
    });
  }

  get(id: ImageId, done: EngineDone<StoredImage | undefined>): void {
    this.#later(LOOKUP_MS, done, () => {
      const image = this.#disk.images.get(id);
      return image && { reference: id, layers: image.layers };
    });
  }

  pull(name: string, done: EngineDone<void>): void {
    this.#disk.calls.pull++;
    this.#later(this.#disk.pullMs, done, () => {
      const image = this.#disk.registry.get(name);
      if (image === undefined) return new ImageError('missing', 'manifest unknown');
      return this.#disk.tag(name, image);
    });
  }

  countPresent(layers: readonly string[], done: (count: number) => void): void {
    this.#clock.setTimer(LOOKUP_MS, () =>
      done(layers.filter((_, at) => this.#disk.layer(layers, at) !== undefined).length),
    );
  }

  save(id: ImageId, digests: readonly string[], done: EngineDone<readonly ImagePart[]>): void {
    this.#disk.calls.save++;
    this.#later(ARCHIVE_MS, done, () => {
      const contents = this.#disk.images.get(id)?.contents;
      if (contents === undefined || !digests.every((digest) => contents.has(digest)))
        return new ImageError('missing', 'no such image');
      return digests.map((digest) => {
        const bytes = contents.get(digest)!;
        const cid = cidOf('raw', sha256(bytes));
        this.#blobs.put(cid, bytes, undefined, this.#clock.wall());
        this.#added(cid, bytes.byteLength);
        return { digest, cid, size: bytes.byteLength };
      });
    });
  }

  load(id: ImageId, parts: readonly ImagePart[], done: EngineDone<void>): void {
    this.#disk.calls.load++;
    this.#later(ARCHIVE_MS, done, () => {
      if (this.#disk.isFull) return new ImageError('exhausted', 'no space left on device');
      const contents = new Map<string, Uint8Array>();
      for (const { digest, cid } of parts) {
        const bytes = this.#blobs.whole.get(cid)?.bytes;
        if (bytes === undefined || digestOf(bytes) !== digest)
          return new ImageError('missing', `the content does not match ${digest}`);
        contents.set(digest, bytes);
      }
      const config = JSON.parse(String.fromCharCode(...contents.get(id)!)) as Config;
      for (const [at, digest] of config.layers.entries()) {
        const own = this.#disk.needsAllLayers ? undefined : this.#disk.layer(config.layers, at);
        const bytes = contents.get(digest) ?? own;
        if (bytes === undefined) return new ImageError('missing', `layer ${digest} is empty`);
        contents.set(digest, bytes);
      }
      return void this.#disk.images.set(id, { ...config, id, contents });
    });
  }

  remove(id: ImageId, done: EngineDone<void>): void {
    this.#later(LOOKUP_MS, done, () => {
      if (![...this.#disk.tags.values()].includes(id)) this.#disk.images.delete(id);
    });
  }

  #later<T>(delayMs: number, done: EngineDone<T>, work: () => T | ImageError): void {
    this.#clock.setTimer(delayMs, () =>
      done(this.#disk.isDown ? new ImageError('unavailable', 'the engine is down') : work()),
    );
  }
}
