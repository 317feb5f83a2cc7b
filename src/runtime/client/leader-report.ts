/**
 * Caches the leader's latest keepalive reply and its arrival time. A node that stores no log gets
 * the cell's members and run counts from this reply.
 */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import type { WorkMessage } from '../../protocol/messages.ts';

type Answer = Extract<WorkMessage, { type: 'keepaliveReply' }>;

export class LeaderReport {
  #answer: Answer | undefined;
  #at = -Infinity;

  /**
   * Stores the leader's latest reply, and returns it with the contacts that an idle leader omits.
   * @param now The monotonic time in milliseconds.
   */
  update(answer: Answer, now: number): Answer {
    const earlier = this.#of(answer.cell)?.contacts ?? [];
    const isShort = answer.idle === true && answer.contacts.length === 0;
    this.#answer = isShort ? { ...answer, contacts: earlier } : answer;
    this.#at = now;
    return this.#answer;
  }

  /** Returns the time since the leader's last reply; Infinity if there has been none. */
  silentMs(now: number): number {
    return now - this.#at;
  }

  /** The cluster's fence timeout, or 0 if the profile's applies. */
  get fenceMs(): number {
    return this.#answer?.fenceMs ?? 0;
  }

  voters(cell: CellId | ''): NodeId[] {
    return this.#members(cell, 0, this.#answer?.voters);
  }

  standbys(cell: CellId | ''): NodeId[] {
    const voters = this.#answer?.voters ?? 0;
    return voters === 0 ? [] : this.#members(cell, voters);
  }

  runs(cell: CellId | ''): { readonly live: number; readonly finished: number } {
    const { live, finished } = this.#of(cell) ?? { live: 0, finished: 0 };
    return { live, finished };
  }

  replication(cell: CellId | ''): Answer['replication'] {
    return this.#of(cell)?.replication;
  }

  /** Returns the offline nodes, or undefined until the leader has reported them. */
  offline(cell: CellId | ''): Answer['offline'] {
    const { replication, offline = [] } = this.#of(cell) ?? {};
    // An empty list is not sent. `replication` is in every report.
    return replication && offline;
  }

  undelivered(cell: CellId | ''): NonNullable<Answer['undelivered']> {
    return this.#of(cell)?.undelivered ?? [];
  }

  triggerProblems(cell: CellId | ''): NonNullable<Answer['triggerProblems']> {
    return this.#of(cell)?.triggerProblems ?? [];
  }

  #of(cell: CellId | ''): Answer | undefined {
    return this.#answer?.cell === cell ? this.#answer : undefined;
  }

  #members(cell: CellId | '', from: number, to?: number): NodeId[] {
    return (this.#of(cell)?.contacts ?? []).slice(from, to).map(({ node }) => node);
  }
}
