/**
 * Passes leadership on if a restarted voter is elected while it still replays its log. Elections
 * compare logs and not applied states, so that voter can win, but it plans nothing until its replay
 * ends. The other voters were already running, and can continue at once.
 */
import { nodeOfMember } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from './replica.ts';

export class ReplayHandover {
  readonly #context: NodeContext;
  /**
   * A node that has followed no leader keeps its leadership, because the other voters have then
   * probably restarted too. Each process tries once, so that replaying voters do not take turns for long.
   */
  #state: 'starting' | 'following' | 'done' = 'starting';

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Call this after each Raft message. */
  check(replica: Replica): void {
    if (this.#state === 'done' || replica.caughtUp) return;
    const { raft } = replica;
    if (!replica.leads && raft.leader !== '') this.#state = 'following';
    if (!replica.leads || this.#state !== 'following' || raft.configChangePending) return;
    const target = raft
      .progress()
      .find(
        ({ member, matchIndex }) =>
          matchIndex === raft.lastIndex && raft.config.voters.includes(member),
      )?.member;
    if (target === undefined) return;
    this.#state = 'done';
    const name = this.#context.nameOf(nodeOfMember(target));
    const message = `this node is still replaying its log; transferring leadership to ${name}`;
    this.#context.note('info', 'leader-replaying', message, { target });
    replica.transfer(target);
  }
}
