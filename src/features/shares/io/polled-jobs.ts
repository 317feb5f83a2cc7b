/** Work without a time limit, such as checksums, that continues while its requester keeps asking. */
import { SkeinError } from '../../../errors.ts';
import { SHARE_JOBS_MAX, SHARE_POLL_MS, SHARE_SILENCE_MS } from './limits.ts';

export class PolledJobs<Result> {
  readonly #jobs = new Map<
    string,
    { readonly result: Promise<Result>; readonly expiry: NodeJS.Timeout }
  >();

  /** Starts or joins a job. Returns undefined if it is still in progress after `waitMs`. */
  async poll(
    key: string,
    start: (signal: AbortSignal) => Promise<Result>,
    waitMs = SHARE_POLL_MS,
  ): Promise<Result | undefined> {
    if (!this.#jobs.has(key)) this.#add(key, start);
    const { result, expiry } = this.#jobs.get(key)!;
    expiry.refresh();
    const hasEnded = await new Promise<boolean>((resolve) => {
      setTimeout(resolve, waitMs, false).unref();
      void Promise.allSettled([result]).then(() => resolve(true));
    });
    if (!hasEnded) return undefined;
    clearTimeout(expiry);
    this.#jobs.delete(key);
    return result;
  }

  #add(key: string, start: (signal: AbortSignal) => Promise<Result>): void {
    if (this.#jobs.size >= SHARE_JOBS_MAX)
      throw new SkeinError(
        'SHARE_UNAVAILABLE',
        `${SHARE_JOBS_MAX} listings of shares are already in progress; try again later`,
      );
    const cancel = new AbortController();
    const expiry = setTimeout(() => {
      this.#jobs.delete(key);
      cancel.abort();
    }, SHARE_SILENCE_MS).unref();
    this.#jobs.set(key, { result: start(cancel.signal), expiry });
  }
}
