/** The container images and packages that a run has resolved. See src/core/cell/README.md. */
import { list, struct, text, type Infer, trailing } from './shape.ts';
import { LOCK_BYTES_MAX } from './packages.ts';

/**
 * The different images that one run may use. An image counts once for each CPU architecture.
 * @limit pipeline
 */
export const IMAGES_PER_RUN_MAX = 1000;
/** The length of an image's full name, with its registry and its tag or digest. */
export const PINNED_NAME_LENGTH_MAX = 1024;

const imagePin = struct({
  /** The full name, so that `node:22` and `docker.io/library/node:22` are one image. */
  name: text(PINNED_NAME_LENGTH_MAX),
  /** The CPU architecture of the nodes to which the pin applies. */
  arch: text(200),
  /** The image's ID (`ports/images.ts`). In messages, '' means that it is not known yet. */
  id: text(200),
  /** The builds of a pin of packages (`ports/packages.ts`). Results leave it out. */
  lock: trailing(text(LOCK_BYTES_MAX)),
});

export const imagePins = list(imagePin, IMAGES_PER_RUN_MAX);

/** Binds an image name to one image for the rest of a run. */
export type ImagePin = Infer<typeof imagePin>;

/** Returns the size of the pins' locks, which are ASCII. */
export function lockBytes(pins: readonly ImagePin[]): number {
  return pins.reduce((sum, { lock = '' }) => sum + lock.length, 0);
}
