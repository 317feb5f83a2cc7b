/**
 * Checks whether a peer's process is still alive. A definite result lets voters elect a new leader
 * without waiting for the full timeout.
 */
import type { NodeId } from '../../core/lib/ids.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import type { RedialOutcome } from '../../ports/transport.ts';
import type { DialResult } from './connect.ts';
import { REDIAL_RETRY_MS, REDIAL_TIMEOUT_MS } from './limits.ts';
import type { PeerTable } from './peer-table.ts';

export interface RedialInit {
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly table: Pick<PeerTable, 'nextOrder' | 'bootIdOf' | 'abortOlder' | 'onHello'>;
  /** Pings the peer over the current connection, with a timeout of CONFIRM_TIMEOUT_MS. */
  readonly confirm: (peer: NodeId) => Promise<boolean>;
  readonly dial: (peer: NodeId) => Promise<DialResult>;
}

export async function redial(
  init: RedialInit,
  peer: NodeId,
  lastBootId: string,
): Promise<RedialOutcome> {
  const { table } = init;
  const verdict = (bootId: string): RedialOutcome =>
    bootId === lastBootId ? 'connected' : 'rebooted';
  const before = table.nextOrder;
  const currentBootId = table.bootIdOf(peer);
  if (currentBootId !== undefined && (await init.confirm(peer)))
    return verdict(table.bootIdOf(peer) ?? currentBootId);
  const outcome = await dialUntilHello(init, peer, (bootId, order) => {
    // The peer responded on another connection. Close the unresponsive one, which would otherwise
    // carry our messages until TCP times out.
    if (currentBootId !== undefined)
      table.abortOlder(
        peer,
        Math.min(before, order),
        'the peer does not respond on this connection',
      );
    return verdict(bootId);
  });
  // The port is closed or belongs to another process, so our remaining connections are half-open.
  if (outcome === 'refused' || outcome === 'rebooted')
    table.abortOlder(peer, before, `the peer process is gone (${outcome})`);
  return outcome;
}

/**
 * Dials a peer and waits for the first of three events: its hello message on any connection, a
 * conclusive dial failure, or the timeout.
 *
 * A dying process may close its listening port after its connections, so a dial can be accepted and
 * then reset. That is inconclusive, so the dial is retried with exponential backoff.
 */
function dialUntilHello(
  init: RedialInit,
  peer: NodeId,
  helloReceived: (bootId: string, order: number) => RedialOutcome,
): Promise<RedialOutcome> {
  return new Promise((resolve) => {
    const timers = new Set<Timer>();
    let settled = false;
    const settle = (outcome: RedialOutcome): void => {
      settled = true;
      for (const timer of timers) timer.cancel();
      unsubscribe();
      resolve(outcome);
    };
    const unsubscribe = init.table.onHello((link, bootId) => {
      if (link.peer === peer) settle(helloReceived(bootId, link.order));
    });
    const dial = async (retryMs: number): Promise<void> => {
      const result = await init.dial(peer);
      if (settled || 'connection' in result) return;
      if (result.failure === 'refused') settle('refused');
      else if (result.failure === 'other-peer') settle('rebooted');
      else if (result.failure === 'stopped') settle('unreachable');
      else timers.add(init.clock.setTimer(retryMs, () => void dial(2 * retryMs)));
    };
    timers.add(init.clock.setTimer(REDIAL_TIMEOUT_MS, () => settle('unreachable')));
    void dial(REDIAL_RETRY_MS);
  });
}
