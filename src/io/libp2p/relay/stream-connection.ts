/** Presents a stream as a raw connection, on which libp2p can run Noise and yamux. */
import type { AbortOptions, MessageStreamDirection, Stream } from '@libp2p/interface';
import { AbstractMultiaddrConnection, type SendResult } from '@libp2p/utils';
import type { Multiaddr } from '@multiformats/multiaddr';

export class StreamConnection extends AbstractMultiaddrConnection {
  readonly #stream: Stream;

  constructor(stream: Stream, remoteAddr: Multiaddr, direction: MessageStreamDirection) {
    super({ remoteAddr, direction, log: stream.log });
    this.#stream = stream;
    stream.addEventListener('message', ({ data }) => {
      if (this.status === 'open') this.onData(data);
    });
    stream.addEventListener('drain', () => this.safeDispatchEvent('drain'));
    stream.addEventListener('remoteCloseWrite', () => stream.abort(new Error('the relay closed')));
    stream.addEventListener('close', () => this.onTransportClosed());
  }

  sendData(data: Parameters<AbstractMultiaddrConnection['sendData']>[0]): SendResult {
    const sentBytes = data.byteLength;
    // The stream closes a moment before this connection does.
    const canSendMore = this.#stream.writeStatus === 'writable' && this.#stream.send(data);
    return { sentBytes, canSendMore };
  }

  sendClose(options?: AbortOptions): Promise<void> {
    return this.#stream.close(options);
  }

  sendReset(): void {
    this.#stream.abort(new Error('the relayed connection was aborted'));
  }

  // The windows of the relayed connection's own streams limit the data in flight.
  sendPause(): void {}

  sendResume(): void {}
}
