/** Observers that forward log events to several other observers, or count them. */
import type { NoteLevel, Observer } from '../../ports/observer.ts';

/**
 * The maximum number of event kinds that are counted separately. Further kinds share one counter.
 */
export const EVENT_KINDS_MAX = 512;
export const OTHER_EVENTS = 'other';

/**
 * Returns an observer that forwards every log event to each of `observers`. If one of them throws,
 * neither the others nor the caller are affected.
 */
export function tee(...observers: readonly Observer[]): Observer {
  return {
    notify(note) {
      for (const observer of observers) {
        try {
          observer.notify(note);
        } catch {
          // The error cannot be reported, because observers are the reporting mechanism.
        }
      }
    },
  };
}

export interface EventCounts extends Observer {
  /** Returns how often each event code has been logged since the start. */
  counts(): ReadonlyMap<string, number>;
  byLevel(): Readonly<Record<NoteLevel, number>>;
}

export function eventCounts(): EventCounts {
  const counts = new Map<string, number>();
  const levels: Record<NoteLevel, number> = { debug: 0, info: 0, warn: 0, error: 0 };
  return {
    notify({ event, level }) {
      const kind = counts.has(event) || counts.size < EVENT_KINDS_MAX ? event : OTHER_EVENTS;
      counts.set(kind, (counts.get(kind) ?? 0) + 1);
      levels[level]++;
    },
    counts: () => counts,
    byLevel: () => levels,
  };
}
