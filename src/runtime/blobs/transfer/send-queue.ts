/**
 * Orders the responses for one peer. The most urgent ones go first. Among those, lanes take turns,
 * so a small file does not wait for a large one. Within a lane, one file is finished before the
 * next begins, so that its module can start.
 */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { trimOldest } from '../../../core/lib/collections/trim-oldest.ts';
import { BLOB_PIECE_BYTES } from '../../../protocol/limits.ts';
import {
  BACKGROUND_GAP_MS,
  BACKGROUND_YIELD_MS_MAX,
  RESPONSE_STARVED_MS,
  SERVED_PER_PEER_MAX,
  STARVED_PIECE_BYTES,
} from '../limits.ts';
import { mostUrgent, type Urgency } from './urgency.ts';

export interface QueuedResponse {
  readonly id: number;
  readonly lane: string;
  /** The blob that the response is a chunk of. It is absent for a pack or a manifest. */
  readonly file?: string;
  urgency: Urgency;
}

/** The permission to send one piece of a response. */
export interface Turn<T> {
  readonly response: T;
  /** The urgency that the response has by now. */
  readonly urgency: Urgency;
  readonly bytesMax: number;
}

interface Entry<T> {
  readonly response: T;
  /** The position in the lane. The chunks of one file share it. */
  readonly position: number;
  servedAt: number;
  /** Whether a piece of the response is being read. */
  isTaken: boolean;
}

export class ResponseQueue<T extends QueuedResponse> {
  /** The unfinished responses by ID, in the order of their requests. */
  readonly #entries = new Map<number, Entry<T>>();
  /** The positions of recent files, which outlast the gap between the requests for two chunks. */
  readonly #positions = new Map<string, number>();
  /** When each lane last had its turn, as a value of `#counter`. */
  readonly #turns: Readonly<Record<Urgency, Map<string, number>>> = {
    waited: new Map(),
    ahead: new Map(),
    background: new Map(),
  };
  #counter = 0;
  /** When the current backlog of background responses first had to yield. */
  #yieldingSince = Infinity;
  #backgroundSeenAt = -Infinity;

  get count(): number {
    return this.#entries.size;
  }

  add(response: T, now: number): void {
    const { id, file } = response;
    if (this.#entries.has(id)) return;
    if (now - this.#backgroundSeenAt > BACKGROUND_GAP_MS) this.#yieldingSince = Infinity;
    const last = ++this.#counter;
    const position = file === undefined ? last : getOrCreate(this.#positions, file, () => last);
    trimOldest(this.#positions, SERVED_PER_PEER_MAX);
    this.#entries.set(id, { response, position, servedAt: now, isTaken: false });
  }

  get(id: number): T | undefined {
    return this.#entries.get(id)?.response;
  }

  /** @param mayYield Whether background responses may still wait for the others. */
  next(now: number, mayYield = true): Turn<T> | undefined {
    const entries = [...this.#entries.values()].filter(({ isTaken }) => !isTaken);
    if (entries.length === 0) return undefined;
    const starved = entries.filter((entry) => isStarved(entry, now));
    if (starved.length > 0) {
      const { response } = starved.reduce((a, b) => (b.servedAt < a.servedAt ? b : a));
      return { response, urgency: 'waited', bytesMax: STARVED_PIECE_BYTES };
    }
    const isOverdue = !mayYield || now - this.#yieldingSince >= BACKGROUND_YIELD_MS_MAX;
    const urgencyOf = ({ response }: Entry<T>): Urgency =>
      isOverdue && response.urgency === 'background' ? 'waited' : response.urgency;
    const urgency = mostUrgent(entries.map(urgencyOf));
    const { response } = entries
      .filter((entry) => urgencyOf(entry) === urgency)
      .reduce((a, b) => (this.#compare(a, b) <= 0 ? a : b));
    return { response, urgency, bytesMax: BLOB_PIECE_BYTES };
  }

  /** Gives a response its turn. It is passed over until `putBack`. */
  take({ id, lane, urgency }: T, now: number): void {
    Object.assign(this.#entries.get(id)!, { isTaken: true, servedAt: now });
    this.#turns[urgency].set(lane, ++this.#counter);
    if (urgency === 'background') this.#backgroundSeenAt = now;
    else this.yielded(now);
  }

  putBack(id: number): void {
    const entry = this.#entries.get(id);
    if (entry !== undefined) entry.isTaken = false;
  }

  /** Records that the background responses, if there are any, had to wait for another one. */
  yielded(now: number): void {
    if (![...this.#entries.values()].some(({ response }) => response.urgency === 'background'))
      return;
    this.#backgroundSeenAt = now;
    this.#yieldingSince = Math.min(this.#yieldingSince, now);
  }

  remove(id: number): void {
    this.#entries.delete(id);
    if (this.#entries.size === 0) this.#positions.clear();
  }

  #compare(a: Entry<T>, b: Entry<T>): number {
    return this.#lastTurnOf(a.response) - this.#lastTurnOf(b.response) || a.position - b.position;
  }

  #lastTurnOf({ urgency, lane }: T): number {
    return this.#turns[urgency].get(lane) ?? 0;
  }
}

/** Packs and manifests always keep their order, because each one that has begun is in memory. */
function isStarved({ response, servedAt }: Entry<QueuedResponse>, now: number): boolean {
  return response.file !== undefined && now - servedAt >= RESPONSE_STARVED_MS;
}
