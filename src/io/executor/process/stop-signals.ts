/**
 * Signals that ask the supervisor to end. It does not heed them, but whoever sends them to it (a service manager that stops
 * a service) sends them to the modules as well: what fails after that was ended from outside.
 */
import { constants } from 'node:os';

const names = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** A module may get its signal first, and end before this process has heard of its own. */
export const SIGNAL_SPREAD_MS = 150;

export class StopSignals {
  #heardAt = Number.NEGATIVE_INFINITY;

  listen(): void {
    for (const name of names)
      process.on(name, () => {
        this.#heardAt = performance.now();
      });
  }

  /** @param startedAt of an execution. @returns whether it was there when they came, and may have got them. */
  heardSince(startedAt: number): boolean {
    return this.#heardAt >= startedAt;
  }
}

/** Whether one of them may have ended a command. Shells report that as an exit code. */
export function endedByStopSignal(
  signal: NodeJS.Signals | null | undefined,
  code: number | null | undefined,
): boolean {
  return names.some((name) => signal === name || code === 128 + constants.signals[name]);
}
