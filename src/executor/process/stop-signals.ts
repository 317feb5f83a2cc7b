/**
 * Decides whether work was interrupted from outside. A batch system or a service manager sends its
 * stop signal to every process, in any order, and a module may answer it with any exit code. The
 * only evidence is that the supervisor receives the signal too. It does not exit on it.
 */
import { constants } from 'node:os';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { WARNING_SIGNALS } from '../../process/warning-signals.ts';
import { SIGNAL_SPREAD_MS } from '../../records/limits.ts';

export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', ...WARNING_SIGNALS] as const;
/** Waiting for a signal would add too much to the time of work that takes at most this long. */
const SHORT_WORK_MS = 1_000;

/** Work that has just ended, without Skein having stopped it. */
export interface EndedWork {
  /** The start time, from `performance.now`. */
  readonly startedAt: number;
  readonly hasCheckpoint: boolean;
  /** Whether it seems to have died of a stop signal, and so has no result of its own. */
  readonly wasKilled: boolean;
}

/** Whether the result of this work waits for a signal that may still be on its way. */
export function awaitsSignal({ startedAt, hasCheckpoint, wasKilled }: EndedWork): boolean {
  return hasCheckpoint || wasKilled || isLongWork(startedAt);
}

/** Whether work has run for so long that a wait for a signal adds little to its time. */
export function isLongWork(startedAt: number): boolean {
  return performance.now() - startedAt > SHORT_WORK_MS;
}

export class StopSignals {
  readonly #receivedAt = new Map<NodeJS.Signals, number>();

  listen(onSignal: () => void): void {
    for (const name of STOP_SIGNALS)
      process.on(name, () => {
        this.#receivedAt.set(name, performance.now());
        onSignal();
      });
  }

  /** Whether a signal is so recent that it may still reach a process that starts now. */
  get isSpreading(): boolean {
    return this.receivedSince(performance.now() - SIGNAL_SPREAD_MS);
  }

  /**
   * Resolves to whether work that has just ended was interrupted.
   * @param waits Whether to allow for the work having been signalled before the supervisor.
   * @param names The signals that can interrupt the work. The default is all stop signals.
   */
  async interrupted(
    startedAt: number,
    waits: boolean,
    names?: readonly NodeJS.Signals[],
  ): Promise<boolean> {
    if (waits && !this.receivedSince(startedAt, names)) await setTimeout(SIGNAL_SPREAD_MS);
    // The event loop delivers a pending signal only after its timers and its other input.
    await setImmediate();
    return this.receivedSince(startedAt, names);
  }

  /**
   * Whether a stop signal has arrived since `startedAt`, so that a process started then may have
   * received it too.
   */
  receivedSince(startedAt: number, names: readonly NodeJS.Signals[] = STOP_SIGNALS): boolean {
    return names.some((name) => (this.#receivedAt.get(name) ?? -Infinity) >= startedAt);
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
  return STOP_SIGNALS.some((name) => signal === name || code === 128 + constants.signals[name]);
}
