/**
 * Two performance patches for libp2p. Each applies only if the private fields that it needs are as
 * expected, so a different package version can cost speed but never correctness.
 */
import type { Stream, StreamMuxerFactory } from '@libp2p/interface';
import { STREAM_WINDOW_BYTES } from './limits.ts';

interface YamuxStreamFields {
  recvWindow: number;
  recvWindowCapacity: number;
  sendWindowUpdate: () => void;
}

/**
 * Makes a stream send a window update only when half of its receive window is used. @libp2p/yamux
 * sends one for every data frame, which doubles the socket writes. The window is enlarged first, as
 * the protocol allows, so that throughput does not suffer.
 */
export function batchWindowUpdates(stream: Stream): void {
  const fields = stream as unknown as Partial<YamuxStreamFields>;
  if (
    typeof fields.recvWindow !== 'number' ||
    typeof fields.recvWindowCapacity !== 'number' ||
    typeof fields.sendWindowUpdate !== 'function'
  )
    return;
  const yamux = fields as YamuxStreamFields;
  const update = yamux.sendWindowUpdate.bind(stream);
  yamux.recvWindow = Math.max(yamux.recvWindow, STREAM_WINDOW_BYTES);
  yamux.sendWindowUpdate = () => {
    if (yamux.recvWindowCapacity < yamux.recvWindow / 2) update();
  };
  update();
}

interface NoiseStreamFields {
  decoder: {
    lengthDecoder: (data: { readonly byteLength: number }) => number;
    readonly maxDataLength: number;
  };
}

/**
 * Avoids one exception per socket read. The decoder of @libp2p/noise detects an empty buffer by
 * catching a RangeError, which costs more than decrypting a small frame. With this patch, an empty
 * buffer looks like an incomplete frame, so the decoder waits for more data without an exception.
 */
export function avoidDecoderExceptions(factory: StreamMuxerFactory): StreamMuxerFactory {
  return {
    protocol: factory.protocol,
    createStreamMuxer(connection) {
      const decoder = (connection as unknown as Partial<NoiseStreamFields>).decoder;
      if (typeof decoder?.lengthDecoder === 'function' && decoder.maxDataLength > 2) {
        const decodeLength = decoder.lengthDecoder;
        decoder.lengthDecoder = (data) =>
          data.byteLength < 2 ? decoder.maxDataLength : decodeLength(data);
      }
      return factory.createStreamMuxer(connection);
    },
  };
}
