/** Stands in front of a node, and fails in one of several ways from a chosen request on. */
import { once } from 'node:events';
import { createServer, request, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { Worker } from 'node:worker_threads';

export type Fault = 'silent' | 'restart' | 'no quorum' | 502 | 503 | 504;

export class FaultyFront implements AsyncDisposable {
  hasFailed = false;
  readonly #server = createServer((incoming, response) => void this.#serve(incoming, response));
  readonly #node: string;
  readonly #fault: Fault;
  readonly #trigger: RegExp;

  /** @param trigger Matches the method and the path of the first request that fails. */
  constructor(node: string, fault: Fault, trigger: RegExp) {
    this.#node = node;
    this.#fault = fault;
    this.#trigger = trigger;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async listen(): Promise<this> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close().closeAllConnections();
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const isFirst = !this.hasFailed && this.#trigger.test(`${incoming.method} ${incoming.url}`);
    const isHealthy = !isFirst && (!this.hasFailed || this.#fault === 'restart');
    this.hasFailed ||= isFirst;
    try {
      if (isHealthy) {
        const answer = await this.#forward(incoming);
        answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
      } else await this.#fail(incoming, response, isFirst);
    } catch {
      response.destroy();
    }
  }

  async #fail(
    incoming: IncomingMessage,
    response: ServerResponse,
    isFirst: boolean,
  ): Promise<void> {
    const fault = this.#fault;
    if (fault === 'no quorum') return refuse(incoming, response, isFirst);
    if (typeof fault === 'number') {
      // After a timeout of the proxy, the node has carried out the request.
      await buffer(fault === 504 ? await this.#forward(incoming) : incoming);
      response.writeHead(fault, { 'content-type': 'text/html' }).end(`<html>${fault}</html>`);
    } else if (isFirst) {
      const answer = await this.#forward(incoming);
      const body = await buffer(answer);
      response.writeHead(answer.statusCode!, answer.headers);
      response.write(body.subarray(0, body.length / 2), () => {
        if (fault === 'restart') response.destroy();
      });
    }
  }

  async #forward(incoming: IncomingMessage): Promise<IncomingMessage> {
    const { method, headers } = incoming;
    const forwarded = request(`${this.#node}${incoming.url}`, { method, headers, agent: false });
    incoming.pipe(forwarded.on('error', () => incoming.destroy()));
    return ((await once(forwarded, 'response')) as [IncomingMessage])[0];
  }
}

/** Acts as a node that loses its quorum: it ends a stream, and leaves other requests waiting. */
function refuse({ headers }: IncomingMessage, response: ServerResponse, isFirst: boolean): void {
  if (headers['x-skein-quorum'] !== 'required') return;
  if (isFirst && headers.accept === 'text/event-stream')
    response.writeHead(200, { 'content-type': 'text/event-stream' }).end(': alive\n\n');
  else
    response
      .writeHead(503, { 'x-skein-quorum': 'lost' })
      .end(JSON.stringify({ code: 'NO_QUORUM', detail: 'no quorum', unrecorded: true }));
}

/**
 * Returns a port that answers no packet, like a host that is off. Its server accepts no connection,
 * and Linux drops new ones once the queue is full.
 */
export async function deadPort(): Promise<{ readonly port: number } & AsyncDisposable> {
  const gate = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(
    `const { parentPort, workerData } = require('node:worker_threads');
     const server = require('node:net').createServer();
     server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
       parentPort.postMessage(server.address().port);
       Atomics.wait(workerData, 0, 0);
     });`,
    { eval: true, workerData: gate },
  );
  const [port] = (await once(worker, 'message')) as [number];
  const queued = [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')];
  await Promise.all(queued.map((socket) => once(socket, 'connect')));
  return {
    port,
    async [Symbol.asyncDispose]() {
      for (const socket of queued) socket.destroy();
      await worker.terminate();
    },
  };
}
