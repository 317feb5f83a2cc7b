/** Fetches many blobs for one purpose, such as the files of a list. */
import type { Cid } from '../../../core/lib/ids.ts';
import type { LocalBlobs, FetchOptions } from '../local-blobs.ts';
import { WISHED_AT_ONCE } from '../limits.ts';

/**
 * Fetches blobs, a bounded number at a time: 100,000 wishes at once would hold up the event loop,
 * and take memory long before it is their turn.
 * @param done called once, when all blobs are here, or with the reason why the first missing one
 * cannot be had. The others are given up then.
 * @param each called for each blob that is here.
 * @returns gives up the blobs that are not here yet. `done` is not called then.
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
    // Wishes that have not begun are ended first. Otherwise each one that ends would let the next
    // one begin, which asks every peer in vain.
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
  /** This is a loop and not a recursion, since `fetch` may call back at once. */
  const more = (): void => {
    if (wishing) return;
    wishing = true;
    while (!state.over && next < names.length && wishes.size < WISHED_AT_ONCE) wish(names[next++]!);
    wishing = false;
  };
  if (state.over) done();
  else more();
  return giveUp;
}
