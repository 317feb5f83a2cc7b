/** Shows the progress of file uploads on stderr. */
import { Readable } from 'node:stream';
import { grouped } from '../../core/text/count.ts';
import { wholeDuration } from '../../core/text/duration.ts';
import { commaList } from '../../core/text/list.ts';
import { shortSize } from '../../core/text/size.ts';
import type { SourceProgress } from '../../pipeline/files/params/submit-files.ts';
import { line, type CliIo } from '../io.ts';
import { ProgressLine } from './progress-line.ts';

export class UploadMeter {
  readonly #io: CliIo;
  readonly #line: ProgressLine;
  readonly #began: number;
  #total = 0;
  #sent = 0;
  #hasNamedSkipped = false;
  #isClosed = false;
  #source: SourceProgress | undefined;

  constructor(io: CliIo) {
    this.#io = io;
    this.#line = new ProgressLine(io);
    this.#began = io.now();
  }

  get sentBytes(): number {
    return this.#sent;
  }

  /**
   * Adds a file to the total.
   * @returns A function that wraps the file's stream to count its bytes. Call it again with the new
   * offset when the upload resumes.
   */
  add(bytes: number): (offset: number, content: Readable) => Readable {
    this.#total += bytes;
    this.#io.transfers?.(bytes);
    let at = 0;
    const reached = (position: number): void => {
      this.#sent += position - at;
      at = position;
      if (!this.#isClosed) this.#line.update(() => this.#text());
    };
    return (offset, content) => {
      reached(offset);
      return Readable.from(counted(content, reached, offset), { objectMode: false });
    };
  }

  /**
   * Shows the progress of scanning the pipeline's source files, most of which the node may already
   * have.
   */
  source(progress: SourceProgress): void {
    const { files, done, leftOut } = progress;
    this.#source = done < files ? progress : undefined;
    this.#line.update(() => sourceText(progress));
    if (done === files && leftOut.length > 0 && !this.#hasNamedSkipped) {
      this.#hasNamedSkipped = true;
      this.#line.end();
      line(this.#io.stderr, leftOutText(leftOut));
    }
  }

  /** Shows the progress of hashing files that are uploaded later. */
  hashed(bytes: number, total: number): void {
    this.#line.update(() => `hashed ${shortSize(bytes)} of ${shortSize(total)}`);
  }

  /** Shows the progress of a node that copies local files itself. */
  copied(bytes: number, total: number): void {
    this.#line.update(() => `copied ${shortSize(bytes)} of ${shortSize(total)}`);
  }

  /** Removes the progress line, because the run's own progress takes its place. */
  close(): void {
    this.#isClosed = true;
    this.end();
  }

  /** Clears the progress line when the uploads have completed or failed. */
  end(): void {
    this.#line.end();
  }

  /** Formats the progress, such as `sent 1.2 GiB of 4 GiB (30%), 2m10s left`. */
  #text(): string {
    if (this.#source !== undefined) return sourceText(this.#source);
    const share = this.#total === 0 ? 1 : this.#sent / this.#total;
    const elapsed = this.#io.now() - this.#began;
    const left =
      share > 0 && share < 1 ? `, ${wholeDuration((elapsed / share) * (1 - share))} left` : '';
    return `sent ${shortSize(this.#sent)} of ${shortSize(this.#total)} (${Math.floor(100 * share)}%)${left}`;
  }
}

function sourceText({ files, bytes, done }: SourceProgress): string {
  const share = `${grouped(done)} of ${grouped(files)} files`;
  return `source: scanned ${share} (${shortSize(bytes)})`;
}

/** The maximum number of skipped source files that are listed by name. */
const NAMED_MAX = 3;

function leftOutText(names: readonly string[]): string {
  const quoted = names.map((name) => JSON.stringify(name));
  return `source: skipped files that other nodes could not use: ${commaList(quoted, NAMED_MAX)}`;
}

async function* counted(
  content: Readable,
  reached: (position: number) => void,
  offset: number,
): AsyncGenerator<Buffer, void, void> {
  let position = offset;
  for await (const chunk of content as AsyncIterable<Buffer>) {
    yield chunk;
    reached((position += chunk.length));
  }
}
