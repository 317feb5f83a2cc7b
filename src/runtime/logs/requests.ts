/**
 * Requests log output from the node that runs a module. Each request completes exactly once, with a
 * piece of the log or with undefined if there was no response.
 */
import type { Fence, NodeId } from '../../core/lib/ids.ts';
import type { BlobMessage } from '../../protocol/blobs/blob-codec.ts';
import type { NodeContext } from '../context.ts';
import { PendingRequests } from '../rpc/pending-requests.ts';
import { LOG_RESPONSE_MS } from './limits.ts';

type LogPiece = Extract<BlobMessage, { type: 'logPiece' }>;

/**
 * A piece of a running execution's log. `over` means that the execution is not running on that
 * node.
 */
export type LogResponse = Pick<LogPiece, 'over' | 'offset' | 'bytes' | 'index'>;

export class LogRequests extends PendingRequests<LogPiece> {
  constructor(context: NodeContext) {
    super(context, { timeoutMs: LOG_RESPONSE_MS }, context.firstId());
  }

  /**
   * Requests the log from `offset`.
   * @param wait Whether the node should wait for more output if there is none yet.
   * @param indexFrom Also requests the log's index from this character on, if the node has one.
   * @returns A function that cancels the request.
   */
  ask(
    node: NodeId,
    fence: Fence,
    offset: number,
    wait: boolean,
    done: (answer: LogResponse | undefined) => void,
    indexFrom?: number,
    service?: string,
  ): () => void {
    const which = service === undefined ? {} : { service };
    const request = { type: 'readLog', fence, offset, wait, ...which } as const;
    return this.start({
      to: [node],
      send: (id) =>
        this.context.sendBlob(node, {
          ...request,
          ...(indexFrom !== undefined && { indexFrom }),
          id,
        }),
      done,
    });
  }
}
