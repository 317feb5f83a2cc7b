/**
 * Logs how many node failures the cluster tolerates. The message appears once after startup, when
 * the cluster's status has stopped changing. It shows a user who adds a second node what that node
 * provides, and what a third would add.
 */
import type { RunningNode } from '../../start/running-node.ts';
import type { Observer } from '../../ports/observer.ts';

const LOOK_MS = 1000;
/** The message is logged after this many consecutive status polls with the same result. */
const LOOKS_MIN = 4;

/**
 * Starts polling the cluster status.
 * @param isPremature Whether the message must wait, because the node may join another cluster.
 * @returns A function that stops the polling.
 */
export function logFaultTolerance(
  api: Pick<RunningNode['api'], 'status'>,
  observer: Observer,
  isPremature: () => boolean = () => false,
): () => void {
  let before = '';
  let looks = 0;
  const timer = setInterval(() => {
    const { quorum, advice, safer, node, replication } = api.status();
    const isIn =
      quorum &&
      !isPremature() &&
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
