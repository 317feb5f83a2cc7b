/** A progress line on stderr for slow operations. Quick operations print nothing. */
import { line, type CliIo } from '../io.ts';

/** A terminal shows progress only after an operation has taken this long. */
const SILENT_MS = 700;
/** The minimum interval between repaints on a terminal. */
const REPAINT_MS = 200;
/** A pipe or file shows progress only after this long, because its lines cannot be erased. */
const SILENT_PIPE_MS = 5000;
/** The minimum interval between lines when stderr is a pipe or file. */
const LINE_MS = 30_000;

export class ProgressLine {
  readonly #io: CliIo;
  readonly #began: number;
  readonly #isTerminal: boolean;
  #shownAt = -Infinity;
  /** The latest update, unless it has been shown. */
  #skipped: (() => string) | undefined;

  constructor(io: CliIo) {
    this.#io = io;
    this.#began = io.now();
    this.#isTerminal = io.stderr.isTTY && io.env['TERM'] !== 'dumb';
  }

  /**
   * Updates the progress line if an update is due.
   * @param text Called only when the line is shown.
   */
  update(text: () => string): void {
    this.#skipped = text;
    const now = this.#io.now();
    const pauseMs = this.#isTerminal ? REPAINT_MS : LINE_MS;
    const silentMs = this.#isTerminal ? SILENT_MS : SILENT_PIPE_MS;
    if (now - this.#began < silentMs || now - this.#shownAt < pauseMs) return;
    this.#shownAt = now;
    this.#skipped = undefined;
    const { stderr } = this.#io;
    if (!this.#isTerminal) return line(stderr, text());
    stderr.replaceLine(text());
  }

  /** Clears the progress line, if one was shown. A pipe or file gets the final state instead. */
  end(): void {
    if (this.#shownAt === -Infinity) return;
    this.#shownAt = -Infinity;
    if (this.#isTerminal) this.#io.stderr.replaceLine('');
    else if (this.#skipped !== undefined) line(this.#io.stderr, this.#skipped());
  }
}
