/** The parts of the process that commands may use. Tests supply their own implementation. */
import type { TerminalOutput } from '../terminal/output.ts';
import { stderr, stdout } from '../terminal/standard-streams.ts';
import { ignoresHangup } from './hangup.ts';
import type { NodeProcess } from './local/spawn-node.ts';
import type { ClientIo } from '../client/io.ts';
import type { WarningSignal } from '../process/warning-signals.ts';

export interface CliIo extends ClientIo {
  readonly stdout: TerminalOutput;
  readonly stderr: TerminalOutput;
  readonly stdin: AsyncIterable<Buffer | string>;
  /** Returns the wall-clock time in Unix milliseconds. */
  readonly now: () => number;
  /**
   * Calls `listener` whenever the process receives `signal`, instead of exiting.
   * @returns A function that removes the listener.
   */
  readonly onSignal: (signal: StopSignal | WarningSignal, listener: () => void) => () => void;
  /** Sends the signal to this process, which ends it unless a listener is left. */
  readonly raise?: (signal: StopSignal) => void;
  /** Whether the process was started to outlive its terminal, for example with `nohup`. */
  readonly ignoresHangup: boolean;
  /** Returns the process for the node of `--local`, if one has been started ahead and is unused. */
  readonly takeNodeProcess?: (() => NodeProcess | undefined) | undefined;
}

export type StopSignal = 'SIGINT' | 'SIGTERM' | 'SIGHUP';

/**
 * Signals that arrive within this interval count as one. If reexecute.ts restarted the program as a
 * child process, one Ctrl-C arrives twice: from the terminal, and forwarded by the parent.
 */
const DOUBLED_SIGNAL_MS = 100;
/**
 * The garbage collector is tuned once a command transfers this much. Smaller commands would lose
 * more than they gain, because V8 then rejects the cached code of modules that load later.
 */
const LARGE_TRANSFER_BYTES = 32 * 1024 * 1024;

/**
 * Returns the I/O of the real process.
 * @param isWrapped Whether the wrapper of reexecute.ts started this process and forwards signals to
 * it.
 */
export function processIo(isWrapped: boolean): CliIo {
  let transferred = 0;
  return {
    stdout,
    stderr,
    stdin: process.stdin,
    env: process.env,
    cwd: process.cwd(),
    now: Date.now,
    ignoresHangup: ignoresHangup(process.env),
    raise: (signal) => void process.kill(process.pid, signal),
    transfers: (bytes) => {
      if (transferred >= LARGE_TRANSFER_BYTES) return;
      transferred += bytes;
      if (transferred < LARGE_TRANSFER_BYTES) return;
      // The transfer also works without tuning, for example if an upgrade has replaced the module.
      import('../io/gc-tuning.ts').then((gc) => gc.tuneGcForBuffers()).catch(() => undefined);
    },
    onSignal: (signal, listener) => {
      let last = -Infinity;
      const heard = (): void => {
        const now = performance.now();
        const isDoubled = isWrapped && now - last < DOUBLED_SIGNAL_MS;
        last = now;
        if (!isDoubled) listener();
      };
      process.on(signal, heard);
      return () => process.off(signal, heard);
    },
  };
}

export function line(output: TerminalOutput, text: string): void {
  output.write(`${text}\n`);
}

/** Whether output can be repainted in place, which requires an interactive terminal outside CI. */
export function isLive(io: CliIo, output = io.stdout): boolean {
  return output.isTTY && io.env['TERM'] !== 'dumb' && !isSet(io.env['CI']);
}

export function hasColour(io: CliIo, output: TerminalOutput): boolean {
  if (isSet(io.env['NO_COLOR'])) return false;
  const forced = io.env['FORCE_COLOR'];
  if (forced !== undefined) return forced !== '0' && forced !== 'false';
  return output.isTTY && io.env['TERM'] !== 'dumb';
}

function isSet(value: string | undefined): boolean {
  return value !== undefined && value !== '' && value !== '0' && value !== 'false';
}
