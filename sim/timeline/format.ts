/** Formats each event as one aligned line: virtual time, node states, kind, source and text. */
import { styled, type Style } from '../../src/terminal/sanitize.ts';
import { isQuiet, type EventKind, type TimelineEvent } from './events.ts';
import { LEGEND } from './strip.ts';

/** Default number of lines shown before a violation. */
export const LINES_BEFORE_VIOLATION = 30;

const words: Readonly<Record<EventKind, string>> = {
  fault: 'fault',
  heal: 'heal',
  leader: 'LEADER',
  members: 'members',
  plan: 'plan',
  result: 'result',
  run: 'run',
  client: 'client',
  read: 'read',
  note: 'log',
  detail: '·',
  violation: '✗',
};

const styles: Partial<Record<EventKind, Style>> = {
  fault: 'yellow',
  heal: 'green',
  leader: ['bold', 'cyan'],
  members: 'cyan',
  run: 'bold',
  read: 'dim',
  detail: 'dim',
  violation: ['bold', 'red'],
};

/**
 * Formats an event as one line.
 * @param colour Whether to add terminal colours.
 */
export function formatEvent(
  { time, kind, who, text, strip }: TimelineEvent,
  colour = false,
): string {
  const stamp = `${(time / 1000).toFixed(4).padStart(10)} s`;
  const line = `${stamp}  ${strip === '' ? '' : `${strip}  `}${words[kind].padEnd(7)}  ${who.padEnd(6)} ${text}`;
  const style = styles[kind];
  return colour && style !== undefined ? styled(style, line) : line;
}

/** Returns the legend of the state letters, which is printed before the first event. */
export function legend(nodes: number): string {
  return nodes === 0 ? '' : `node states, one letter per node: ${LEGEND}`;
}

/** A ring buffer of the latest events, kept so that they can be shown after a violation. */
export class LastEvents {
  readonly #ring: TimelineEvent[] = [];
  readonly #max: number;
  #next = 0;

  constructor(max = LINES_BEFORE_VIOLATION) {
    this.#max = max;
  }

  add(event: TimelineEvent): void {
    if (isQuiet(event) || event.kind === 'violation') return;
    this.#ring[this.#next % this.#max] = event;
    this.#next += 1;
  }

  /** Returns the buffered events, oldest first. */
  list(): TimelineEvent[] {
    const kept = Math.min(this.#next, this.#max);
    return Array.from(
      { length: kept },
      (_, i) => this.#ring[(this.#next - kept + i) % this.#max] as TimelineEvent,
    );
  }
}
