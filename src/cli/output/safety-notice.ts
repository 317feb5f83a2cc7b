/**
 * Tells once, when the cluster has settled after the start of this node, which machines may be lost: whoever starts a second one
 * learns what that gives, and what a third one would.
 */
import type { RunningNode } from '../../io/running-node.ts';
import type { Observer } from '../../ports/observer.ts';

const LOOK_MS = 1000;
/** The same was seen so often: nobody is about to join or to vote any more. */
const LOOKS_MIN = 4;

/** @returns ends it. */
export function tellSafety(
  api: Pick<RunningNode['api'], 'status'>,
  observer: Observer,
): () => void {
  let before = '';
  let looks = 0;
  const timer = setInterval(() => {
    const { quorum, advice, safer, node, replication } = api.status();
    const isIn =
      quorum &&
      replication?.checking !== true &&
      (node.phase === 'member' || node.phase === 'worker');
    const message = isIn ? [advice, safer].filter((text) => text !== '').join('; ') : '';
    looks = message !== '' && message === before ? looks + 1 : 1;
    before = message;
    if (message === '' || looks < LOOKS_MIN) return;
    clearInterval(timer);
    observer.notify({ level: 'info', event: 'losses', message });
  }, LOOK_MS).unref();
  return () => clearInterval(timer);
}
