/**
 * Asks whether the files of a reused result still exist. A result that is taken over, from the
 * cache or by a rerun, may be old, and the log only knows who had its files then. The run cannot
 * end before somebody has confirmed them, so the questions are sent at once and not with the next
 * tick.
 */
import { isRecorded, itemOf, presentHolders } from '../../core/cell/state/copies.ts';
import { blobsOfOutcome } from '../../core/cell/spec/files.ts';
import type { CellState, ModuleRecord } from '../../core/cell/state/state.ts';
import type { Command, HolderItem } from '../../core/cell/spec/types.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import type { CopyEnd, CopyRequests } from '../blobs/copy-requests.ts';
import { CONFIRMATIONS_ASKED_MAX, HOLDERS_PER_ENTRY_MAX } from '../blobs/limits.ts';

export interface ConfirmationsInit {
  readonly context: NodeContext;
  readonly requests: Pick<CopyRequests, 'ask'>;
  readonly state: () => CellState;
  readonly propose: (command: Command) => void;
  readonly stamp: () => number;
  /** Told when a node that should have the files lacks them and found nobody else who has them. */
  readonly missing: (module: ModuleRecord) => void;
}

/** The questions to all holders of one module's files. */
interface Round {
  readonly module: ModuleRecord;
  readonly generation: number;
  /** How many of the questions have no answer yet. */
  left: number;
  /** Whether the log was told of a node that has the files. */
  isTold: boolean;
}

interface Question {
  readonly round: Round;
  readonly node: NodeId;
}

export class Confirmations {
  readonly #init: ConfirmationsInit;
  readonly #waiting = new Set<Question>();
  /**
   * Questions that were sent and have no answer yet. Calling the function takes the question back.
   */
  readonly #open = new Map<Question, () => void>();
  readonly #rounds = new Map<ModuleRecord, Round>();
  readonly #changes: HolderItem[] = [];
  #planned = false;

  constructor(init: ConfirmationsInit) {
    this.#init = init;
  }

  /**
   * Asks all nodes that should have the files of this module, unless they are being asked. One that
   * has them is enough for the run. A node that has lost them fetches them from another one.
   */
  ask(module: ModuleRecord): void {
    if (this.#rounds.get(module)?.generation === module.generation) return;
    const nodes = presentHolders(this.#init.state(), module);
    if (nodes.length === 0) return;
    const round: Round = {
      module,
      generation: module.generation,
      left: nodes.length,
      isTold: false,
    };
    this.#rounds.set(module, round);
    for (const node of nodes) this.#waiting.add({ round, node });
    this.#goOn();
  }

  /** Takes back all questions. Answers that still come change nothing. */
  stop(): void {
    this.#waiting.clear();
    for (const giveUp of this.#open.values()) giveUp();
    this.#open.clear();
    this.#rounds.clear();
    this.#changes.length = 0;
  }

  /** Sends the questions and proposes the changes of this turn together, when the turn ends. */
  #goOn(): void {
    if (this.#planned) return;
    this.#planned = true;
    this.#init.context.defer(() => {
      this.#planned = false;
      for (const question of this.#waiting) {
        if (this.#open.size >= CONFIRMATIONS_ASKED_MAX) break;
        this.#waiting.delete(question);
        this.#put(question);
      }
      const { propose, stamp } = this.#init;
      while (this.#changes.length > 0)
        propose({
          type: 'holders',
          now: stamp(),
          items: this.#changes.splice(0, HOLDERS_PER_ENTRY_MAX),
        });
    });
  }

  #put(question: Question): void {
    const { node, round } = question;
    const { module } = round;
    const giveUp = this.#init.requests.ask({
      node,
      refs: blobsOfOutcome(module.outcome),
      holders: presentHolders(this.#init.state(), module),
      check: false,
      urgent: module.run.unconfirmed.has(module.index),
      done: (end) => {
        if (!this.#open.delete(question)) return;
        if (--round.left === 0 && this.#rounds.get(module) === round) this.#rounds.delete(module);
        this.#answered(question, end);
        this.#goOn();
      },
    });
    this.#open.set(question, giveUp);
  }

  #answered({ node, round }: Question, end: CopyEnd): void {
    const { module, generation } = round;
    const { context, state, missing } = this.#init;
    if (module.generation !== generation || !isRecorded(state(), module)) return;
    const isAwaited = module.run.unconfirmed.has(module.index);
    if (end === 'whole') {
      if (isAwaited && !round.isTold) this.#changes.push({ ...itemOf(module), node, on: true });
      round.isTold = true;
      return;
    }
    // A node that is not connected comes back soon or loses its session, so it is given time. A
    // connected node that does not confirm its files would hold up the run for ever, so it counts
    // as one that has lost them.
    const isThere = end !== 'silent' || context.isThere(node);
    if (end !== 'missing' && !(isAwaited && isThere)) return;
    context.note(
      'warn',
      'copy-lost',
      `${node} does not ${end === 'missing' ? 'have' : 'say that it has'} the files of module ${module.index} of run ${module.run.shortId} any more`,
      { node },
    );
    this.#changes.push({ ...itemOf(module), node, on: false });
    if (end === 'missing') missing(module);
  }
}
