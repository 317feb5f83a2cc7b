/** The parts of the `ws` package that Skein uses. The package has no types of its own. */
declare module 'ws' {
  import type { EventEmitter } from 'node:events';
  import type { Agent, IncomingMessage } from 'node:http';
  import type { Duplex } from 'node:stream';

  interface Options {
    readonly maxPayload: number;
    readonly perMessageDeflate: boolean;
  }

  type Connection =
    | { readonly agent: Agent | undefined }
    | { readonly createConnection: () => Duplex };

  export class WebSocket extends EventEmitter {
    constructor(url: string, options: Options & Connection);
    binaryType: string;
    close(code?: number): void;
    terminate(): void;
    pause(): void;
    resume(): void;
  }

  export class WebSocketServer {
    constructor(options: Options & { readonly noServer: true; readonly clientTracking: boolean });
    handleUpgrade(
      request: IncomingMessage,
      socket: Duplex,
      head: Buffer,
      done: (socket: WebSocket) => void,
    ): void;
  }
}
