/**
 * The calls that the supervisor has sent ahead to one process. It issues and withdraws their permits,
 * and divides the process's output among them. ./received-calls.ts is the other side.
 */
import { randomBytes } from 'node:crypto';
import { closeSync, constants, readSync, rmSync, writeSync } from 'node:fs';
import { tryOr } from '../../../../errors.ts';
import { openNamedPipe, type PipePool } from '../../../process/output-pipe.ts';
import type { StreamHead } from '../messages.ts';

/** The permits of this many calls fit into one atomic write on every system. */
export const SENT_CALLS_MAX = 512;
const permitBytes = Buffer.alloc(SENT_CALLS_MAX);
const NO_BYTES = Buffer.alloc(0);

export interface SentCallsEvents<Call> {
  /** Receives the output that follows the separator of the latest `separated` call. */
  output(bytes: Uint8Array): void;
  /** Called when the process has announced that this call begins. */
  separated(call: Call): void;
}

export class SentCalls<Call> {
  readonly head: StreamHead;
  readonly #events: SentCallsEvents<Call>;
  readonly #permitsFd: number;
  readonly #separator: Buffer;
  /** The calls that the supervisor has not started yet, in order. */
  readonly #calls = new Set<Call>();
  /** The calls whose separator has not been read, in order. */
  readonly #unseparated: Call[] = [];
  /** The end of the output so far, if it may be the beginning of a separator. */
  #held: Buffer = NO_BYTES;

  /** Throws file-system errors. @param output The path of the process's output pipe. */
  constructor(pipes: PipePool, output: string, events: SentCallsEvents<Call>) {
    const [permits, fd] = openNamedPipe(pipes, constants.O_RDWR);
    if (permits === undefined) throw new Error('this system has no named pipes');
    // Text has no NUL byte, so none of it is held back as the beginning of a separator.
    const separator = `\0${randomBytes(12).toString('base64')}`;
    this.head = { permits, output, separator };
    this.#separator = Buffer.from(separator);
    this.#permitsFd = fd;
    this.#events = events;
  }

  get size(): number {
    return this.#calls.size;
  }

  get first(): Call | undefined {
    return this.#calls.values().next().value;
  }

  has(call: Call): boolean {
    return this.#calls.has(call);
  }

  /** Whether the process has announced the first call. */
  get hasFirstBegun(): boolean {
    return this.#calls.size > this.#unseparated.length;
  }

  /** Adds calls, up to SENT_CALLS_MAX in all. Their messages must be written afterwards. */
  add(calls: readonly Call[]): void {
    for (const call of calls) this.#calls.add(call);
    this.#unseparated.push(...calls);
    writeSync(this.#permitsFd, permitBytes, 0, calls.length);
  }

  /** Forgets a call, because the supervisor has started it. */
  delete(call: Call): void {
    this.#calls.delete(call);
  }

  /** Forgets the calls whose permits the process has not taken. They can then never begin. */
  takeBack(): void {
    const count = tryOr(() => readSync(this.#permitsFd, permitBytes), 0);
    for (const call of this.#unseparated.splice(Math.max(0, this.#unseparated.length - count)))
      this.#calls.delete(call);
    // Output that was held back may no longer be the beginning of a separator.
    this.read(NO_BYTES);
  }

  /** Handles bytes from the process's output pipe. */
  read({ buffer, byteOffset, byteLength }: Uint8Array): void {
    const chunk = Buffer.from(buffer, byteOffset, byteLength);
    const bytes = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]);
    this.#held = NO_BYTES;
    let from = 0;
    while (this.#unseparated.length > 0) {
      const at = bytes.indexOf(this.#separator, from);
      if (at < 0) {
        this.#held = this.#partialSeparatorOf(bytes.subarray(from));
        break;
      }
      if (at > from) this.#events.output(bytes.subarray(from, at));
      from = at + this.#separator.length;
      this.#events.separated(this.#unseparated.shift()!);
    }
    const end = bytes.length - this.#held.length;
    if (end > from) this.#events.output(bytes.subarray(from, end));
  }

  /** Returns the calls that are left. Call it after the process has exited. */
  close(): Call[] {
    closeSync(this.#permitsFd);
    // The pipe is not reused, because a descendant of the process may have opened it.
    tryOr(() => rmSync(this.head.permits), undefined);
    const calls = [...this.#calls];
    this.#calls.clear();
    return calls;
  }

  #partialSeparatorOf(bytes: Buffer): Buffer {
    const rest = bytes.subarray(Math.max(0, bytes.lastIndexOf(0)));
    return rest.equals(this.#separator.subarray(0, rest.length)) ? rest : NO_BYTES;
  }
}
