/**
 * Closes connections that died silently. It uses yamux's pings, which are two small frames.
 * libp2p's connection monitor opens a stream for each ping, which takes about twenty packets.
 */
import type { AbortOptions, StreamMuxer, StreamMuxerFactory } from '@libp2p/interface';
import { PING_INTERVAL_MS, PING_TIMEOUT_MS } from './limits.ts';

interface YamuxMuxer extends StreamMuxer {
  ping(options: AbortOptions): Promise<number>;
}

/** Pings each connection of a yamux factory, and aborts it if a ping is not answered in time. */
export function withLivenessCheck(yamux: StreamMuxerFactory): StreamMuxerFactory {
  return {
    protocol: yamux.protocol,
    createStreamMuxer(connection) {
      const muxer = yamux.createStreamMuxer(connection) as YamuxMuxer;
      const timer = setInterval(() => {
        if (connection.status !== 'open') return clearInterval(timer);
        muxer
          .ping({ signal: AbortSignal.timeout(PING_TIMEOUT_MS) })
          .catch((error: Error) => connection.abort(error));
      }, PING_INTERVAL_MS).unref();
      return muxer;
    },
  };
}
