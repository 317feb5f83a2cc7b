/** Fetches a set of related blobs, such as the files in a file list. */
import type { Cid } from '../../../core/lib/ids.ts';
import type { LocalBlobs, FetchOptions } from '../local-blobs.ts';
import { FETCHES_QUEUED_AT_ONCE } from '../limits.ts';

/**
 * Fetches blobs, queueing a bounded number at a time. Queueing 100,000 at once would block the
 * event loop and use memory long before it is needed.
 * @param done Called once, when all blobs are stored or with the first error. An error cancels the
 * remaining fetches.
 * @param each Called for each blob once it is stored.
 * @returns A function that cancels the remaining fetches without calling `done`.
 */
export function fetchAll(
  blobs: Pick<LocalBlobs, 'fetch'>,
  cids: Iterable<Cid>,
  options: FetchOptions,
  done: (error?: Error, cid?: Cid) => void,
  each: (cid: Cid, size: number) => void = () => undefined,
): () => void {
  const names = [...new Set(cids)];
  const wishes = new Map<Cid, () => void>();
  let next = 0;
  let left = names.length;
  const state = { over: left === 0 };
  let wishing = false;
  const giveUp = (): void => {
    state.over = true;
    // Cancel in reverse order, so that queued requests go before active ones. Otherwise cancelling
    // an active fetch would start the next queued one, which would query every peer needlessly.
    const open = [...wishes.values()].toReversed();
    wishes.clear();
    for (const takeBack of open) takeBack();
  };
  const wish = (cid: Cid): void => {
    let ended = false;
    const takeBack = blobs.fetch(
      cid,
      (error, size) => {
        ended = true;
        wishes.delete(cid);
        if (state.over) return;
        if (error !== undefined) {
          giveUp();
          return done(error, cid);
        }
        each(cid, size);
        left--;
        state.over = left === 0;
        if (state.over) done();
        else more();
      },
      options,
    );
    if (!ended) wishes.set(cid, takeBack);
  };
  /**
   * Queues more blobs. This uses a loop instead of recursion, because `fetch` may call back
   * synchronously.
   */
  const more = (): void => {
    if (wishing) return;
    wishing = true;
    while (!state.over && next < names.length && wishes.size < FETCHES_QUEUED_AT_ONCE)
      wish(names[next++]!);
    wishing = false;
  };
  if (state.over) done();
  else more();
  return giveUp;
}
