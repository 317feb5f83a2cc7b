/** Events as text, made once for all who read them, and kept while one of them has not been sent it. */
import type { ClusterEvent, RunEvent } from '../../../runtime/api.ts';

import { presentClusterEvent, presentEvent } from '../views/events.ts';

export type Events = readonly (RunEvent | ClusterEvent)[];

export interface EventText {
  readonly bytes: Buffer;
  /** Readers that it waits for. */
  readers: number;
}

export class EventTexts {
  readonly #texts = new WeakMap<Events, EventText>();
  /** Of all texts that somebody waits for. */
  heldBytes = 0;

  /** For one more reader, until `sent`. */
  take(events: Events): EventText {
    let text = this.#texts.get(events);
    if (text === undefined) {
      text = { bytes: Buffer.from(events.map(eventText).join('')), readers: 0 };
      this.#texts.set(events, text);
    }
    if (text.readers++ === 0) this.heldBytes += text.bytes.byteLength;
    return text;
  }

  sent(text: EventText): void {
    if (--text.readers === 0) this.heldBytes -= text.bytes.byteLength;
  }
}

function eventText(event: Events[number]): string {
  const shown = 'nodeIds' in event ? presentClusterEvent(event) : presentEvent(event);
  return `id: ${event.sequence}
event: ${event.type}
data: ${JSON.stringify(shown)}

`;
}
