/** Answers the requests of nodes, including this one, about this node's images. */
import type { NodeId } from '../../core/lib/ids.ts';
import { ImageError } from '../../ports/image-engine.ts';
import type { ImageReply, ImageRequest } from '../../protocol/blob-codec.ts';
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
        return yield* this.#report(id, request.name, request.image);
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

  *#report(id: number, name: string, wanted: string): Flow<ImageReply> {
    const local = this.#local;
    const found = yield* local.find(name);
    const stored = wanted === '' || found instanceof ImageError ? found : yield* local.get(wanted);
    // A node whose engine is down reports the last state, so that an older image does not win.
    const named = found instanceof ImageError ? local.lastFound(name) : found;
    const layers = stored !== undefined && 'layers' in stored ? stored.layers : undefined;
    return {
      type: 'imageReport',
      id,
      error: errorText(stored),
      nodeArchitecture: imageArchitecture(this.#context.capabilities.arch),
      image: named?.id ?? '',
      architecture: named?.architecture ?? '',
      ageMs: named === undefined ? 0 : Math.max(0, local.wall - named.changedAt),
      hasWanted: layers !== undefined,
      layers: layers?.slice(0, IMAGE_LAYERS_MAX) ?? [],
    };
  }
}

/** Returns '' unless the result is an error. */
function errorText(result: unknown): string {
  if (!(result instanceof ImageError)) return '';
  return result.message.slice(0, IMAGE_ERROR_LENGTH_MAX).toWellFormed() || 'unknown error';
}
