/** Searches the log of one module and of its services, and lists the parts that are unavailable. */
import { isSkeinError } from '../../../errors.ts';
import type { LogItem } from '../../../http/streams/logs-in-turn.ts';
import type { LogEventJson } from '../../../http/views/events.ts';
import { LineMatcher, type Find } from './line-matcher.ts';

export interface Match {
  readonly service?: string;
  readonly attempt: number;
  readonly text: string;
}

interface ModuleFindings {
  readonly matches: readonly Match[];
  /** The reasons why parts of the log were not searched. */
  readonly gaps: readonly string[];
}

/** Matches the marker in a stored log, and the one that precedes the end of a function's log. */
const TRUNCATION_MARKER = /^\n?\[\d+ bytes [^\]]*\]\n/;

const lossReasons = {
  node: 'was lost with',
  dropped: 'was discarded by',
  silent: 'is unavailable, because there is no response from',
} as const;

export class ModuleSearch {
  readonly module: string;
  readonly #find: Find;
  readonly #matchesMax: number;
  readonly #matches: Match[] = [];
  readonly #gaps: string[] = [];
  /** The execution that is being read, of the module itself or of a service. */
  #current: { fence: number; service: string | undefined; lines: LineMatcher } | undefined;

  constructor(module: string, find: Find, matchesMax: number) {
    this.module = module;
    this.#find = find;
    this.#matchesMax = matchesMax;
  }

  /** Whether the rest of the log cannot add a match. */
  get isFull(): boolean {
    return this.#matches.length >= this.#matchesMax;
  }

  /** @throws SkeinError if the item is an error that is not specific to this log. */
  take(item: LogItem<LogEventJson>): void {
    if ('error' in item) return this.#takeError(item.error);
    const { event, service } = item;
    if (event.type === 'lost')
      this.#gaps.push(
        `the log of attempt ${event.attempt} ${lossReasons[event.why]} node ${event.node}`,
      );
    if (event.type !== 'output') return;
    const { fence, attempt, offset, next, text, base64 = '' } = event;
    if (this.#current?.fence !== fence || this.#current.service !== service) {
      this.#current?.lines.end();
      const lines = new LineMatcher(this.#find, (found) => {
        if (!this.isFull)
          this.#matches.push({ ...(service !== undefined && { service }), attempt, text: found });
      });
      this.#current = { fence, service, lines };
    }
    const { lines } = this.#current;
    const bytes = text === undefined ? Buffer.from(base64, 'base64') : Buffer.from(text);
    // The marker of a truncation differs in length from the range of offsets that it covers.
    if (next - offset === bytes.length) return lines.take(bytes);
    lines.end();
    lines.take(Buffer.from(bytes.toString().replace(TRUNCATION_MARKER, '')));
    this.#gaps.push(`part of the log of attempt ${attempt} was cut, because it was too long`);
  }

  #takeError(error: unknown): void {
    if (!isSkeinError(error, 'BLOB_NOT_FOUND') && !isSkeinError(error, 'RUN_NOT_FOUND'))
      throw error;
    this.#gaps.push(error.message);
  }

  finish(): ModuleFindings {
    this.#current?.lines.end();
    return { matches: this.#matches, gaps: this.#gaps };
  }
}
