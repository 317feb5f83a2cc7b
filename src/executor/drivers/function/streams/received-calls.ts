/** The calls that a pooled process has received ahead of their turn. ./sent-calls.ts is the other side. */
import { constants, openSync, readSync, writeSync } from 'node:fs';
import type { Line } from '../../../shared/lines.ts';
import type { StreamHead } from '../messages.ts';

export class ReceivedCalls {
  readonly #permitsFd: number;
  readonly #outputFd: number;
  readonly #separator: Buffer;
  readonly #permit = Buffer.alloc(1);
  #lines: Line[] = [];
  #isHalted = false;

  /** Throws file-system errors. */
  constructor({ permits, output, separator }: StreamHead) {
    this.#permitsFd = openSync(permits, constants.O_RDONLY | constants.O_NONBLOCK);
    // User code may close or redirect descriptor 1.
    this.#outputFd = openSync(output, constants.O_WRONLY);
    this.#separator = Buffer.from(separator);
  }

  add(line: Line): void {
    if (!this.#isHalted) this.#lines.push(line);
  }

  /** Returns the next call, if it may begin. The supervisor then regards it as running. */
  take(): Line | undefined {
    if (this.#lines.length === 0) return undefined;
    try {
      if (readSync(this.#permitsFd, this.#permit, 0, 1, null) === 1) {
        writeSync(this.#outputFd, this.#separator);
        return this.#lines.shift();
      }
    } catch {
      // The supervisor has taken the permits back.
    }
    this.halt();
    return undefined;
  }

  /** Drops all calls until `resume`. The supervisor takes them back. */
  halt(): void {
    this.#isHalted = true;
    this.#lines = [];
  }

  /** Call this for an ordinary call, which the supervisor sends only when no other is left. */
  resume(): void {
    this.#isHalted = false;
    this.#lines = [];
  }
}
