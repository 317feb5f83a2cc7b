/**
 * Leadership transfer (rule 2 in src/core/raft/README.md). The leader stops appending, sends the
 * target all missing entries, and then sends TimeoutNow.
 */
import type { MemberId } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import type { Core, LeaderState } from './state.ts';

export function onTransfer(core: Core, target: MemberId): void {
  const leading = core.state;
  if (leading.role !== 'leader') {
    core.outbox.note({ type: 'refused', reason: 'not leader' });
    return;
  }
  const reason = whyNot(core, leading, target);
  if (reason !== undefined) core.outbox.note({ type: 'refused', reason });
  else
    leading.transfer = {
      target,
      deadline: core.now + core.timing.electionMs,
      timeoutNowSent: false,
    };
}

function whyNot(core: Core, leading: LeaderState, target: MemberId): string | undefined {
  if (leading.transfer !== undefined) return 'leadership is being transferred';
  if (target === core.self) return 'the target is already the leader';
  // During joint consensus the target must be in the new voter set, so that it can append the final
  // configuration.
  if (!core.config.voters.includes(target) && !mutant(core, 'transfer-to-standby'))
    return `${target} is not a voter`;
  return leading.progress.has(target) ? undefined : `${target} is not a member`;
}

/**
 * Abandons a transfer that has not completed within one election timeout. This node remains the
 * leader.
 */
export function expireTransfer(core: Core, leading: LeaderState): void {
  if (leading.transfer === undefined || core.now < leading.transfer.deadline) return;
  leading.transfer = undefined;
  leading.transferEndedAt = core.now;
}

/**
 * Sends TimeoutNow, which makes the transfer's target start an election, as soon as all entries
 * have been sent to the target. It is repeated with each heartbeat in case it was lost. There is no
 * need to wait for the entries to be acknowledged, because the target campaigns only if it has the
 * last one.
 */
export function maybeSendTimeoutNow(core: Core, leading: LeaderState, heartbeat: boolean): void {
  const { transfer } = leading;
  if (transfer === undefined || (transfer.timeoutNowSent && !heartbeat)) return;
  const { log } = core;
  const progress = leading.progress.get(transfer.target);
  if (progress?.state !== 'replicate' || progress.nextIndex <= log.lastIndex) return;
  transfer.timeoutNowSent = true;
  core.outbox.send(transfer.target, {
    type: 'timeoutNow',
    term: core.term,
    lastIndex: log.lastIndex,
    lastTerm: log.termAt(log.lastIndex)!,
  });
}
