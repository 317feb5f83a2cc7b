/**
 * Finds out why the events of a followed run have stopped: the node may be unreachable, or it may
 * have lost its quorum and be counting down to a takeover.
 */
import { isSkeinError } from '../../../errors.ts';
import type { StatusJson } from '../../../http/views/cluster.ts';
import { oneLine } from '../../output/format.ts';
import type { Client } from '../../../client/client.ts';

const CHECK_MS = 1000;
/** A node that takes longer than this to report its status counts as unreachable. */
const ANSWER_MS = 3000;

const DISCONNECTED = 'Lost the connection to the node. Retrying; the run may continue elsewhere.';

/**
 * Receives the notice to show, or '' once the outage is over. `isNews` is false if only a countdown
 * has changed.
 */
type Listener = (notice: string, isNews: boolean) => void;

export class OutageWatch {
  readonly #client: Pick<Client, 'call'>;
  readonly #listener: Listener;
  readonly #stopped = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  /** Whether an event has arrived since the last check. */
  #heard = false;
  #notice = '';

  constructor(client: Pick<Client, 'call'>, listener: Listener) {
    this.#client = client;
    this.#listener = listener;
  }

  start(): void {
    this.#timer = setTimeout(() => void this.#check(), CHECK_MS);
  }

  /** Notes that an event has arrived. While events arrive, the status is not requested. */
  heard(): void {
    this.#heard = true;
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#stopped.abort();
  }

  async #check(): Promise<void> {
    const notice = this.#heard && this.#notice === '' ? '' : await this.#ask();
    this.#heard = false;
    if (this.#stopped.signal.aborted) return;
    if (notice !== this.#notice)
      this.#listener(notice, withoutCountdown(notice) !== withoutCountdown(this.#notice));
    this.#notice = notice;
    this.start();
  }

  async #ask(): Promise<string> {
    const timeout = AbortSignal.timeout(ANSWER_MS);
    const signal = AbortSignal.any([this.#stopped.signal, timeout]);
    try {
      return noticeOf(await this.#client.call('GET /api/v1/status', { signal, isOptional: true }));
    } catch (error) {
      return timeout.aborted || isSkeinError(error, 'API_UNREACHABLE') ? DISCONNECTED : '';
    }
  }
}

function noticeOf({ health }: StatusJson): string {
  return health.code === 'no-quorum' || health.code === 'cut-off' ? oneLine(health.summary) : '';
}

function withoutCountdown(notice: string): string {
  return notice.replace(/\d+ seconds?\.$/, '');
}
