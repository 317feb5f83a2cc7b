/**
 * Decides which of this tab's event streams stay connected and which must poll because other tabs
 * use the connections. See tab-slots.ts.
 */
import { computed, signal, type ReadonlySignal } from '@preact/signals';
import { TabSlots, type TabAnnouncement } from './tab-slots.ts';

/** Interval at which each tab announces itself to the other tabs. */
const NEWS_MS = 2000;

const streams = signal<readonly symbol[]>([]);
const places = new TabSlots(`${Date.now()} ${Math.random()}`);
const free = signal(places.free(performance.now()));
const tabs = new BroadcastChannel('skein-streams');

function tell(): void {
  // A hidden tab keeps none of its event streams permanently connected, because its updates are not
  // urgent.
  places.wanted = document.hidden ? 0 : streams.peek().length;
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- BroadcastChannel takes no target origin
  tabs.postMessage(places.announcement);
  look();
}

function look(): void {
  free.value = document.hidden ? 0 : places.free(performance.now());
}

tabs.addEventListener('message', ({ data }: MessageEvent<TabAnnouncement>) => {
  if (places.receive(data, performance.now())) tell();
  look();
});
document.addEventListener('visibilitychange', tell);
setInterval(tell, NEWS_MS);

export interface HeldStream {
  readonly isHeld: ReadonlySignal<boolean>;
  end(): void;
}

export function holdStream(): HeldStream {
  const own = Symbol();
  streams.value = [...streams.peek(), own];
  tell();
  return {
    isHeld: computed(() => streams.value.indexOf(own) < free.value),
    end: () => {
      streams.value = streams.peek().filter((other) => other !== own);
      tell();
    },
  };
}
