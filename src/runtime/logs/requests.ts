/**
 * Requests log output from the node that runs a module. Each request completes exactly once, with a
 * piece of the log or with undefined if there was no response.
 */
import { supports } from '../../core/cell/spec/level.ts';
import type { Fence, NodeId } from '../../core/lib/ids.ts';
import type { Timer } from '../../ports/clock.ts';
import type { BlobMessage } from '../../protocol/blob-codec.ts';
import type { NodeContext } from '../context.ts';
import { LOG_RESPONSE_MS } from './limits.ts';

/**
 * A piece of a running execution's log. `over` means that the execution is not running on that
 * node.
 */
export type LogResponse = Pick<
  Extract<BlobMessage, { type: 'logPiece' }>,
  'over' | 'offset' | 'bytes' | 'index'
>;

interface Asked {
  readonly node: NodeId;
  readonly timeout: Timer;
  readonly done: (answer: LogResponse | undefined) => void;
}

export class LogRequests {
  readonly #context: NodeContext;
  readonly #asked = new Map<number, Asked>();
  #nextId: number;

  constructor(context: NodeContext) {
    this.#context = context;
    this.#nextId = context.firstId();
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
    const id = this.#nextId++;
    this.#asked.set(id, {
      node,
      done,
      timeout: this.#context.after(LOG_RESPONSE_MS, () => this.#end(id, undefined)),
    });
    const index = indexFrom !== undefined && this.#hasIndexes(node) ? { indexFrom } : {};
    const which = service === undefined ? {} : { service };
    if (
      !this.#context.sendBlob(node, {
        type: 'readLog',
        id,
        fence,
        offset,
        wait,
        ...index,
        ...which,
      })
    )
      this.#context.defer(() => this.#end(id, undefined));
    return () => this.#forget(id);
  }

  #hasIndexes(node: NodeId): boolean {
    const { self, level, ports } = this.#context;
    return supports(
      Math.min(level, node === self ? level : ports.transport.levelOf(node)),
      'logIndex',
    );
  }

  answered(from: NodeId, message: Extract<BlobMessage, { type: 'logPiece' }>): void {
    if (this.#asked.get(message.id)?.node === from) this.#end(message.id, message);
  }

  peerDown(peer: NodeId): void {
    for (const [id, { node }] of this.#asked) if (node === peer) this.#end(id, undefined);
  }

  #end(id: number, answer: LogResponse | undefined): void {
    const asked = this.#forget(id);
    asked?.done(answer);
  }

  #forget(id: number): Asked | undefined {
    const asked = this.#asked.get(id);
    asked?.timeout.cancel();
    this.#asked.delete(id);
    return asked;
  }
}
