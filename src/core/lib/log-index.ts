/**
 * The index of a log: when its lines were printed, and where its steps begin and end. It is stored
 * apart from the output, so the output stays byte for byte what the module printed, and nothing
 * that a module prints can pass for a step boundary.
 *
 * The index is ASCII text that only grows, with one mark per line:
 *
 *     OFFSET TIME            the output from this offset on was printed at this time
 *     OFFSET TIME JSON       a step begins or ends at this offset
 *
 * Both numbers are in base 36 and relative to the previous mark. Offsets count the original output,
 * so they stay valid when the middle of a log is dropped.
 */

/** The most characters of a running execution's index that one message carries. */
export const LOG_INDEX_PIECE_LENGTH = 64 * 1024;

export const stepResults = ['success', 'failure', 'cancelled', 'skipped'] as const;
export type StepResult = (typeof stepResults)[number];

/** How a step ended. */
export interface StepEnd {
  readonly result: StepResult;
  /** Null if the step did not run, or was ended by a signal. */
  readonly exitCode: number | null;
  readonly durationMs: number;
}

/** The beginning of a step, or its end if `end` is set. A skipped step has only an end. */
export interface StepBoundary {
  readonly name: string;
  readonly end?: StepEnd;
}

export interface LogMark {
  readonly offset: number;
  /** Wall-clock ms, by the clock of the node that ran the module. */
  readonly at: number;
  readonly step?: StepBoundary;
}

/** Returns the line of the index for a mark. */
export function markLine({ offset, at, step }: LogMark, previous: LogMark | undefined): string {
  const numbers = `${(offset - (previous?.offset ?? 0)).toString(36)} ${(at - (previous?.at ?? 0)).toString(36)}`;
  if (step === undefined) return `${numbers}\n`;
  const { name, end } = step;
  const fields = end === undefined ? [name] : [name, end.result, end.exitCode, end.durationMs];
  const json = JSON.stringify(fields).replaceAll(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return `${numbers} ${json}\n`;
}

const MARK_LINE = /^([0-9a-z]{1,10}) (-?[0-9a-z]{1,10})(?: (\[.*\]))?$/;
/** The latest time that a `Date` can hold. */
const TIME_MS_MAX = 8.64e15;

/**
 * Parses an index that arrives in pieces. The text may come from another node, so a malformed line
 * ends the index instead of throwing.
 */
export class LogIndexReader {
  readonly marks: LogMark[] = [];
  #length = 0;
  #unended = '';
  #isDamaged = false;

  /** The number of characters received so far. */
  get length(): number {
    return this.#length;
  }

  add(text: string): void {
    this.#length += text.length;
    if (this.#isDamaged) return;
    const lines = (this.#unended + text).split('\n');
    this.#unended = lines.pop()!;
    for (const line of lines) {
      const mark = readMark(line, this.marks.at(-1));
      this.#isDamaged = mark === undefined;
      if (mark === undefined) return;
      this.marks.push(mark);
    }
  }
}

function readMark(line: string, previous: LogMark | undefined): LogMark | undefined {
  const [, bytes, ms, json] = MARK_LINE.exec(line) ?? [];
  if (bytes === undefined || ms === undefined) return undefined;
  const offset = (previous?.offset ?? 0) + Number.parseInt(bytes, 36);
  const at = (previous?.at ?? 0) + Number.parseInt(ms, 36);
  if (!Number.isSafeInteger(offset) || at < 0 || at > TIME_MS_MAX) return undefined;
  if (json === undefined) return { offset, at };
  const step = readBoundary(json);
  return step && { offset, at, step };
}

function readBoundary(json: string): StepBoundary | undefined {
  let fields: unknown[];
  try {
    fields = JSON.parse(json) as unknown[];
  } catch {
    return undefined;
  }
  const [name, given, code, durationMs] = fields;
  if (typeof name !== 'string') return undefined;
  if (fields.length === 1) return { name };
  const result = stepResults.find((known) => known === given);
  if (result === undefined || typeof durationMs !== 'number') return undefined;
  const exitCode = Number.isSafeInteger(code) ? (code as number) : null;
  return { name, end: { result, exitCode, durationMs } };
}
