/** Decides when a temporary node (`--exit-when-idle`) leaves, and whether it left in good order. */
import { secondsText } from '../../core/text/duration.ts';
import { SkeinError } from '../../errors.ts';
import type { NodeContext } from '../context.ts';
import type { Worker } from '../worker/worker.ts';
import { TEMPORARY_PATIENCE_MS, type Departure } from './leaver.ts';

const POLL_MS = 100;

export interface IdleExitParts {
  readonly worker: Worker;
  /** Whether the node has a session with a leader that has a quorum. */
  isConnected(): boolean;
  /** Whether the node is already leaving for another reason. */
  isStopping(): boolean;
  leave(done: (departure: Departure) => void): void;
}

/**
 * Makes the node leave once it has been offered no work for `idleMs`. Time without a leader does not
 * count, because work may be waiting. The node gives up on an unreachable cluster after `idleMs`,
 * but no sooner than `TEMPORARY_PATIENCE_MS`.
 * @param done Called when the node has stopped, with an error unless it left in good order.
 */
export function exitWhenIdle(
  context: NodeContext,
  parts: IdleExitParts,
  idleMs: number,
  done: (error: SkeinError | undefined) => void,
): void {
  const { worker } = parts;
  const timeoutMs = Math.max(idleMs, TEMPORARY_PATIENCE_MS);
  let idleSince = context.now();
  let disconnectedSince = context.now();
  let hasJoined = false;
  let { claimsReceived } = worker;
  const timer = context.every(
    () => POLL_MS,
    () => {
      if (parts.isStopping()) return timer.cancel();
      const now = context.now();
      const isConnected = parts.isConnected();
      hasJoined ||= isConnected;
      // The count reveals modules that began and ended between two polls.
      if (!isConnected || !worker.idle || worker.claimsReceived !== claimsReceived) idleSince = now;
      if (isConnected || worker.slotsUsed > 0) disconnectedSince = now;
      ({ claimsReceived } = worker);
      // Leaving stops the intake of work in this same turn, so a later claim is declined.
      if (isConnected && now - idleSince >= Math.max(1, idleMs)) {
        timer.cancel();
        const message = `no work for ${secondsText(idleMs)}; leaving the cluster`;
        context.note('info', 'node-idle', message, { idleMs });
        parts.leave((departure) => done(errorOf(departure)));
      } else if (now - disconnectedSince >= timeoutMs) {
        timer.cancel();
        parts.leave((departure) =>
          done(departure.isReleased ? errorOf(departure) : unreachable(hasJoined, timeoutMs)),
        );
      }
    },
  );
}

function errorOf({ isReleased, lastCopies }: Departure): SkeinError | undefined {
  if (!isReleased) return unreachable(true, TEMPORARY_PATIENCE_MS);
  if (lastCopies === 0) return undefined;
  return new SkeinError(
    'HAND_OVER_FAILED',
    'This node left with the only copies of some artifacts, because no other node copied them in time',
  );
}

function unreachable(hasJoined: boolean, waitedMs: number): SkeinError {
  const waited = secondsText(waitedMs);
  return hasJoined
    ? new SkeinError('NO_QUORUM', `This node could not reach the cluster's leader for ${waited}`, {
        hint: 'It may hold the only copies of some artifacts. To hand them over, start it again with the same data directory.',
      })
    : new SkeinError('NO_QUORUM', `This node found no cluster to join within ${waited}`, {
        hint: 'Check --bootstrap, --cluster-name and the cluster key with `skein doctor --peer ADDRESS`.',
      });
}
