/**
 * Checks that the files of a reused result still exist. A result taken from the cache or from an
 * earlier run may be old, and the log only records which nodes had its files at the time. The run
 * cannot finish until a holder confirms the files, so requests are sent immediately instead of on
 * the next tick.
 */
import { moduleName } from '../../../core/cell/state/accessors.ts';
import { isRecorded, itemOf, presentHolders } from '../../../core/cell/state/files/copies.ts';
import { blobsOfOutcome } from '../../../core/cell/spec/files/files.ts';
import type { ModuleRecord } from '../../../core/cell/state/state.ts';
import type { HolderItem } from '../../../core/cell/spec/types.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { CopyOutcome } from '../../blobs/copy-requests.ts';
import { CONFIRMATION_REQUESTS_MAX, HOLDERS_PER_ENTRY_MAX } from '../../blobs/limits.ts';
import type { CopiesInit } from './copies-init.ts';

export interface ConfirmationsInit extends CopiesInit {
  /** Called when a recorded holder lacks the files and found no other node that has them. */
  readonly missing: (module: ModuleRecord) => void;
}

/** The requests to all holders of one module's files. */
interface Round {
  readonly module: ModuleRecord;
  readonly generation: number;
  /** The number of unanswered requests. */
  left: number;
  /** Whether a holder has already confirmed the files in this round. */
  isTold: boolean;
}

interface Question {
  readonly round: Round;
  readonly node: NodeId;
}

export class Confirmations {
  readonly #init: ConfirmationsInit;
  readonly #waiting = new Set<Question>();
  /** The cancel function of each unanswered request. */
  readonly #open = new Map<Question, () => void>();
  readonly #rounds = new Map<ModuleRecord, Round>();
  readonly #changes: HolderItem[] = [];
  #planned = false;

  constructor(init: ConfirmationsInit) {
    this.#init = init;
  }

  /**
   * Asks all recorded holders to confirm that they have the module's files, unless such a check is
   * in progress. One confirmation lets the run finish. A holder that has lost the files fetches
   * them from another holder.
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

  /** Cancels all requests. Late responses are ignored. */
  stop(): void {
    this.#waiting.clear();
    for (const giveUp of this.#open.values()) giveUp();
    this.#open.clear();
    this.#rounds.clear();
    this.#changes.length = 0;
  }

  /**
   * Sends the queued requests and proposes the holder changes in one batch at the end of the turn.
   */
  #goOn(): void {
    if (this.#planned) return;
    this.#planned = true;
    this.#init.context.defer(() => {
      this.#planned = false;
      for (const question of this.#waiting) {
        if (this.#open.size >= CONFIRMATION_REQUESTS_MAX) break;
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

  #answered({ node, round }: Question, end: CopyOutcome): void {
    const { module, generation } = round;
    const { context, state, missing } = this.#init;
    if (module.generation !== generation || !isRecorded(state(), module)) return;
    const isAwaited = module.run.unconfirmed.has(module.index);
    if (end === 'whole') {
      if (isAwaited && !round.isTold) this.#changes.push({ ...itemOf(module), node, on: true });
      round.isTold = true;
      return;
    }
    // A disconnected node will soon return or lose its session, so give it time. A connected node
    // that does not confirm its files would block the run forever, so treat it as having lost them.
    const isThere = end !== 'silent' || context.isConnected(node);
    if (end !== 'missing' && !(isAwaited && isThere)) return;
    context.note(
      'warn',
      'copy-lost',
      `${context.nameOf(node)} ${end === 'missing' ? 'no longer has' : 'did not confirm that it has'} the artifacts of module ${moduleName(module)} of run ${module.run.shortId}`,
      { node },
    );
    this.#changes.push({ ...itemOf(module), node, on: false });
    if (end === 'missing') missing(module);
  }
}
