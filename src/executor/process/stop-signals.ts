/**
 * Records when the supervisor receives SIGINT, SIGTERM or SIGHUP. The supervisor does not exit on
 * them. A service manager sends the same signal to the modules, so a module that fails afterwards
 * is reported as stopped with the node.
 */
import { constants } from 'node:os';

const names = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/**
 * When a module dies of a stop signal, the supervisor waits this long to see whether it receives
 * the signal too. The module may have been signalled first.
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
