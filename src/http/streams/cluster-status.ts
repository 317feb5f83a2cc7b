/**
 * Sends the cluster status to event stream clients, on connection and after every change. It is
 * computed once for all clients, so ten clients cost no more than one.
 */
import type { NodeApi } from '../../runtime/api.ts';
import {
  presentNode,
  presentStatus,
  statusOfTriggers,
  type NodeChangesJson,
  type NodeJson,
  type StatusJson,
} from '../views/cluster.ts';
import type { EventStream } from './event-stream.ts';

/** The interval between checks for changes. */
const LOOK_MS = 250;
/**
 * The heartbeat interval. If a client receives nothing for longer, it can conclude that the node is
 * not responding.
 */
const ALIVE_MS = 1000;
/** Updates are deferred for a client with more unsent bytes than this. */
const BEHIND_BYTES = 256 * 1024;

const ALIVE = Buffer.from(': alive\n\n');

export class StatusBroadcaster {
  readonly #api: NodeApi;
  readonly #httpUrl: () => string;
  /** The clients, and whether each one is up to date. */
  readonly #readers = new Map<EventStream, boolean>();
  /** The triggers of the clients whose token has a scope. */
  readonly #scopes = new WeakMap<EventStream, readonly string[]>();
  #timer: NodeJS.Timeout | undefined;
  #status = '';
  #nodes = new Map<string, string>();
  #toldAt = 0;

  /** @param httpUrl Returns the URL to pass to `presentStatus`. */
  constructor(api: NodeApi, httpUrl: () => string) {
    this.#api = api;
    this.#httpUrl = httpUrl;
  }

  /** Subscribes a stream and returns a function that unsubscribes it. */
  follow(stream: EventStream, triggers?: readonly string[]): () => void {
    if (triggers !== undefined) this.#scopes.set(stream, triggers);
    this.#readers.set(stream, false);
    this.#timer ??= setInterval(() => this.#look(), LOOK_MS).unref();
    this.#look();
    return () => {
      this.#readers.delete(stream);
      if (this.#readers.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    };
  }

  #look(): void {
    const status = presentStatus(this.#api.status(), this.#httpUrl());
    const nodes = this.#api.nodes().map(presentNode);
    const news: string[] = [];
    const seen = seenOf(status);
    if (seen !== this.#status) news.push(eventText('status', status));
    this.#status = seen;
    const before = this.#nodes;
    this.#nodes = new Map(nodes.map((node) => [node.nodeId, seenOfNode(node)]));
    const changes: NodeChangesJson = {
      nodes: nodes.filter(({ nodeId }) => this.#nodes.get(nodeId) !== before.get(nodeId)),
      gone: [...before.keys()].filter((nodeId) => !this.#nodes.has(nodeId)),
    };
    if (changes.nodes.length + changes.gone.length > 0) news.push(eventText('nodes', changes));
    const now = performance.now();
    const isDue = news.length > 0 || now - this.#toldAt >= ALIVE_MS;
    if (isDue) this.#toldAt = now;
    const some = news.length > 0 ? Buffer.from(news.join('')) : ALIVE;
    let all: Buffer | undefined;
    for (const [stream, knows] of this.#readers) {
      const isBehind = stream.unsentBytes() > BEHIND_BYTES;
      if (knows && isBehind) this.#readers.set(stream, news.length === 0);
      if (isBehind || (knows && !isDue)) continue;
      const triggers = this.#scopes.get(stream);
      if (knows && (triggers === undefined || news.length === 0)) void stream.sendText(some);
      else if (triggers === undefined) void stream.sendText((all ??= wholeText(status, nodes)));
      else void stream.sendText(wholeText(statusOfTriggers(status, triggers), nodes));
      this.#readers.set(stream, true);
    }
  }
}

function wholeText(status: StatusJson, nodes: readonly NodeJson[]): Buffer {
  const changes: NodeChangesJson = { nodes, gone: [], complete: true };
  return Buffer.from(eventText('status', status) + eventText('nodes', changes));
}

function eventText(type: string, data: unknown): string {
  return `event: ${type}\ndata: ${JSON.stringify(data)}\n\n`;
}

/**
 * Returns a fingerprint of the status that ignores constantly changing fields: log indexes and
 * durations.
 */
function seenOf({ commitIndex: _commit, appliedIndex: _applied, ...status }: StatusJson): string {
  return JSON.stringify(status, withoutAges);
}

const COARSE_BYTES = 2 ** 28;
const COARSE_MS = 5000;

function seenOfNode({ lastSeenMs, load, memoryUsed, diskFree, ...node }: NodeJson): string {
  const isHere = node.state === 'alive' || node.state === 'draining';
  const coarse = [
    load * 20,
    (memoryUsed ?? 0) / COARSE_BYTES,
    (diskFree ?? 0) / COARSE_BYTES,
    isHere ? 0 : lastSeenMs / COARSE_MS,
  ].map(Math.round);
  return JSON.stringify([node, coarse], withoutAges);
}

function withoutAges(name: string, value: unknown): unknown {
  return name === 'forMs' ? undefined : value;
}
