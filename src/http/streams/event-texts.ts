/**
 * Serialises each batch of events once for all clients, and tracks the memory held for clients that
 * have not received it yet.
 */
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { ClusterEvent, RunEvent } from '../../runtime/api.ts';

import { presentClusterEvent, presentEvent, type RunEventJson } from '../views/events.ts';

export type Events = readonly (RunEvent | ClusterEvent)[];

export interface EventText {
  readonly bytes: Buffer;
  /** The number of clients that have not received this text yet. */
  readers: number;
}

export class EventTexts {
  readonly #texts = new WeakMap<Events, EventText>();
  /** The total size of the serialised events that at least one client has not received yet. */
  heldBytes = 0;

  /** Returns the serialised events and holds a reference until `sent` is called. */
  take(events: Events): EventText {
    const text = getOrCreate(this.#texts, events, () => ({
      bytes: Buffer.from(events.map((event) => eventText(event)).join('')),
      readers: 0,
    }));
    if (text.readers++ === 0) this.heldBytes += text.bytes.byteLength;
    return text;
  }

  sent(text: EventText): void {
    if (--text.readers === 0) this.heldBytes -= text.bytes.byteLength;
  }
}

export function eventText(
  event: Events[number],
  more: Pick<RunEventJson, 'values' | 'result'> = {},
): string {
  const shown = 'nodeIds' in event ? presentClusterEvent(event) : presentEvent(event);
  return `id: ${event.sequence}
event: ${event.type}
data: ${JSON.stringify(Object.assign(shown, more))}

`;
}
