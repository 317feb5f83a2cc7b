/**
 * Fails the deliveries that stay `fetching`. The node that received one may have stopped, and its
 * sender has been answered, so nothing else would start its run or report it.
 */
import type { CommandOf } from '../../core/cell/spec/commands.ts';
import { supports } from '../../core/cell/spec/level.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { progressOf } from '../../core/cell/occasions/progress.ts';
import { leavesSchedules } from '../../core/cell/occasions/rows.ts';
import { formatDuration } from '../../core/text/duration.ts';
import { fitWords } from '../../core/text/phrase.ts';
import { FETCHING_MS_MAX, OCCASION_LENGTH_MAX } from '../../records/automation/trigger-limits.ts';
import type { Occasion, PushedRef, Subject } from '../../records/automation/trigger.ts';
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
  /** The monotonic time at which this leader first found each open delivery. */
  #foundAt = new Map<string, number>();

  constructor(init: Init) {
    this.#init = init;
  }

  tick(): void {
    const now = this.#init.context.now();
    if (now < this.#searchAt) return;
    this.#searchAt = now + SEARCH_EVERY_MS;
    const state = this.#init.state();
    // A cell that yields does not see how the other side's fetches end, and reports its own stall.
    if (!supports(state.level, 'triggerResults') || leavesSchedules(state)) return;
    // A merge brings an old entry before the run that ends it, so its age proves nothing.
    const mayLackRuns = [...state.lineage.divergedCells.values()].some(({ over }) => !over);
    const before = this.#foundAt;
    this.#foundAt = new Map();
    const wall = this.#init.wall();
    let budget = PROPOSALS_MAX;
    for (const [name, rows] of state.tables.triggers.rows)
      for (const { id: row, versions } of rows)
        for (const entry of progressOf(state, row).history) {
          if (entry.outcome !== 'fetching') continue;
          const key = `${row} ${entry.id}`;
          const foundAt = before.get(key) ?? now;
          this.#foundAt.set(key, foundAt);
          const ageMs = Math.min(wall - entry.time, mayLackRuns ? now - foundAt : Infinity);
          if (ageMs < FETCHING_MS_MAX || budget-- <= 0) continue;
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
    ...(subject && { push: pushOf(subject) }),
  };
}

function pushOf({ file: _file, ...push }: Subject): PushedRef {
  return push;
}
