/** What a verb may touch of the process; tests hand in their own. */
import type { TerminalOutput } from '../terminal/output.ts';
import { stderr, stdout } from '../terminal/standard-streams.ts';
import { ignoresHangup } from './hangup.ts';

export interface CliIo {
  readonly stdout: TerminalOutput;
  readonly stderr: TerminalOutput;
  readonly stdin: AsyncIterable<Buffer | string>;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  /** Wall clock, ms. */
  readonly now: () => number;
  /** Calls `listener` at each such signal, in place of ending; @returns stops that. */
  readonly onSignal: (signal: StopSignal, listener: () => void) => () => void;
  /** It was started so that it outlives its terminal. */
  readonly ignoresHangup: boolean;
}

export type StopSignal = 'SIGINT' | 'SIGTERM' | 'SIGHUP';

/** A terminal signals the whole process group, and the wrapper of an old Node.js passes its own on: one Ctrl-C, two signals. */
const DOUBLED_SIGNAL_MS = 100;

/** @param isWrapped a wrapper on an old Node.js started this process and passes signals on. */
export function processIo(isWrapped: boolean): CliIo {
  return {
    stdout,
    stderr,
    stdin: process.stdin,
    env: process.env,
    cwd: process.cwd(),
    now: Date.now,
    ignoresHangup: ignoresHangup(process.env),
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

/** A block that is painted over again and again: only where somebody watches a capable terminal. */
export function isLive(io: CliIo): boolean {
  return io.stdout.isTTY && io.env['TERM'] !== 'dumb' && !isSet(io.env['CI']);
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
