/**
 * Sends requests about images to nodes. A request can take as long as a download from a registry,
 * so it has no time limit. It is repeated instead, and fails when the recipient stops confirming it.
 */
import type { NodeId } from '../../core/lib/ids.ts';
import type { ImageReply, ImageRequest } from '../../protocol/blob-codec.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import { IMAGE_PEER_SILENCE_MS, IMAGE_REQUEST_REPEAT_MS } from './limits.ts';

type Answer = Exclude<ImageReply, { readonly type: 'imagePending' }>;
type WithoutId<T> = T extends unknown ? Omit<T, 'id'> : never;

interface Open {
  readonly node: NodeId;
  readonly end: (answer?: Answer) => void;
  confirmedAt: number;
}

export class ImageRequests {
  readonly #context: NodeContext;
  readonly #open = new Map<number, Open>();
  #id: number | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Returns undefined if the node disconnects or stays silent. */
  *send(node: NodeId, request: WithoutId<ImageRequest>): Flow<Answer | undefined> {
    const context = this.#context;
    this.#id = (this.#id ?? context.firstId()) + 1;
    const id = this.#id;
    if (!context.isThere(node)) return undefined;
    return yield* wait<Answer | undefined>((done) => {
      const timer = context.every(
        () => IMAGE_REQUEST_REPEAT_MS,
        () => {
          if (context.now() - open.confirmedAt > IMAGE_PEER_SILENCE_MS) open.end();
          else context.sendBlob(node, { ...request, id });
        },
      );
      const open: Open = {
        node,
        confirmedAt: context.now(),
        end: (answer) => {
          this.#open.delete(id);
          timer.cancel();
          done(answer);
        },
      };
      this.#open.set(id, open);
      context.sendBlob(node, { ...request, id });
    });
  }

  receive(from: NodeId, reply: ImageReply): void {
    const open = this.#open.get(reply.id);
    if (open?.node !== from) return;
    if (reply.type === 'imagePending') open.confirmedAt = this.#context.now();
    else open.end(reply);
  }

  peerDown(peer: NodeId): void {
    for (const open of this.#open.values()) if (open.node === peer) open.end();
  }
}
