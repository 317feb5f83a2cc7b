/** A progress line on stderr for slow operations. Quick operations print nothing. */
import { line, type CliIo } from '../io.ts';

/** Progress is shown only after an operation has taken this long. */
const SILENT_MS = 700;
/** The minimum interval between repaints on a terminal. */
const REPAINT_MS = 200;
/** The minimum interval between lines when stderr is a pipe or file. */
const LINE_MS = 30_000;

export class ProgressLine {
  readonly #io: CliIo;
  readonly #began: number;
  readonly #isTerminal: boolean;
  #shownAt = -Infinity;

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
    const now = this.#io.now();
    const pauseMs = this.#isTerminal ? REPAINT_MS : LINE_MS;
    if (now - this.#began < SILENT_MS || now - this.#shownAt < pauseMs) return;
    this.#shownAt = now;
    const { stderr } = this.#io;
    if (!this.#isTerminal) return line(stderr, text());
    stderr.replaceLine(text());
  }

  /**
   * Clears the progress line, if one was shown.
   * @param text A final message to print in its place, or '' for none.
   */
  end(text = ''): void {
    if (this.#shownAt === -Infinity) return;
    this.#shownAt = -Infinity;
    if (this.#isTerminal) this.#io.stderr.replaceLine('');
    if (text !== '') line(this.#io.stderr, text);
  }
}
