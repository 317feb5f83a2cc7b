/** Answers the requests of nodes, including this one, about this node's images. */
import type { NodeId } from '../../core/lib/ids.ts';
import { ImageError } from '../../ports/image-engine.ts';
import type { ImageReply, ImageRequest } from '../../protocol/blobs/blob-codec.ts';
import { IMAGE_ERROR_LENGTH_MAX, IMAGE_LAYERS_MAX } from '../../protocol/limits.ts';
import type { NodeContext } from '../context.ts';
import { run, type Flow } from '../flow.ts';
import { imageArchitecture } from './choose.ts';
import type { LocalImages } from './local-images.ts';

export class ImageServer {
  readonly #context: NodeContext;
  readonly #local: LocalImages;
  /** The requests in progress, by sender and ID. */
  readonly #working = new Set<string>();

  constructor(context: NodeContext, local: LocalImages) {
    this.#context = context;
    this.#local = local;
  }

  receive(from: NodeId, request: ImageRequest): void {
    const key = `${from} ${request.id}`;
    if (this.#working.has(key))
      return void this.#context.sendBlob(from, { type: 'imagePending', id: request.id });
    this.#working.add(key);
    run(this.#answer(request), {
      done: (reply) => {
        this.#working.delete(key);
        this.#context.sendBlob(from, reply);
      },
    });
  }

  *#answer(request: ImageRequest): Flow<ImageReply> {
    const { id } = request;
    switch (request.type) {
      case 'findImage':
        return yield* this.#report(request);
      case 'pullImage': {
        const error = yield* this.#local.pull(request.name);
        return { type: 'imageDone', id, error: errorText(error), parts: [] };
      }
      case 'saveImage': {
        const saved = yield* this.#local.save(request.image, request.digests);
        const parts = saved instanceof ImageError ? [] : saved;
        return { type: 'imageDone', id, error: errorText(saved), parts };
      }
    }
  }

  *#report(request: Extract<ImageRequest, { readonly type: 'findImage' }>): Flow<ImageReply> {
    const { id, name, image: wanted } = request;
    const local = this.#local;
    const found = yield* local.find(name);
    // A run's image may be sound although the one that now has its name is not.
    const isDown = found instanceof ImageError && found.type === 'unavailable';
    const result = wanted === '' || isDown ? found : yield* local.get(wanted);
    const stored = result !== undefined && 'layers' in result ? result : undefined;
    // A node whose engine is down reports the last state, so that an older image does not win.
    const named = found instanceof ImageError ? local.lastFound(name) : found;
    const image =
      [named, ...(named?.others ?? [])].find(
        (each) => each?.architecture === request.architecture,
      ) ?? named;
    const nodeArchitecture = imageArchitecture(this.#context.capabilities.arch);
    return {
      type: 'imageReport',
      id,
      error: errorText(result),
      nodeArchitecture,
      image: image?.id ?? '',
      // An image of unknown architecture is still the one that this node would run.
      architecture: image === undefined ? '' : image.architecture || nodeArchitecture,
      ageMs: named === undefined ? 0 : Math.max(0, local.wall - named.changedAt),
      ageDoubtMs: local.ageDoubtMs(name),
      hasWanted: stored !== undefined,
      layers: stored?.layers.slice(0, IMAGE_LAYERS_MAX) ?? [],
      errorType: result instanceof ImageError ? result.type : '',
      registryDigest: stored?.registryDigest ?? '',
    };
  }
}

/** Returns '' unless the result is an error. */
function errorText(result: unknown): string {
  if (!(result instanceof ImageError)) return '';
  return result.message.slice(0, IMAGE_ERROR_LENGTH_MAX).toWellFormed() || 'unknown error';
}
