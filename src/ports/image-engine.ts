/** The port for the image store of a node's container engine. */
import type { Cid } from '../core/lib/ids.ts';
import type { ImageFailure, ImageId } from './images.ts';

/** The image that a name refers to in one engine. */
export interface NamedImage {
  readonly id: ImageId;
  /** The processor architecture as images spell it, such as `amd64`, or '' if it is unknown. */
  readonly architecture: string;
  /** When the image was built or, if the engine records that, last tagged, in wall-clock ms. */
  readonly changedAt: number;
  /** Whether the engine does not record when an image was tagged. */
  readonly lacksTagTime?: boolean;
  /** The images for other platforms that have the same name. */
  readonly others?: readonly Pick<NamedImage, 'id' | 'architecture'>[];
  /** Whether these images were given tags of Skein's own, so that they survive a rebuild. */
  readonly isTagged?: boolean;
}

export interface StoredImage {
  /** The name under which the engine runs exactly this image. */
  readonly reference: string;
  /** The digests of the uncompressed layers, lowest layer first. */
  readonly layers: readonly string[];
  /** The digest by which the image can be pulled. It is set only if the engine may fail to save it. */
  readonly registryDigest?: string;
}

/** An image's configuration or one of its layers, stored as a blob. */
export interface ImagePart {
  /** `sha256:` followed by the hash of the content. For a configuration, it is the image's ID. */
  readonly digest: string;
  readonly cid: Cid;
  readonly size: number;
}

export class ImageError extends Error {
  readonly type: ImageFailure['type'];

  constructor(type: ImageFailure['type'], message: string) {
    super(message);
    this.type = type;
  }
}

export type EngineDone<T> = (result: T | ImageError) => void;

/** Every method calls `done` once and asynchronously. */
export interface ImageEngine {
  /** Reports undefined if the engine has no image with this name. */
  find(name: string, done: EngineDone<NamedImage | undefined>): void;
  /** Reports undefined if the engine does not have this image. */
  get(id: ImageId, done: EngineDone<StoredImage | undefined>): void;
  /** Downloads an image from its registry. */
  pull(name: string, done: EngineDone<void>): void;
  /** Counts the layers, from the lowest one up, that `load` does not need. */
  countPresent(layers: readonly string[], done: EngineDone<number>): void;
  /** Stores the parts of an image that have these digests as blobs. */
  save(id: ImageId, digests: readonly string[], done: EngineDone<readonly ImagePart[]>): void;
  /**
   * Verifies the parts against their digests, and adds the image under a tag of Skein's own.
   * @param parts The configuration and all layers that the engine lacks. Their blobs are local.
   */
  load(id: ImageId, parts: readonly ImagePart[], done: EngineDone<void>): void;
  /** Removes the tag that `load` or `find` added, and the image unless it has another tag. */
  remove(id: ImageId, done: EngineDone<void>): void;
}
