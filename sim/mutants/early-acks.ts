/**
 * A mutant (deliberate bug) that acknowledges submits before they are committed. It replaces the
 * queue of pending proposals, so the production code needs no flag for it.
 */
import { runIdOf } from '../../src/core/cell/spec/run-id.ts';
import type { Command } from '../../src/core/cell/spec/types.ts';
import { type CellId, type LogIndex, type Term } from '../../src/core/lib/ids.ts';
import { Proposals, type ProposalDone } from '../../src/runtime/member/proposals.ts';

export const ackMutants = [
  {
    name: 'ack-before-commit',
    rule: 'fsync, client',
    breaks:
      "A client's submit is acknowledged when the entry is appended, instead of when it is committed and applied.",
  },
] as const;

type AnswerMutant = (typeof ackMutants)[number]['name'];

export class EarlyAcks extends Proposals {
  readonly #cell: CellId;
  readonly #isOn: () => boolean;
  readonly #acknowledged: (index: LogIndex, term: Term) => void;
  /**
   * The client callbacks of commands that are not appended yet; undefined for commands without a
   * client.
   */
  #clients: (ProposalDone | undefined)[] = [];
  #appending: (ProposalDone | undefined)[] = [];

  /**
   * @param acknowledged Called with the entry's position when a client receives an early
   * acknowledgement.
   */
  constructor(
    cell: CellId,
    mutants: ReadonlySet<string>,
    acknowledged: (index: LogIndex, term: Term) => void,
  ) {
    super();
    this.#cell = cell;
    this.#isOn = () => mutants.has('ack-before-commit' satisfies AnswerMutant);
    this.#acknowledged = acknowledged;
  }

  override add(command: Command, data: Uint8Array, done: ProposalDone | undefined): boolean {
    const once = done && onlyOnce(done);
    this.#clients.push(command.type === 'submit' ? once : undefined);
    return super.add(command, data, once);
  }

  override take(): readonly Uint8Array[] {
    this.#appending = this.#clients;
    this.#clients = [];
    return super.take();
  }

  override appended(first: LogIndex, term: Term): void {
    super.appended(first, term);
    if (!this.#isOn()) return;
    for (const [offset, done] of this.#appending.entries()) {
      if (done === undefined) continue;
      const index = first + offset;
      this.#acknowledged(index, term);
      const runId = runIdOf(this.#cell, index);
      done({ reply: { type: 'run', run: index, runId, duplicate: false }, index });
    }
  }
}

function onlyOnce(done: ProposalDone): ProposalDone {
  let told = false;
  return (answer) => {
    if (!told) done(answer);
    told = true;
  };
}
