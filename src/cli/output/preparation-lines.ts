/** Reports in plain lines that nodes are resolving or installing packages. */
import type { RunProgressJson } from '../../http/views/events.ts';
import { oneLine } from './format.ts';

/** The shortest interval between two lines. */
const PAUSE_MS = 5000;

export class PreparationLines {
  #message = '';
  #shownAt = -Infinity;

  /** Returns the line to print, if there is news. The modules that wait usually share one message. */
  next({ modules }: RunProgressJson, now: number): string | undefined {
    const [first, ...others] = modules.filter(({ isPreparing }) => isPreparing === true);
    if (first === undefined || first.message === this.#message) return undefined;
    if (now - this.#shownAt < PAUSE_MS) return undefined;
    this.#message = first.message;
    this.#shownAt = now;
    const more = others.length === 0 ? '' : ` and ${others.length} more`;
    return oneLine(`preparing ${first.module}${more}: ${first.message}`);
  }
}
