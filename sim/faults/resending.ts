/**
 * A fault that puts commands of every kind into the log a second time, immediately or some seconds
 * later.
 */
import type { Command } from '../../src/core/cell/spec/types.ts';
import { writeIdOf } from '../../src/core/cell/state/requests/writes.ts';
import type { CellId } from '../../src/core/lib/ids.ts';
import type { FaultContext } from './fault-kind.ts';

const DELAY_MEANS_MS = [0.1, 100, 2000];
/**
 * Claims and results make up most of the log, so all other commands are resent with this multiple
 * of their probability.
 */
const RARE_FACTOR = 10;

const needsWriteId = new Set(['sessionOpen', 'cancel', 'runPause', 'queuePause', 'nodeDrain']);

interface ResendingContext extends Pick<FaultContext, 'cluster' | 'random' | 'after' | 'count'> {
  readonly mix: Pick<FaultContext['mix'], 'resendRate'>;
}

export function startResending(bench: ResendingContext): void {
  const { cluster, mix } = bench;
  if (mix.resendRate === 0) return;
  const random = bench.random.fork('resends');
  const resend = (cell: CellId, command: Command): void => {
    const leader = cluster.leader(cluster.nodes.filter(({ replica }) => replica?.cell === cell));
    if (leader === undefined) return;
    bench.count('resent');
    bench.count(`resent-${command.type}`);
    cluster.line(leader.name, `receives a ${command.type} command again`);
    leader.incarnation?.process.run(() => leader.replica?.propose(command));
  };
  cluster.checkers.watch({
    applied({ cell, command, reply, first }) {
      if (!first || command === undefined) return;
      // Without a write ID, these commands are not safe to resend.
      if (needsWriteId.has(command.type) && writeIdOf(command) === undefined) return;
      const isCommon = command.type === 'claimBatch' || command.type === 'results';
      if (!random.chance(mix.resendRate * (isCommon ? 1 : RARE_FACTOR))) return;
      const delayMs = random.exponential(random.pick(DELAY_MEANS_MS));
      if (reply?.type !== 'error' || !continuesRun(command))
        bench.after(delayMs, () => resend(cell, command));
    },
  });
}

/**
 * Whether the leader checks a command against its chain first. A refused one is then a new request,
 * which a client can only send through that check again.
 */
function continuesRun(command: Command): boolean {
  if (command.type === 'rerun') return command.failedOnly;
  return command.type === 'submit' && command.spec.resumes !== undefined;
}
