/**
 * How the cluster stands now, for whoever follows it: told at once, and again when it has changed. It is worked out once for
 * all readers, so that ten pages that watch cost no more than one.
 */
import type { NodeApi } from '../../../runtime/api.ts';
import {
  presentNode,
  presentStatus,
  type NodeChangesJson,
  type NodeJson,
  type StatusJson,
} from '../views/cluster.ts';
import type { EventStream } from './event-stream.ts';

/** People see a change within this time, besides what its cause takes to be noticed. */
const LOOK_MS = 250;
/** Who hears nothing for longer than this knows that the node does not answer. */
const ALIVE_MS = 1000;
/** A reader that is so far behind is told later. */
const BEHIND_BYTES = 256 * 1024;

const ALIVE = Buffer.from(': alive\n\n');

export class Standing {
  readonly #api: NodeApi;
  readonly #httpUrl: () => string;
  /** Readers, and whether they have been told all of it. */
  readonly #readers = new Map<EventStream, boolean>();
  #timer: NodeJS.Timeout | undefined;
  #status = '';
  #nodes = new Map<string, string>();
  #toldAt = 0;

  /** @param httpUrl as for `presentStatus`. */
  constructor(api: NodeApi, httpUrl: () => string) {
    this.#api = api;
    this.#httpUrl = httpUrl;
  }

  /** @returns ends it. */
  follow(stream: EventStream): () => void {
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
      all ??= Buffer.from(eventText('status', status) + eventText('nodes', { nodes, gone: [] }));
      void stream.sendText(knows ? some : all);
      this.#readers.set(stream, true);
    }
  }
}

function eventText(type: string, data: unknown): string {
  return `event: ${type}\ndata: ${JSON.stringify(data)}\n\n`;
}

/** What somebody would see change: not how far the log is, nor for how long a trouble has lasted. */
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
