/**
 * A batch system warns a job of its time limit with these signals, and may send them to every
 * process. Without a listener, Node.js opens its debugger on SIGUSR1 and dies of SIGUSR2.
 */
export const WARNING_SIGNALS = ['SIGUSR1', 'SIGUSR2'] as const;

export type WarningSignal = (typeof WARNING_SIGNALS)[number];

/** For a helper process, which the node ends when it has drained. */
export function ignoreWarningSignals(): void {
  for (const signal of WARNING_SIGNALS) process.on(signal, () => undefined);
}

/** Leaves out a signal that has another meaning, as it does with `--heapsnapshot-signal`. */
export function unusedWarningSignals(): WarningSignal[] {
  return WARNING_SIGNALS.filter((signal) => process.listenerCount(signal) === 0);
}
