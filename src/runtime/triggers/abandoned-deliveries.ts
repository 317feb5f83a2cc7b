/**
 * Fails the deliveries that stay `fetching`. The node that received one may have stopped, and its
 * sender has been answered, so nothing else would start its run or report it.
 */
import type { CommandOf } from '../../core/cell/spec/commands.ts';
import { supports } from '../../core/cell/spec/level.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { progressOf } from '../../core/cell/occasions/progress.ts';
import { formatDuration } from '../../core/text/duration.ts';
import { fitWords } from '../../core/text/phrase.ts';
import { FETCHING_MS_MAX, OCCASION_LENGTH_MAX } from '../../records/automation/trigger-limits.ts';
import type { Occasion } from '../../records/automation/trigger.ts';
import type { NodeContext } from '../context.ts';

const SEARCH_EVERY_MS = 10_000;
/** The most deliveries that one search fails. */
const PROPOSALS_MAX = 100;

type Fire = Omit<CommandOf<'fire'>, 'now' | 'legacyKeys'>;

interface Init {
  readonly context: Pick<NodeContext, 'now'>;
  state(): CellState;
  wall(): number;
  propose(command: Fire, done: () => void): void;
}

export class AbandonedDeliveries {
  readonly #init: Init;
  /** The monotonic time of the next search. */
  #searchAt = 0;

  constructor(init: Init) {
    this.#init = init;
  }

  tick(): void {
    const now = this.#init.context.now();
    if (now < this.#searchAt) return;
    this.#searchAt = now + SEARCH_EVERY_MS;
    const state = this.#init.state();
    if (!supports(state.level, 'triggerResults')) return;
    const wall = this.#init.wall();
    let budget = PROPOSALS_MAX;
    for (const [name, rows] of state.tables.triggers.rows)
      for (const { id: row, versions } of rows)
        for (const entry of progressOf(state, row).history) {
          if (entry.outcome !== 'fetching' || wall - entry.time < FETCHING_MS_MAX) continue;
          if (budget-- === 0) return;
          const trigger = { name, row, version: versions[0].id };
          this.#init.propose(
            { type: 'fire', wall, ...trigger, ...failure(entry) },
            () => undefined,
          );
        }
  }
}

type Failure = Pick<Fire, 'kind' | 'occasion' | 'spec' | 'withheld' | 'push'>;

function failure({ kind, id, detail, subject }: Occasion): Failure {
  const text = `no run after ${formatDuration(FETCHING_MS_MAX)}: ${detail}; deliver it again`;
  return {
    kind,
    occasion: id,
    spec: '',
    withheld: { reason: 'failed', detail: fitWords(text, OCCASION_LENGTH_MAX) },
    ...(subject && { push: { branch: subject.branch, tag: subject.tag, commit: subject.commit } }),
  };
}
