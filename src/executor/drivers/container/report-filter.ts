/** Separates the reports of a watching shell (`scripts.ts`) from the output of its command. */
import { REPORT_START } from './scripts.ts';

const NEWLINE = 0x0a;
/** A longer line that starts like a report is output. */
const REPORT_BYTES_MAX = 128;

export class ReportFilter {
  readonly #prefix: Buffer;
  readonly #onOutput: (bytes: Uint8Array) => void;
  readonly #onReport: (words: readonly string[]) => void;
  /** The bytes that may be the beginning of a report. */
  #held: Buffer = Buffer.alloc(0);

  constructor(
    token: string,
    onOutput: (bytes: Uint8Array) => void,
    onReport: (words: readonly string[]) => void,
  ) {
    this.#prefix = Buffer.from(`${REPORT_START}${token} `);
    this.#onOutput = onOutput;
    this.#onReport = onReport;
  }

  write(chunk: Buffer): void {
    const prefix = this.#prefix;
    let rest = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]);
    this.#held = Buffer.alloc(0);
    for (let at = rest.indexOf(prefix); at !== -1; at = rest.indexOf(prefix)) {
      const length = rest.subarray(at, at + REPORT_BYTES_MAX).indexOf(NEWLINE);
      if (length === -1 && rest.length - at < REPORT_BYTES_MAX) return this.#hold(rest, at);
      this.#output(rest.subarray(0, length === -1 ? at + 1 : at));
      if (length !== -1)
        this.#onReport(rest.toString('latin1', at + prefix.length, at + length).split(' '));
      rest = rest.subarray(at + Math.max(length, 0) + 1);
    }
    const last = rest.lastIndexOf(prefix[0]!);
    const isOpen =
      last !== -1 && prefix.subarray(0, rest.length - last).equals(rest.subarray(last));
    this.#hold(rest, isOpen ? last : rest.length);
  }

  /** Passes on what was held back. */
  end(): void {
    this.#hold(this.#held, this.#held.length);
  }

  #hold(bytes: Buffer, from: number): void {
    this.#held = bytes.subarray(from);
    this.#output(bytes.subarray(0, from));
  }

  #output(bytes: Buffer): void {
    if (bytes.length > 0) this.#onOutput(bytes);
  }
}
