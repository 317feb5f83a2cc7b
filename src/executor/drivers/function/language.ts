/** What differs between the languages whose functions run in pooled processes. */
import type { InitHead } from '../../shared/messages.ts';
import type { CallHead } from './messages.ts';

export interface Language {
  /** The file name extension of a stored bundle, with its dot. */
  readonly extension: string;
  /** A process exits after being idle for this long. */
  readonly idleMs: number;
  /** How long a process may take to exit after the message `shutdown`. By default, it is killed at once. */
  readonly shutdownMs?: number;
  /** While the pool has fewer processes than this, an idle one is not replaced. */
  readonly warmCount: number;
  /** The signal that follows an `abort` message, for a process that does not read during a call. */
  readonly abortSignal?: NodeJS.Signals;
  /**
   * Returns whatever a process cannot change once it has started, apart from its bundle, secrets and
   * GPUs. Only calls with equal text share a process.
   */
  variantOf?(head: CallHead): string;
  /** Returns the program of a new process for this call. Throws if the node lacks it. */
  programOf(head: CallHead, bundleFile: string, init: InitHead): HostProgram;
}

export interface HostProgram {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The kind of descriptor 3. The two differ only on Windows. */
  readonly channel: 'pipe' | 'overlapped';
}
