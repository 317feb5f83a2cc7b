/**
 * Sends requests about images to nodes. A request can take as long as a download from a registry,
 * so it has no time limit. It is repeated instead, and fails when the recipient stops confirming it.
 */
import type { NodeId } from '../../core/lib/ids.ts';
import type { ImageReply, ImageRequest } from '../../protocol/blobs/blob-codec.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import { PendingRequests } from '../rpc/pending-requests.ts';
import { IMAGE_PEER_SILENCE_MS, IMAGE_REQUEST_REPEAT_MS } from './limits.ts';

type Answer = Exclude<ImageReply, { readonly type: 'imagePending' }>;
type WithoutId<T> = T extends unknown ? Omit<T, 'id'> : never;

export class ImageRequests extends PendingRequests<ImageReply> {
  constructor(context: NodeContext) {
    // A silence of exactly the limit is still tolerated.
    super(context, { resendMs: IMAGE_REQUEST_REPEAT_MS, silenceMs: IMAGE_PEER_SILENCE_MS + 1 });
  }

  /** Returns undefined if the node disconnects or stays silent. */
  *send(node: NodeId, request: WithoutId<ImageRequest>): Flow<Answer | undefined> {
    if (!this.context.isConnected(node)) return undefined;
    return yield* wait<Answer | undefined>((done) =>
      this.start({
        to: [node],
        send: (id) => void this.context.sendBlob(node, { ...request, id }),
        onReply: ({ type }) => (type === 'imagePending' ? 'alive' : 'final'),
        done: (reply) => done(reply as Answer | undefined),
      }),
    );
  }
}
