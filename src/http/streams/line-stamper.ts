/** Prefixes the lines of a log with the times at which they were printed. */

const NEWLINE = 0x0a;
const RETURN = 0x0d;

export interface TimedOutput {
  readonly offset: number;
  /** In order of offset. The first applies to the first byte. Absent if the log has no timestamps. */
  readonly times?: readonly { readonly offset: number; readonly at: string }[] | undefined;
}

export class LineStamper {
  #previous = NEWLINE;

  /** Whether the output so far ends within a line. */
  get isMidLine(): boolean {
    return this.#previous !== NEWLINE;
  }

  /** Makes the next output begin a line, as it does after a step boundary or in a new execution. */
  reset(): void {
    this.#previous = NEWLINE;
  }

  /**
   * Returns the next piece of output with a time before each line. A line that a carriage return
   * redraws gets a new time, because the old one is overwritten.
   */
  stamp(bytes: Uint8Array, { offset, times = [] }: TimedOutput): Uint8Array {
    const parts: Uint8Array[] = [];
    let from = 0;
    let time = 0;
    for (let at = 0; at < bytes.length && times.length > 0; at++) {
      const previous = at === 0 ? this.#previous : bytes[at - 1];
      const redraws = previous === RETURN && bytes[at] !== NEWLINE && bytes[at] !== RETURN;
      if (previous !== NEWLINE && !redraws) continue;
      while ((times[time + 1]?.offset ?? Infinity) <= offset + at) time++;
      parts.push(bytes.subarray(from, at), Buffer.from(`${times[time]!.at} `));
      from = at;
    }
    this.#previous = bytes.at(-1) ?? this.#previous;
    return Buffer.concat([...parts, bytes.subarray(from)]);
  }
}
