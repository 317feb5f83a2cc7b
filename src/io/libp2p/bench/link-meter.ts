/**
 * Measures the link between any two nodes, on the connection that they normally use. The data is
 * generated in memory, so no disk, cache or compression affects the figures.
 */
import { randomBytes } from 'node:crypto';
import type { Connection, Libp2p, Stream } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { lpStream } from '@libp2p/utils';
import { nodeId, type NodeId } from '../../../core/lib/ids.ts';
import { BENCH_BYTES_MAX, BENCH_MS_MAX, BENCH_SLACK_MS } from './limits.ts';
import {
  linkRequestSchema,
  linkResultSchema,
  type LinkFigures,
  type LinkRequest,
  type LinkResult,
} from './messages.ts';
import { PIECE, PIECE_BYTES, pull } from './pull.ts';

const MESSAGE_BYTES_MAX = 1024;
/** The most streams on which one peer can request data or measurements. */
const STREAMS_MAX = 4;

interface LinkMeterInit {
  readonly node: Pick<Libp2p, 'handle' | 'getConnections' | 'peerId'>;
  readonly clusterName: string;
  readonly dial: (peer: NodeId, addresses: readonly string[]) => Promise<Connection | undefined>;
}

export class LinkMeter {
  readonly #init: LinkMeterInit;
  /** The protocol on which a node sends data, as described in `pull.ts`. */
  readonly #data: string;
  /** The protocol on which a node is asked to measure one of its own links. */
  readonly #control: string;
  #isMeasuring = false;

  constructor(init: LinkMeterInit) {
    this.#init = init;
    const cluster = encodeURIComponent(init.clusterName);
    this.#data = `/skein-bench-data/1/${cluster}`;
    this.#control = `/skein-bench/1/${cluster}`;
  }

  async listen(): Promise<void> {
    const { node } = this.#init;
    const options = { maxInboundStreams: STREAMS_MAX, runOnLimitedConnection: true };
    const bounded = (serve: (stream: Stream) => Promise<void>) => (stream: Stream) =>
      within(stream, AbortSignal.timeout(BENCH_MS_MAX + BENCH_SLACK_MS), serve).catch(() => {});
    await node.handle(this.#data, bounded(sendData), options);
    await node.handle(
      this.#control,
      bounded((stream) => this.#respond(stream)),
      options,
    );
  }

  /** Measures a link, or has its receiving node measure it. It never rejects. */
  measure(request: LinkRequest): Promise<LinkResult> {
    if (request.to === this.#init.node.peerId.toString()) return this.#measureOwn(request);
    const timeoutMs = request.durationMs + 2 * BENCH_SLACK_MS;
    return this.#open(request.to, this.#control, timeoutMs, async (stream) => {
      const messages = lpStream(stream, { maxDataLength: MESSAGE_BYTES_MAX });
      await messages.write(Buffer.from(JSON.stringify(request)));
      return linkResultSchema.parse(decode((await messages.read()).subarray()));
    });
  }

  async #respond(stream: Stream): Promise<void> {
    const messages = lpStream(stream, { maxDataLength: MESSAGE_BYTES_MAX });
    const request = linkRequestSchema.parse(decode((await messages.read()).subarray()));
    await messages.write(Buffer.from(JSON.stringify(await this.#measureOwn(request))));
  }

  async #measureOwn(request: LinkRequest): Promise<LinkResult> {
    if (this.#isMeasuring) return { status: 'busy' };
    this.#isMeasuring = true;
    try {
      const timeoutMs = request.durationMs + BENCH_SLACK_MS;
      return await this.#open(request.from, this.#data, timeoutMs, async (stream, connection) => {
        const pieces = stream[Symbol.asyncIterator]();
        const receive = async (): Promise<number> => {
          const piece = await pieces.next();
          if (piece.done === true) throw new Error('the stream has ended');
          return piece.value.byteLength;
        };
        const send = (bytes: Uint8Array): void => void stream.send(bytes);
        const figures = await pull({ send, receive, now: () => performance.now() }, request);
        return { status: 'measured', figures: { transport: transportOf(connection), ...figures } };
      });
    } finally {
      this.#isMeasuring = false;
    }
  }

  async #open(
    peer: string,
    protocol: string,
    timeoutMs: number,
    use: (stream: Stream, connection: Connection) => Promise<LinkResult>,
  ): Promise<LinkResult> {
    const signal = AbortSignal.timeout(timeoutMs);
    const connection = await this.#connect(peer, signal).catch(() => undefined);
    if (connection === undefined) return { status: 'unreachable' };
    try {
      const stream = await connection.newStream(protocol, { signal, runOnLimitedConnection: true });
      return await within(stream, signal, () => use(stream, connection));
    } catch {
      return { status: 'failed' };
    }
  }

  async #connect(peer: string, signal: AbortSignal): Promise<Connection | undefined> {
    const { node, dial } = this.#init;
    const open = node
      .getConnections(peerIdFromString(peer))
      .filter(({ status }) => status === 'open');
    const best = open.findLast((one) => transportOf(one) !== 'relay') ?? open.at(-1);
    if (best !== undefined) return best;
    const expiry = new Promise<undefined>((resolve) => {
      signal.addEventListener('abort', () => resolve(undefined));
    });
    return Promise.race([dial(nodeId(peer), []), expiry]);
  }
}

/** Uses a stream and closes it. The stream is aborted if the signal fires or `use` fails. */
async function within<T>(
  stream: Stream,
  signal: AbortSignal,
  use: (stream: Stream) => Promise<T>,
): Promise<T> {
  const abort = (): void => stream.abort(new Error('the measurement was abandoned'));
  signal.addEventListener('abort', abort);
  try {
    const result = await use(stream);
    await stream.close({ signal });
    return result;
  } catch (error) {
    abort();
    throw error;
  } finally {
    signal.removeEventListener('abort', abort);
  }
}

async function sendData(stream: Stream): Promise<void> {
  const piece = randomBytes(PIECE_BYTES);
  let bytesLeft = BENCH_BYTES_MAX + PIECE_BYTES;
  for await (const requests of stream)
    for (const request of requests.subarray()) {
      const bytes = request === PIECE ? piece : piece.subarray(0, 1);
      bytesLeft -= bytes.byteLength;
      if (bytesLeft < 0) throw new Error('the peer requested too much data');
      if (!stream.send(bytes)) await stream.onDrain();
    }
}

function transportOf({ remoteAddr }: Connection): LinkFigures['transport'] {
  const parts = new Set(remoteAddr.getComponents().map(({ name }) => name));
  if (parts.has('p2p-circuit')) return 'relay';
  return parts.has('ws') || parts.has('wss') ? 'websocket' : 'tcp';
}

function decode(bytes: Uint8Array): unknown {
  return JSON.parse(new TextDecoder().decode(bytes));
}
