/**
 * A node's access to module logs: it serves the logs of its own executions, and creates readers for
 * any module in the cell.
 */
import type { Cid, Fence, NodeId } from '../../core/lib/ids.ts';
import { isSkeinError } from '../../errors.ts';
import type { BlobMessage } from '../../protocol/blobs/blob-codec.ts';
import type { LogOptions } from '../api.ts';
import type { Blobs } from '../blobs/blobs.ts';
import type { Read } from '../client/queries.ts';
import type { NodeContext } from '../context.ts';
import { attempt as attemptFlow, run as runFlow, type Flow } from '../flow.ts';
import { LogRequests, type LogResponse } from './requests.ts';
import { LogFollower, type FollowerInit } from './follower.ts';
import { LogServer } from './server.ts';
import { serviceLogs } from './service-view.ts';
import type { ModuleLogs } from './view.ts';
import { isWorkerHolder } from '../../core/lib/worker-ids.ts';

export interface LogsHooks {
  blobs(): Blobs;
  /** Reads the log of an HTTP worker's execution. Returns a function that cancels the request. */
  readWorkerLog(
    fence: Fence,
    offset: number,
    done: (answer: LogResponse | undefined) => void,
  ): () => void;
  readonly read: Read;
}

export class Logs {
  readonly #context: NodeContext;
  readonly #hooks: LogsHooks;
  readonly #asks: LogRequests;
  readonly #server: LogServer;

  constructor(context: NodeContext, hooks: LogsHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#asks = new LogRequests(context);
    this.#server = new LogServer(context);
  }

  receive(from: NodeId, message: Extract<BlobMessage, { type: 'readLog' | 'logPiece' }>): void {
    if (message.type === 'readLog') this.#server.asked(from, message);
    else this.#asks.receive(from, message);
  }

  peerDown(peer: NodeId): void {
    this.#server.peerDown(peer);
    this.#asks.peerDown(peer);
  }

  follow(
    run: string,
    module: string,
    {
      follow = false,
      attempt = 0,
      after,
      before,
      tail,
      wholeTail = false,
      timestamps = false,
      steps = false,
      service,
    }: LogOptions = {},
  ): LogFollower {
    return new LogFollower({
      context: this.#context,
      asks: {
        ask: (node, fence, offset, wait, done, indexFrom) =>
          isWorkerHolder(node)
            ? this.#hooks.readWorkerLog(fence, offset, done)
            : this.#asks.ask(node, fence, offset, wait, done, indexFrom, service),
      },
      look: (done) =>
        this.#look(run, module, (error, logs) => {
          const found =
            logs === undefined || service === undefined ? logs : serviceLogs(logs, service);
          if (found instanceof Error) done(found);
          else done(error, found);
        }),
      readBlob: (log, from, length, done) => this.#readBlob(log, from, length, done),
      follow,
      attempt,
      after,
      before,
      tail,
      wholeTail,
      timestamps,
      steps,
    });
  }

  /**
   * Looks up a module's executions. An unknown run may have just been accepted, so the lookup is
   * then repeated on the leader.
   */
  #look(
    run: string,
    module: string,
    done: (error: Error | undefined, logs?: ModuleLogs) => void,
  ): void {
    const ask = (strong: boolean): void =>
      this.#hooks.read('moduleLogs', { run, module }, strong, (error, value) => {
        if (!strong && isSkeinError(error, 'RUN_NOT_FOUND')) ask(true);
        else done(error, value);
      });
    ask(false);
  }

  readonly #readBlob: FollowerInit['readBlob'] = ({ cid }, from, length, done) => {
    const blobs = this.#hooks.blobs();
    runFlow(this.#readRange(blobs, cid, from, length), {
      done: (read) => (read instanceof Error ? blobs.explain(read, done) : done(undefined, read)),
    });
  };

  *#readRange(blobs: Blobs, cid: Cid, from: number, length: number): Flow<Uint8Array | Error> {
    const store = this.#context.ports.blobs;
    const place = yield* blobs.fetchToRead(cid);
    if (place instanceof Error) return place;
    if (place === 'stored')
      return yield* attemptFlow<Uint8Array>((done) => store.read(cid, from, length, done));
    const layout = yield* blobs.remote.layoutOf(cid);
    return layout instanceof Error ? layout : yield* blobs.remote.read(layout, from, length);
  }
}
