/**
 * Prints module output: unchanged for a single module, or line by line with a name prefix for
 * several.
 */
import { backoffMs } from '../../core/lib/backoff.ts';
import { wholeDuration } from '../../core/text/duration.ts';
import { LineStamper } from '../../http/streams/line-stamper.ts';
import type { LogEventJson } from '../../http/views/events.ts';
import type { LogWriter } from '../../terminal/output.ts';
import { render } from '../../terminal/sanitize.ts';
import { oneLine, painter, type Colour } from './format.ts';
import { hasColour, line, type CliIo } from '../io.ts';
import { LOG_LINE_BYTES_MAX, LOG_NAME_WIDTH_MAX } from '../limits.ts';

export interface LogLinesInit {
  readonly io: CliIo;
  /** The name that precedes each line. If it is '', bytes are written as they arrive. */
  readonly name: string;
  /** The service whose log this is. Its name follows the module's. */
  readonly service?: string | undefined;
  /** The width to which the name is padded. */
  readonly width: number;
  readonly colour: Colour;
  /** The number of lines to show of the output that already exists. Undefined shows all of it. */
  readonly tail: number | undefined;
  /** Whether each line begins with the time at which it was printed. */
  readonly timestamps?: boolean | undefined;
}

type StepEvent = Extract<LogEventJson, { type: 'step' }>;

/** A line that `--tail` holds back, with the step boundaries before it. */
interface HeldLine {
  readonly notes: readonly string[];
  readonly bytes: Buffer;
}

const NEWLINE = 0x0a;
const RETURN = 0x0d;
/**
 * The initial delay before a line without a newline, such as a progress bar, is shown. The delay
 * doubles each time the line is shown, so the bar visibly advances without flooding a log file.
 */
const UNENDED_MS_MIN = 1000;
const UNENDED_MS_MAX = 30_000;
const UNTIMED_REASON = 'they were not kept';
const RESET = '\u001b[0m';
export const logColours: readonly Colour[] = ['cyan', 'green', 'yellow', 'magenta', 'blue', 'red'];

/** Prints the log of one module. */
export class LogLines {
  readonly #init: LogLinesInit;
  readonly #writer: LogWriter;
  /** The module's name as it precedes each line; '' if lines have no prefix. */
  readonly #label: string;
  readonly #prefix: Buffer;
  readonly #reset: boolean;
  /**
   * Output that is buffered until the end of the current event, because one write per line would
   * dominate the running time.
   */
  #ready: Uint8Array[] = [];
  /** The parts of the current unterminated line. */
  #open: Buffer[] = [];
  #openBytes = 0;
  /** The timer that shows the unterminated line in `#open`. */
  #unended: NodeJS.Timeout | undefined;
  #unendedMs = UNENDED_MS_MIN;
  /** Whether the start of the current line has already been shown. */
  #begun = false;
  /**
   * With `--tail`, a ring buffer of the most recent lines, kept until all existing output has
   * arrived. `#heldAt` is the index for the next line.
   */
  #held: HeldLine[] | undefined;
  #heldAt = 0;
  /** The step boundaries that follow the last held line. */
  #heldNotes: string[] = [];
  #executions = 0;
  readonly #stamper = new LineStamper();
  /** The fence of the last execution that was reported to have no timestamps. */
  #untimedFence = -1;
  /** The last step boundary. A resumed stream may repeat it and those before it. */
  #boundary: StepEvent | undefined;
  /** Whether the output written so far ends within a line. */
  #isMidLine = false;

  constructor(init: LogLinesInit) {
    this.#init = init;
    const { io, name, width, colour, tail, service } = init;
    const coloured = hasColour(io, io.stdout);
    this.#label =
      name === ''
        ? ''
        : `${painter(coloured)(colour, oneLine(name).padEnd(Math.min(width, LOG_NAME_WIDTH_MAX)))} | ${service === undefined ? '' : `[${oneLine(service)}] `}`;
    this.#prefix = Buffer.from(render(this.#label));
    // Allow redrawing only if lines have no name prefix, because a carriage return would overwrite
    // the prefix.
    this.#writer = io.stdout.logWriter({ colours: coloured, redraw: name === '' });
    // Reset the colour after each line, so that it does not carry over into another module's line.
    this.#reset = coloured && name !== '';
    if (tail !== undefined) this.#held = [];
  }

  take(event: LogEventJson): void {
    this.#read(event);
    this.#write();
    if (event.type === 'end') {
      clearTimeout(this.#unended);
      this.#writer.end();
    } else if (this.#openBytes > 0 && this.#prefix.length > 0 && this.#held === undefined)
      this.#unended ??= setTimeout(() => this.#showUnended(), this.#unendedMs).unref();
  }

  #write(): void {
    if (this.#ready.length === 0) return;
    const bytes = Buffer.concat(this.#ready);
    if (bytes.length > 0) this.#isMidLine = bytes.at(-1) !== NEWLINE;
    this.#writer.write(bytes);
    this.#ready = [];
  }

  /**
   * Prints the current line although its newline has not arrived yet. Text that later completes or
   * overwrites the line is printed as a separate line.
   */
  #showUnended(): void {
    this.#unended = undefined;
    this.#unendedMs = backoffMs(this.#unendedMs, UNENDED_MS_MAX, 1);
    if (this.#openBytes === 0) return;
    this.#line(Buffer.concat([...this.#takeOpen(), Buffer.of(NEWLINE)]));
    this.#begun = true;
    this.#write();
  }

  /**
   * Completes the current line.
   * @param bytes The part that has not been shown yet, including the newline.
   */
  #end(bytes: Buffer): void {
    const isShown = this.#begun && bytes.every((byte) => byte === NEWLINE || byte === RETURN);
    this.#begun = false;
    this.#unendedMs = UNENDED_MS_MIN;
    if (!isShown) this.#line(bytes);
  }

  #read(event: LogEventJson): void {
    switch (event.type) {
      case 'execution':
        this.#executions++;
        this.#stamper.reset();
        // Only a result that was reused from another run has no fence.
        if (event.fence === 0) this.#note('cached: this output is from an earlier run');
        else if ((this.#executions > 1 && event.isRound !== true) || event.attempt > 1)
          this.#note(`attempt ${event.attempt} on ${oneLine(event.node)}`);
        return;
      case 'output':
        return this.#output(this.#bytesOf(event));
      case 'step':
        return this.#step(event);
      case 'lost':
        // The next execution needs a heading, even if this one had no output.
        this.#executions++;
        return this.#note(lostWords(event));
      case 'idle':
        return this.#caughtUp();
      case 'end':
        this.#caughtUp();
        if (this.#openBytes > 0 && this.#prefix.length > 0)
          this.#line(Buffer.concat([...this.#takeOpen(), Buffer.of(NEWLINE)]));
    }
  }

  #bytesOf(event: Extract<LogEventJson, { type: 'output' }>): Buffer {
    const { text, base64 = '', fence, attempt, times } = event;
    const bytes = text === undefined ? Buffer.from(base64, 'base64') : Buffer.from(text);
    if (this.#init.timestamps !== true) return bytes;
    if (times === undefined && fence !== this.#untimedFence) {
      this.#untimedFence = fence;
      this.#note(`the log of attempt ${attempt} has no timestamps: ${UNTIMED_REASON}`);
    }
    return Buffer.from(this.#stamper.stamp(bytes, event));
  }

  #step(event: StepEvent): void {
    if (event.fence === this.#boundary?.fence && event.number <= this.#boundary.number) return;
    this.#boundary = event;
    // A line with a name or a time ends with its step. Otherwise the bytes stay as they are.
    if (this.#prefix.length > 0 ? this.#openBytes > 0 : this.#stamper.isMidLine)
      this.#output(Buffer.of(NEWLINE));
    this.#stamper.reset();
    const note = `${this.#init.timestamps === true ? `${event.at} ` : ''}${stepWords(event)}`;
    if (this.#held === undefined) this.#stepNote(note);
    else this.#heldNotes.push(note);
  }

  #stepNote(text: string): void {
    this.#write();
    if (this.#isMidLine) line(this.#init.io.stderr, '');
    this.#isMidLine = false;
    // Without the bar, a boundary cannot be mistaken for a line that the module printed.
    line(this.#init.io.stderr, `${this.#label.replace(/ \| $/, '   ')}--- ${text}`);
  }

  /** Prints a note from Skein on stderr, so that it does not mix with the module's output. */
  #note(text: string): void {
    line(this.#init.io.stderr, `${this.#label}--- ${text}`);
  }

  #output(bytes: Buffer): void {
    if (this.#prefix.length === 0 && this.#held === undefined) return void this.#ready.push(bytes);
    let from = 0;
    for (let at = bytes.indexOf(NEWLINE); at !== -1; at = bytes.indexOf(NEWLINE, from)) {
      const end = bytes.subarray(from, at + 1);
      this.#end(this.#openBytes === 0 ? end : Buffer.concat([...this.#takeOpen(), end]));
      from = at + 1;
    }
    if (from === bytes.length) return;
    this.#open.push(bytes.subarray(from));
    this.#openBytes += bytes.length - from;
    // The parts of a split line would count as several lines of `--tail`.
    if (this.#openBytes > LOG_LINE_BYTES_MAX && this.#held === undefined)
      this.#line(
        Buffer.concat([
          ...this.#takeOpen(),
          ...(this.#prefix.length === 0 ? [] : [Buffer.of(NEWLINE)]),
        ]),
      );
  }

  #line(bytes: Buffer): void {
    const { tail } = this.#init;
    if (this.#held === undefined) {
      const shown = this.#prefix.length === 0 ? bytes : lastWritten(bytes);
      const body =
        this.#reset && shown.includes(0x1b)
          ? [shown.subarray(0, -1), Buffer.from(`${RESET}\n`)]
          : [shown];
      this.#ready.push(this.#prefix, ...body);
      return;
    }
    if (tail === undefined || tail === 0) return;
    this.#held[this.#heldAt] = { notes: this.#heldNotes.splice(0), bytes };
    this.#heldAt = (this.#heldAt + 1) % tail;
  }

  /** Flushes the tail once all existing output has arrived. Later lines are shown immediately. */
  #caughtUp(): void {
    const held = this.#held;
    if (held === undefined) return;
    this.#held = undefined;
    const lines = [...held.slice(this.#heldAt), ...held.slice(0, this.#heldAt)];
    // An unfinished last line counts, as it does for `tail -n`.
    if (this.#openBytes > 0 && lines.length === this.#init.tail) lines.shift();
    for (const { notes, bytes } of lines) {
      for (const note of notes) this.#stepNote(note);
      this.#line(bytes);
    }
    if (this.#prefix.length === 0 && (this.#init.tail ?? 0) > 0)
      this.#ready.push(...this.#takeOpen());
    if (this.#init.tail !== 0) for (const note of this.#heldNotes.splice(0)) this.#stepNote(note);
  }

  #takeOpen(): Buffer[] {
    const open = this.#open;
    this.#open = [];
    this.#openBytes = 0;
    return open;
  }
}

/**
 * Keeps only the text after a line's last carriage return, as from a progress bar. Otherwise the
 * name prefix would be overwritten.
 */
function lastWritten(line: Buffer): Buffer {
  let end = line.at(-1) === NEWLINE ? line.length - 1 : line.length;
  while (end > 0 && line[end - 1] === RETURN) end--;
  const start = end === 0 ? 0 : line.lastIndexOf(RETURN, end - 1) + 1;
  return start === 0 ? line : Buffer.concat([line.subarray(start, end), Buffer.of(NEWLINE)]);
}

function stepWords({ name, result, exitCode = null, durationMs = 0 }: StepEvent): string {
  const step = `step ${oneLine(name)}`;
  const took =
    durationMs < 60_000 ? `${(durationMs / 1000).toFixed(1)}s` : wholeDuration(durationMs);
  switch (result) {
    case undefined:
      return step;
    case 'success':
      return `${step} succeeded in ${took}`;
    case 'failure':
      return `${step} failed${exitCode === null ? '' : ` with exit code ${exitCode}`} after ${took}`;
    case 'cancelled':
      return `${step} was cancelled after ${took}`;
    case 'skipped':
      return `${step} was skipped`;
  }
}

/** A requeued execution has no attempt number of its own: its replacement gets the same one. */
function lostWords({ attempt, node, why }: Extract<LogEventJson, { type: 'lost' }>): string {
  switch (why) {
    case 'node':
      return `the log of an interrupted execution was lost with node ${oneLine(node)}`;
    case 'dropped':
      return `an execution was stopped on ${oneLine(node)}: the rest of its log was discarded`;
    case 'silent':
      return `${oneLine(node)}, which is running attempt ${attempt}, is not responding`;
  }
}
