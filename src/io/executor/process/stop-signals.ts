/**
 * Tracks the signals that ask the supervisor to exit. The supervisor ignores them, but a service
 * manager sends them to the modules too, so a module that fails afterwards is considered stopped
 * from outside.
 */
import { constants } from 'node:os';

const names = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/**
 * How long to wait for the supervisor's own signal, since a module may get its signal first and
 * exit.
 */
export const SIGNAL_SPREAD_MS = 150;

export class StopSignals {
  #heardAt = Number.NEGATIVE_INFINITY;

  listen(): void {
    for (const name of names)
      process.on(name, () => {
        this.#heardAt = performance.now();
      });
  }

  /**
   * Whether a stop signal has arrived since `startedAt`, so that a process started then may have
   * received it too.
   */
  receivedSince(startedAt: number): boolean {
    return this.#heardAt >= startedAt;
  }
}

/**
 * Whether a command may have died of a stop signal. A shell reports that as exit code 128 plus the
 * signal number.
 */
export function endedByStopSignal(
  signal: NodeJS.Signals | null | undefined,
  code: number | null | undefined,
): boolean {
  return names.some((name) => signal === name || code === 128 + constants.signals[name]);
}
