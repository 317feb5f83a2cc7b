/**
 * Opens and accepts the TLS connections of blob streams. Both ends prove that they know the stream's
 * secret, so there are no certificates. `node:tls` is loaded for the first stream.
 */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import type { SecureContext, SecureContextOptions } from 'node:tls';
import type { HostPort } from '../addresses.ts';
import type { SharedPortProtocol } from '../shared-port.ts';
import type { StreamKey } from './signals.ts';

const TLS_OPTIONS: SecureContextOptions = {
  minVersion: 'TLSv1.3',
  ciphers: 'TLS_AES_128_GCM_SHA256',
  // Neither a certificate nor an earlier session can take the place of the secret.
  ca: [],
  secureOptions: constants.SSL_OP_NO_TICKET,
};
/** A TLS client begins with this record header, two bytes of length and the type of its message. */
const HANDSHAKE_RECORD = Buffer.of(0x16, 3, 1);
const MESSAGE_TYPE_AT = 5;
const CLIENT_HELLO = 1;

export interface SocketEvents {
  opened(socket: Socket): void;
  /** Called if the socket fails to open, or closes for any reason. */
  closed(reason: string): void;
}

/** Closes a socket, or stops waiting for it. */
export type CloseSocket = () => void;

interface Expected extends StreamKey {
  readonly opened: (socket: Socket) => void;
}

export class StreamSockets implements SharedPortProtocol {
  readonly #expected = new Map<string, Expected>();
  #context: SecureContext | undefined;

  get isListening(): boolean {
    return this.#expected.size > 0;
  }

  dial({ host, port }: HostPort, { id, secret }: StreamKey, events: SocketEvents): CloseSocket {
    const tls = process.getBuiltinModule('node:tls');
    this.#context ??= tls.createSecureContext(TLS_OPTIONS);
    const socket = tls.connect({
      host,
      port,
      secureContext: this.#context,
      rejectUnauthorized: true,
      checkServerIdentity: () => undefined,
      pskCallback: () => ({ identity: id, psk: secret }),
    });
    socket.setNoDelay();
    reportClose(socket, events);
    socket.once('secureConnect', () => {
      // OpenSSL reports a handshake with a pre-shared key as a reused session.
      if (socket.isSessionReused()) events.opened(socket);
      else socket.destroy(new Error("the peer does not know the stream's secret"));
    });
    return () => socket.destroy();
  }

  /** Admits one connection with this key. */
  expect(key: StreamKey, events: SocketEvents): CloseSocket {
    let socket: Socket | undefined;
    const expected: Expected = {
      ...key,
      opened: (accepted) => {
        socket = accepted;
        reportClose(accepted, events);
        events.opened(accepted);
      },
    };
    // An ID is visible on the network, so another peer must not be able to take it over.
    if (!this.#expected.has(key.id)) this.#expected.set(key.id, expected);
    return () => {
      if (this.#expected.get(key.id) === expected) this.#expected.delete(key.id);
      socket?.destroy();
    };
  }

  recognizes(start: Buffer): boolean {
    const record = start.subarray(0, HANDSHAKE_RECORD.length);
    return record.equals(HANDSHAKE_RECORD) && start[MESSAGE_TYPE_AT] === CLIENT_HELLO;
  }

  accept(socket: Socket, admit: () => void): void {
    let named: Expected | undefined;
    const pskCallback = (_socket: Socket, id: string): Uint8Array | null => {
      named = this.#expected.get(id);
      return named?.secret ?? null;
    };
    const tls = process.getBuiltinModule('node:tls');
    // Each connection has its own server, so no session state outlives it.
    const server = tls.createServer({ ...TLS_OPTIONS, pskCallback }, (secure) => {
      const expected = named;
      if (expected === undefined || this.#expected.get(expected.id) !== expected)
        return void secure.destroy();
      this.#expected.delete(expected.id);
      admit();
      expected.opened(secure);
    });
    server.on('tlsClientError', () => socket.destroy());
    server.emit('connection', socket);
  }
}

function reportClose(socket: Socket, events: SocketEvents): void {
  let reason = 'the connection was closed';
  socket.on('error', (error: NodeJS.ErrnoException) => {
    reason = error.code ?? error.message;
    socket.destroy();
  });
  socket.once('close', () => events.closed(reason));
}
