/**
 * Linearizable reads without a log entry (section 6.4 of the Raft thesis). A read records the
 * commit index, then waits until a quorum has replied to a later Append. Concurrent reads share one
 * round of Appends, and the next round starts when that one completes.
 */
import { mutant } from '../lib/mutants.ts';
import { READS_PENDING_MAX } from './limits.ts';
import { quorumReached } from './quorum.ts';
import type { Core, LeaderState } from './state.ts';

export function onReadIndex(core: Core, id: number): void {
  const leading = core.state;
  const ready =
    leading.role === 'leader' &&
    (core.commitIndex >= leading.noopIndex || mutant(core, 'read-before-noop'));
  if (!ready || leading.reads.length >= READS_PENDING_MAX) {
    core.outbox.note({ type: 'readFailed', id });
    return;
  }
  leading.reads.push({ id, index: core.commitIndex, round: leading.round });
}

/**
 * Completes the reads that a quorum has confirmed. For the remaining reads, schedules another
 * Append to every voter.
 */
export function settleReads(core: Core, leading: LeaderState): void {
  if (leading.reads.length === 0) return;
  const answered = quorumReached(core.config, (member) =>
    member === core.self ? Infinity : (leading.progress.get(member)?.ackedRound ?? 0),
  );
  let done = 0;
  for (const read of leading.reads) {
    if (answered <= read.round && !mutant(core, 'read-unconfirmed')) break;
    core.outbox.note({ type: 'readReady', id: read.id, index: read.index });
    done += 1;
  }
  if (done > 0) leading.reads.splice(0, done);
  if (leading.reads.length > 0 && (answered > leading.readRound || leading.readRound === 0)) {
    leading.readRound = leading.round;
    leading.askVoters = true;
  }
}
