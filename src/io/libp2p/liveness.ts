/**
 * Closes connections that died silently. It uses yamux's pings, which are two small frames.
 * libp2p's connection monitor opens a stream for each ping, which takes about twenty packets.
 */
import type { AbortOptions, StreamMuxer, StreamMuxerFactory } from '@libp2p/interface';
import { PING_AFTER_MS, PING_TIMEOUT_MS } from './limits.ts';

interface YamuxMuxer extends StreamMuxer {
  ping(options: AbortOptions): Promise<number>;
}

const timers = new WeakMap<object, NodeJS.Timeout>();

/** Postpones a connection's next ping, for data that arrived without a `message` event. */
export function noteReceived(connection: object): void {
  timers.get(connection)?.refresh();
}

/** Pings a connection on which nothing arrives, and aborts it if there is no answer in time. */
export function withLivenessCheck(yamux: StreamMuxerFactory): StreamMuxerFactory {
  return {
    protocol: yamux.protocol,
    createStreamMuxer(connection) {
      const muxer = yamux.createStreamMuxer(connection) as YamuxMuxer;
      const timer = setTimeout(() => {
        if (connection.status !== 'open') return;
        muxer
          .ping({ signal: AbortSignal.timeout(PING_TIMEOUT_MS) })
          .catch((error: Error) => connection.abort(error));
      }, PING_AFTER_MS[connection.direction]).unref();
      timers.set(connection, timer);
      // Pings and their answers are messages too, so an answer starts the timer again.
      connection.addEventListener('message', () => timer.refresh());
      return muxer;
    },
  };
}
