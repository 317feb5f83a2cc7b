/**
 * All writes to stdout and stderr by the command line, the node's log and the simulator go through
 * `TerminalOutput`. It keeps its stream private, so each write is either sanitised or explicitly
 * marked as raw data.
 */
import type { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { StringDecoder } from 'node:string_decoder';
import { logUpdate, widthOf } from './layout-libraries.ts';
import {
  escapeControls,
  render,
  sanitizeLog,
  unfinishedSequence,
  type LogAllowance,
} from './sanitize.ts';

export interface OutputStream extends Writable {
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly fd?: number;
}

/** Lines at the bottom of a terminal that are repainted in place. */
export interface LiveBlock {
  paint(text: string): void;
  /** Prints text that stays above the block. */
  persist(text: string): void;
  /** Erases the block and restores the cursor. */
  end(): void;
}

/**
 * Receives the output of one module in chunks, which may end in the middle of a character or an
 * escape sequence.
 */
export interface LogWriter {
  write(bytes: Buffer): void;
  end(): void;
}

export type StatusLine = Pick<LiveBlock, 'paint' | 'end'>;

const NEWLINE = 0x0a;
const CLEAR_LINE = '\r\u001b[K';
const RESET_STYLE = '\u001b[0m';
/** An unfinished escape sequence of up to this many characters is held back until the next chunk. */
const UNFINISHED_LENGTH_MAX = 4096;

export class TerminalOutput {
  readonly #stream: OutputStream;
  #beforeWrite: ((chunk: string | Uint8Array) => void) | undefined;

  constructor(stream: OutputStream) {
    this.#stream = stream;
  }

  get isTTY(): boolean {
    return this.#stream.isTTY === true;
  }

  /** The file descriptor, if the stream has one. */
  get descriptor(): number | undefined {
    return this.#stream.fd;
  }

  /** The width of the terminal, or 80 if it is unknown. */
  get columns(): number {
    const { columns = 0 } = this.#stream;
    return this.isTTY && columns > 0 ? columns : 80;
  }

  /**
   * Writes human-readable text. It is sanitised even if the stream is a pipe, because piped output
   * often ends up on a terminal.
   */
  write(text: string): void {
    this.#write(render(text));
  }

  /**
   * Writes JSON or YAML with control characters escaped, which does not change the parsed values.
   * In YAML, all control characters must be inside double-quoted strings.
   */
  writeEncoded(text: string): void {
    this.#write(escapeControls(text));
  }

  /** Writes text that programs need verbatim, such as a file or a key. It is sanitised only on a terminal. */
  writeData(text: string): void {
    this.#write(this.isTTY ? render(text) : text);
  }

  /** Copies bytes unchanged. On a terminal, the caller must have the user's explicit consent. */
  copyUnsanitized(source: Readable | Uint8Array): Promise<void> {
    if (!(source instanceof Uint8Array)) return pipeline(source, this.#stream, { end: false });
    this.#beforeWrite?.(source);
    return new Promise((resolve, reject) =>
      this.#stream.write(source, (error) => (error ? reject(error) : resolve())),
    );
  }

  /** Replaces the terminal's current line. The text is cut to fit, because a wrapped line cannot be replaced. */
  replaceLine(text: string): void {
    const line = render(text).replaceAll(/[\t\n]/g, ' ');
    this.#stream.write(CLEAR_LINE + fitColumns(line, this.columns - 1));
  }

  /**
   * Returns a line that is erased before any other output, and never covers an unfinished line.
   * It does not notice a stream that is passed to `copyUnsanitized`.
   * @param others The other streams whose output may reach this terminal.
   */
  statusLine(others: readonly TerminalOutput[]): StatusLine {
    const outputs = [this, ...others];
    let shown = '';
    let isMidLine = false;
    const paint = (text: string): void => {
      if (isMidLine || text === shown) return;
      shown = text;
      this.replaceLine(text);
    };
    for (const output of outputs)
      output.#beforeWrite = (chunk) => {
        if (chunk.length === 0 || chunk === RESET_STYLE) return;
        paint('');
        isMidLine = chunk.at(-1) !== '\n' && chunk.at(-1) !== NEWLINE;
      };
    return {
      paint,
      end() {
        paint('');
        for (const output of outputs) output.#beforeWrite = undefined;
      },
    };
  }

  #write(chunk: string | Uint8Array): void {
    this.#beforeWrite?.(chunk);
    this.#stream.write(chunk);
  }

  liveBlock(): LiveBlock {
    const update = logUpdate().createLogUpdate(this.#stream as NodeJS.WriteStream);
    return {
      paint: (text) => update(render(text)),
      persist: (text) => update.persist(render(text)),
      end() {
        update.clear();
        update.done();
      },
    };
  }

  /** Returns a writer that passes bytes unchanged to a pipe or file, and sanitises them on a terminal. */
  logWriter(allowed: LogAllowance): LogWriter {
    if (!this.isTTY) return { write: (bytes) => this.#write(bytes), end() {} };
    const decoder = new StringDecoder('utf8');
    let held = '';
    let isStyled = false;
    const show = (text: string): void => {
      const safe = sanitizeLog(text, allowed);
      const last = safe.lastIndexOf('\u001b');
      if (last !== -1) isStyled = !safe.startsWith(RESET_STYLE, last);
      this.#write(safe);
    };
    return {
      write(bytes) {
        const text = held + decoder.write(bytes);
        held = unfinishedSequence(text.slice(-UNFINISHED_LENGTH_MAX));
        show(text.slice(0, text.length - held.length));
      },
      end() {
        show(held + decoder.end());
        held = '';
        // If the module did not reset its colour, reset it here so that later output is unaffected.
        if (isStyled) show(RESET_STYLE);
      },
    };
  }
}

/** Returns the start of the text that fits. Some characters take two columns. */
export function fitColumns(text: string, columns: number): string {
  const characters = Array.from(text).slice(0, columns);
  while (widthOf(characters.join('')) > columns) characters.pop();
  return characters.join('');
}
