/**
 * Tracks the leader's proposed commands and their callbacks. Commands are collected during a turn,
 * appended at an index, and finally applied or failed. Each callback is called exactly once.
 */
import type { LogIndex, Term } from '../../core/lib/ids.ts';
import type { Command, Reply } from '../../core/cell/spec/types.ts';

/** The maximum number of commands waiting to be appended or committed. */
export const PROPOSALS_MAX = 50_000;

/**
 * Receives the reply, or undefined if this node is not the leader, in which case the command may or
 * may not be in the log.
 */
export type ProposalDone = (
  answer: { readonly reply: Reply; readonly index: LogIndex } | undefined,
) => void;

export interface Proposal {
  readonly command: Command;
  readonly data: Uint8Array;
  readonly done: ProposalDone | undefined;
  term: Term;
}

export class Proposals {
  /** The commands proposed in the current event loop turn and not yet appended. */
  #queue: Proposal[] = [];
  #appending: Proposal[] = [];
  /** Commands that are appended and not yet applied, by index. */
  readonly #pending = new Map<LogIndex, Proposal>();

  get full(): boolean {
    return this.#pending.size + this.#queue.length >= PROPOSALS_MAX;
  }

  /** The number of commands not yet appended. */
  get queued(): number {
    return this.#queue.length;
  }

  /** Queues a command. Returns whether it is the first in the current event loop turn. */
  add(command: Command, data: Uint8Array, done: ProposalDone | undefined): boolean {
    return this.#queue.push({ command, data, done, term: 0 }) === 1;
  }

  /**
   * Removes and returns the queued commands, for appending to the log. Call `appended` or `refused`
   * afterwards.
   */
  take(): readonly Uint8Array[] {
    this.#appending = this.#queue;
    this.#queue = [];
    return this.#appending.map(({ data }) => data);
  }

  /** Records that the commands returned by `take` were appended, starting at index `first`. */
  appended(first: LogIndex, term: Term): void {
    for (const [offset, proposal] of this.#appending.entries()) {
      proposal.term = term;
      this.#pending.set(first + offset, proposal);
    }
    this.#appending = [];
  }

  /** Fails the commands that `take` returned and that were not appended. */
  refused(): void {
    fail(this.#appending.splice(0));
  }

  /** Returns the command at this index and term, if this node proposed it. */
  commandAt(index: LogIndex, term: Term): Command | undefined {
    const proposal = this.#pending.get(index);
    return proposal?.term === term ? proposal.command : undefined;
  }

  /** Removes and returns the proposal for the entry that was just applied. */
  applied(index: LogIndex): Proposal | undefined {
    const proposal = this.#pending.get(index);
    if (proposal !== undefined) this.#pending.delete(index);
    return proposal;
  }

  failAll(): void {
    const proposals = [...this.#queue.splice(0), ...this.#pending.values()];
    this.#pending.clear();
    fail(proposals);
  }

  /** Fails the proposals after `index`, whose entries were truncated. */
  failAfter(index: LogIndex): void {
    const truncated = [...this.#pending].filter(([at]) => at > index);
    for (const [at] of truncated) this.#pending.delete(at);
    fail(truncated.map(([, proposal]) => proposal));
  }
}

function fail(proposals: readonly Proposal[]): void {
  for (const { done } of proposals) done?.(undefined);
}
