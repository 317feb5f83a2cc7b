/**
 * Logs to the observer, with warnings and repeated failures rate-limited per subject so that a
 * faulty peer cannot flood the log.
 */
import type { Clock } from '../../ports/clock.ts';
import type { Note, NoteLevel, Observer } from '../../ports/observer.ts';
import { WARN_INTERVAL_MS, WARN_KEYS_MAX } from './limits.ts';

export class TransportLog {
  readonly #observer: Observer;
  readonly #clock: Clock;
  readonly #lastMs = new Map<string, number>();

  constructor(observer: Observer, clock: Clock) {
    this.#observer = observer;
    this.#clock = clock;
  }

  log(level: NoteLevel, event: string, message: string, data?: Note['data']): void {
    this.#observer.notify(
      data === undefined ? { level, event, message } : { level, event, message, data },
    );
  }

  warn(event: string, subject: string, message: string, data?: Note['data']): void {
    this.limited('warn', event, subject, message, data);
  }

  /** @param subject The peer or address to which the rate limit applies. */
  limited(
    level: NoteLevel,
    event: string,
    subject: string,
    message: string,
    data?: Note['data'],
  ): void {
    const key = `${event} ${subject}`;
    const now = this.#clock.now();
    const last = this.#lastMs.get(key);
    if (last !== undefined && now - last < WARN_INTERVAL_MS) return;
    this.#lastMs.delete(key);
    if (this.#lastMs.size >= WARN_KEYS_MAX) this.#lastMs.delete(this.#lastMs.keys().next().value!);
    this.#lastMs.set(key, now);
    this.log(level, event, message, data);
  }
}
