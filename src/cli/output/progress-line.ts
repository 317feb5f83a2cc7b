/** One line on stderr that says how far something is that takes its time: nothing is said of what is done at once. */
import { line, type CliIo } from '../io.ts';

/** Nobody reads of what takes less. */
const SILENT_MS = 700;
/** On a terminal the line is written anew so often. */
const REPAINT_MS = 200;
/** A file that keeps what is said gets a line so often. */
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

  /** @param text only made when it is shown. */
  tell(text: () => string): void {
    const now = this.#io.now();
    const pauseMs = this.#isTerminal ? REPAINT_MS : LINE_MS;
    if (now - this.#began < SILENT_MS || now - this.#shownAt < pauseMs) return;
    this.#shownAt = now;
    const { stderr } = this.#io;
    if (!this.#isTerminal) return line(stderr, text());
    stderr.replaceLine(text());
  }

  /** Whatever is printed next begins on a line of its own. @param text stays; '' = nothing does. Only where something was shown. */
  end(text = ''): void {
    if (this.#shownAt === -Infinity) return;
    this.#shownAt = -Infinity;
    if (this.#isTerminal) this.#io.stderr.replaceLine('');
    if (text !== '') line(this.#io.stderr, text);
  }
}
