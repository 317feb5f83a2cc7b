/** Logs a change of leader on the other nodes. The leader itself logs `leader-elected`. */
import type { NodeId } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';

type Context = Pick<NodeContext, 'self' | 'note' | 'nameOf'>;

export class LeaderLog {
  readonly #context: Context;
  #last: NodeId | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Handles a leader's reply to a keepalive. A mere hint could still name a former leader. */
  answered(leader: NodeId): void {
    const last = this.#last;
    this.#last = leader;
    if (last === undefined || last === leader || leader === this.#context.self) return;
    const name = this.#context.nameOf(leader);
    this.#context.note('info', 'leader-changed', `${name} is now the leader`, { leader: name });
  }
}
