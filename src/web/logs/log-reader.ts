/**
 * Loads a log on demand. Reading starts at the end or at a given line, and more is loaded as the
 * user scrolls.
 */
import { signal } from '@preact/signals';
import type { LogEventJson } from '../../http/views/events.ts';
import { apiFetch, ApiError, apiUrl, nonEmpty, type Fields } from '../api/api.ts';
import { EventParser } from '../api/event-parser.ts';
import { followEvents } from '../api/event-stream.ts';
import { LogWindow, type Execution, type LogBlock } from './log-window.ts';

/** Number of lines per request. */
const LINES = 400;

export interface LogView {
  readonly blocks: readonly LogBlock[];
  readonly executions: readonly Execution[];
  /** Whether the loaded lines include the start of the log. */
  readonly isWhole: boolean;
  /** Whether new output is streamed in. If false, later lines must be loaded with `later`. */
  readonly isLive: boolean;
  /** Whether the module has finished and its log is complete. */
  readonly isOver: boolean;
  readonly isLoading: boolean;
  readonly problem: string;
}

const nothing: LogView = {
  blocks: [],
  executions: [],
  isWhole: false,
  isLive: true,
  isOver: false,
  isLoading: true,
  problem: '',
};

/** Identifies a log, or the part of it between two log positions. */
export interface LogSource {
  readonly run: string;
  readonly module: string;
  /** The service whose log this is, or '' for the module's own log. */
  readonly service: string;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

export class LogReader {
  readonly view = signal<LogView>(nothing);
  readonly #source: LogSource;
  #window = new LogWindow();
  #stop: () => void = () => undefined;
  /**
   * Whether the user has scrolled to the end of the log. If not, no lines are dropped from the top,
   * and streaming stops once the limit on loaded lines is reached.
   */
  isAtEnd = true;
  /** The position at which the log was last opened, or ''. */
  opened = '';
  #turn = 0;

  constructor(source: LogSource) {
    this.#source = source;
  }

  /**
   * Opens the log at a line.
   * @param place The position of the line, or '' for the end of the log.
   */
  open(place: string): void {
    this.close();
    this.#window = new LogWindow();
    this.view.value = nothing;
    this.opened = place;
    this.isAtEnd = place === '';
    if (place === '') this.#follow({ tail: LINES, after: this.#source.from }, Infinity);
    else
      void this.#before(place, LINES / 4).then((turn) => {
        if (turn === this.#turn) this.#follow({ after: place }, LINES);
      });
  }

  openStart(): void {
    this.close();
    this.#window = new LogWindow();
    this.view.value = { ...nothing, isWhole: true };
    this.opened = '';
    this.isAtEnd = false;
    this.#follow({ after: this.#source.from ?? '0' }, LINES);
  }

  has(place: string): boolean {
    return this.#window.has(place);
  }

  /** Loads the lines before the first loaded line. */
  async earlier(): Promise<void> {
    const { isLoading, isWhole } = this.view.peek();
    if (isLoading || isWhole || this.#window.start === '') return;
    await this.#before(this.#window.start, LINES);
    if (!this.#window.dropLast()) return;
    this.#stop();
    this.#change({ isLive: false, isOver: false });
  }

  /** Loads the lines after the last loaded line. */
  later(): void {
    if (this.view.peek().isLive || this.view.peek().isLoading) return;
    this.#follow({ after: this.#window.next }, LINES);
  }

  close(): void {
    this.#turn++;
    this.#stop();
  }

  #change(part: Partial<LogView>): void {
    const { blocks, executions } = this.#window;
    this.view.value = { ...this.view.peek(), blocks: [...blocks], executions, ...part };
  }

  /**
   * Loads the lines before `place`. Returns the value of `#turn` at the time of the request, so
   * that the caller can detect that the log was reopened.
   */
  async #before(place: string, lines: number): Promise<number> {
    const turn = this.#turn;
    this.#change({ isLoading: true });
    try {
      const range = { after: this.#source.from, before: place, tail: lines };
      const response = await apiFetch(logUrl(this.#source, { ...range, timestamps: 'true' }), {
        headers: { accept: 'text/event-stream' },
      });
      const events = new EventParser()
        .push(await response.text())
        .map(({ data }) => JSON.parse(data) as LogEventJson);
      if (turn !== this.#turn) return turn;
      const found = this.#window.takeBefore(events);
      this.#change({ isLoading: false, isWhole: this.#isWhole(found, lines), problem: '' });
    } catch (error) {
      if (turn === this.#turn) this.#change({ isLoading: false, problem: textOf(error) });
    }
    return turn;
  }

  /**
   * Whether the start of the log has been loaded. That is the case if the node returned no lines,
   * or if it returned fewer than requested and the first is where the source starts.
   */
  #isWhole(found: number, wanted: number): boolean {
    const { start } = this.#window;
    return found === 0 || start === this.#source.from || (found < wanted && start.endsWith('.0'));
  }

  /**
   * Streams log lines from the node and appends them to the loaded lines.
   * @param linesMax Streaming stops after this many lines of existing output, until more are
   * requested.
   */
  #follow(query: LogQuery, linesMax: number): void {
    this.#stop();
    const { added } = this.#window;
    let isCaughtUp = false;
    this.#change({ isLive: true, isOver: false });
    const { to } = this.#source;
    const end: LogQuery = to === undefined ? { follow: 'true' } : { before: to };
    const stop = followEvents(logUrl(this.#source, { ...query, ...end, timestamps: 'true' }), {
      after: '',
      last: 'final',
      events: (events) => {
        let { isWhole } = this.view.peek();
        let isLive = true;
        for (const { type, data } of events) {
          const left = isCaughtUp ? Infinity : linesMax - (this.#window.added - added);
          this.#window.take(JSON.parse(data) as LogEventJson, left);
          if (!isCaughtUp && (type === 'idle' || type === 'final')) {
            isCaughtUp = true;
            if (linesMax === Infinity) isWhole = this.#isWhole(this.#window.lines, LINES);
          }
          // Drop the oldest lines only if the user is far from them: at the end of the log, or
          // paging forward.
          if ((this.isAtEnd || !isCaughtUp) && this.#window.dropFirst()) isWhole = false;
          const isEnough = !isCaughtUp && this.#window.added - added >= linesMax;
          isLive = !isEnough && (this.isAtEnd || !this.#window.isFull);
          if (!isLive) break;
        }
        if (!isLive) stop();
        const isOver = isLive && events.some(({ type }) => type === 'final');
        this.#change({ isLive, isOver, isWhole, isLoading: false, problem: '' });
      },
      failed: ({ message }: ApiError) => this.#change({ isLoading: false, problem: message }),
    });
    this.#stop = stop;
  }
}

function textOf(error: unknown): string {
  return error instanceof ApiError ? error.message : 'The node did not respond.';
}

type LogQuery = Partial<Fields<'GET', 'runs/{run}/modules/{module}/log'>>;

export function logUrl({ run, module, service }: LogSource, query: LogQuery = {}): string {
  return apiUrl('runs/{run}/modules/{module}/log', {
    ...nonEmpty({ service, ...query }),
    run,
    module,
  });
}
