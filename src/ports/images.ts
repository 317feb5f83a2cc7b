/** The port through which a worker obtains container images. */

/** `sha256:` followed by the hash of an image's configuration. It is the same in every engine. */
export type ImageId = string;

export interface ImageFailure {
  /**
   * - `missing`: no node and no registry provides a usable image, so the module fails.
   * - `unavailable`: this node's engine is down, so the module is requeued without using an attempt.
   * - `exhausted`: the engine is up, but this image took too much space or time. The module is
   *   requeued a few times, and the node keeps running other modules.
   */
  readonly type: 'missing' | 'unavailable' | 'exhausted';
  /** A message for users that names the image and the cause. */
  readonly reason: string;
}

export type ResolvedImage =
  | {
      readonly type: 'resolved';
      readonly id: ImageId;
      /** Why the user may have meant another image. */
      readonly warning?: string;
      /** Where the image comes from, if nodes disagree or did not answer. */
      readonly remark?: string;
    }
  | ImageFailure;

/** `reference` names exactly the requested image in this node's engine. */
export type LocalImage = { readonly type: 'ready'; readonly reference: string } | ImageFailure;

/**
 * Names may be short (`node:22`) or contain a digest (`node@sha256:…`). Each method calls `done`
 * once and asynchronously. Concurrent calls for the same image share their work.
 */
export interface Images {
  /** Finds the image that a name refers to now: on this node, on another node or in a registry. */
  resolve(name: string, done: (result: ResolvedImage) => void): void;
  /** Makes exactly this image available on this node, even if the name has moved since. */
  ensure(name: string, id: ImageId, done: (result: LocalImage) => void): void;
}
