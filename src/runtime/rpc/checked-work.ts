/**
 * Checks the large output values in work messages, in slices, before the messages are handled. The
 * later messages of the same node wait, so that a `stop` never overtakes its claim. Only the
 * renewal of a lease goes ahead, because exclusive modules are killed if it is late.
 */
import type { NodeId } from '../../core/lib/ids.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { isSkeinError, type SkeinError } from '../../errors.ts';
import { LARGE_MESSAGE_BYTES_MAX } from '../../protocol/limits.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import { checkValues, opaqueValuesIn } from '../../protocol/values-check.ts';
import { decodeWorkUnchecked } from '../../protocol/work-codec.ts';
import type { NodeContext } from '../context.ts';
import { inTurns } from '../turns.ts';
import { invalid } from '../../protocol/encoding/reader.ts';

/** The size of one node's waiting messages. Further ones are dropped, and their sender resends them. */
const WAITING_BYTES_MAX = 2 * LARGE_MESSAGE_BYTES_MAX;

/** Larger claims are started in a turn of their own, because their items have to be parsed. */
const CLAIM_BYTES_AT_ONCE_MAX = 256 * 1024;

export interface CheckedWorkHooks {
  handle(from: NodeId, message: WorkMessage): void;
  /** Renews the sender's lease with a keepalive that `handle` will get later. */
  renew(from: NodeId, keepalive: Extract<WorkMessage, { type: 'keepalive' }>): void;
  malformed(from: NodeId, error: SkeinError): void;
}

interface Waiting {
  /** A message that came in parts stays encoded while it waits, since decoding it takes long. */
  readonly message: WorkMessage | Uint8Array;
  readonly bytes: number;
}

interface Queue {
  /** The first one is being checked. */
  readonly messages: Waiting[];
  bytes: number;
}

export class CheckedWork {
  readonly #context: NodeContext;
  readonly #hooks: CheckedWorkHooks;
  readonly #queues = new Map<NodeId, Queue>();

  constructor(context: NodeContext, hooks: CheckedWorkHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  /** @throws SkeinError FRAME_INVALID */
  receive(from: NodeId, frame: Uint8Array): void {
    const message = decodeWorkUnchecked(frame);
    // The whole message takes its place in the queue when its last part has arrived.
    if (message.type !== 'messagePart') return this.#add(from, message, frame.length);
    const whole = this.#context.largeMessages.receive(from, message);
    if (whole === undefined) return;
    const queue = this.#queues.get(from);
    if (queue === undefined) this.#add(from, this.#decodeWhole(from, whole), whole.length);
    else enqueue(queue, { message: whole, bytes: whole.length });
  }

  /** Drops the waiting messages, as if they had been lost with the connection. */
  peerDown(peer: NodeId): void {
    this.#queues.delete(peer);
  }

  /** Decodes a message that came in parts. */
  #decodeWhole(from: NodeId, bytes: Uint8Array): WorkMessage {
    const message = decodeWorkUnchecked(bytes);
    if (message.type === 'messagePart') throw invalid('the parts of a message hold another part');
    return message;
  }

  #add(from: NodeId, message: WorkMessage, bytes: number): void {
    const known = this.#queues.get(from);
    if (
      known === undefined &&
      opaqueValuesIn(message).length === 0 &&
      !isLargeClaim(message, bytes)
    )
      return this.#hooks.handle(from, message);
    if (known !== undefined && !this.#renewAhead(from, message)) return;
    const queue = known ?? { messages: [], bytes: 0 };
    enqueue(queue, { message, bytes });
    if (known !== undefined) return;
    this.#queues.set(from, queue);
    inTurns(
      this.#context,
      (slice) => this.#drain(from, queue, slice),
      () => undefined,
    );
  }

  /** Handles what renews a lease, and returns whether the message must still wait for its turn. */
  #renewAhead(from: NodeId, message: WorkMessage): boolean {
    switch (message.type) {
      case 'sessionReply':
      case 'pollVoter':
      case 'voterReport':
        this.#hooks.handle(from, message);
        return false;
      case 'keepaliveReply':
        this.#hooks.handle(from, { ...message, stop: [] });
        return message.stop.length > 0;
      case 'keepalive':
        this.#hooks.renew(from, message);
        return true;
      default:
        return true;
    }
  }

  *#drain(from: NodeId, queue: Queue, slice: Slice): Generator<undefined, void> {
    for (let first = queue.messages[0]; first !== undefined; first = queue.messages[0]) {
      try {
        let { message } = first;
        if (message instanceof Uint8Array) {
          yield undefined;
          message = this.#decodeWhole(from, message);
        }
        yield* checkValues(message, slice);
        if (isLargeClaim(message, first.bytes)) {
          // The slice after a message arrives can still run before the timers do.
          yield undefined;
          yield undefined;
        }
        if (this.#queues.get(from) !== queue) return;
        this.#hooks.handle(from, message);
      } catch (error) {
        if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
        this.#hooks.malformed(from, error);
      }
      queue.messages.shift();
      queue.bytes -= first.bytes;
    }
    if (this.#queues.get(from) === queue) this.#queues.delete(from);
  }
}

function enqueue(queue: Queue, waiting: Waiting): void {
  if (queue.bytes + waiting.bytes > WAITING_BYTES_MAX) return;
  queue.messages.push(waiting);
  queue.bytes += waiting.bytes;
}

function isLargeClaim({ type }: WorkMessage, bytes: number): boolean {
  return type === 'assign' && bytes > CLAIM_BYTES_AT_ONCE_MAX;
}
