/**
 * The supervisor's record of a module that runs several quick calls of a SkeinExecutor. The process
 * hands over each result and asks before it starts the next call, so a call that blocks or crashes
 * takes no other with it. See clients/python/DESIGN.md.
 */
import { tryOr } from '../../../errors.ts';

/** A call that takes this long is the last of its group. */
export const GROUPED_CALL_MS_MAX = 100;
const GROUP_CALLS_MAX = 64;
/** The client looks for the notice only near the beginning of the log. */
const BYTES_BEFORE_NOTICE_MAX = 64 * 1024;
/** A result is base64 that fits into one output value at every level. */
const RESULT = /^[A-Za-z\d+/=]{1,4000}$/;

export class CallGroup {
  /** The results of all calls that have started, except the last. */
  readonly #results: string[] = [];
  readonly #log: (text: string) => void;
  readonly #timer = setTimeout(() => this.#release(), GROUPED_CALL_MS_MAX);
  #hasPrinted = false;
  #isClosed = false;

  /** Creates the group when its first call starts. `log` appends to the module's log. */
  constructor(log: (text: string) => void) {
    this.#log = log;
  }

  /**
   * Returns whether the next call may start. Only then is the result of the current one kept.
   * @param resultJson Untrusted JSON text.
   */
  advance(resultJson: string): boolean {
    const result = tryOr((): unknown => JSON.parse(resultJson), undefined);
    const isOpen = !this.#isClosed && !this.#hasPrinted && this.#started < GROUP_CALLS_MAX;
    if (!isOpen || typeof result !== 'string' || !RESULT.test(result)) return false;
    this.#results.push(result);
    this.#timer.refresh();
    return true;
  }

  /** Makes a call that prints the last, so that the module's log is that call's alone. */
  beforeOutput(totalBytes: number): void {
    this.#hasPrinted = totalBytes > 0;
    if (totalBytes > BYTES_BEFORE_NOTICE_MAX) this.#release();
  }

  /** Allows no further call, and no notice. */
  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  /** Adds the group's record to the module's output values, which are untrusted JSON text. */
  addRecordTo(values: string): string {
    const results = Object.fromEntries(this.#results.map((result, at) => [`call${at}`, result]));
    const record = { ...results, started: this.#started };
    return tryOr(() => JSON.stringify({ ...(JSON.parse(values) as object), ...record }), values);
  }

  get #started(): number {
    return this.#results.length + 1;
  }

  /** Publishes the results in the log, which a client can read while the current call runs. */
  #release(): void {
    if (this.#isClosed) return;
    this.close();
    const results = this.#results.join();
    this.#log(`[skein: this call continues alone; earlier results: ${results} :skein]\n`);
  }
}
