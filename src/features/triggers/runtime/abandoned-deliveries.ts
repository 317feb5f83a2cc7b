/**
 * Fails the deliveries that stay `fetching`. The node that received one may have stopped, and its
 * sender has been answered, so nothing else would start its run or report it.
 */
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { progressOf } from '../core/occasions/progress.ts';
import { formatDuration } from '../../../core/text/duration.ts';
import { fitWords } from '../../../core/text/phrase.ts';
import {
  FETCHING_MS_MAX,
  OCCASION_LENGTH_MAX,
} from '../../../records/automation/trigger-limits.ts';
import type { Occasion, PushedRef, Subject } from '../../../records/automation/trigger.ts';
import type { Duty, Holds, Pause } from '../../../runtime/leader/duties/duty.ts';

const SEARCH_EVERY_MS = 10_000;
/** The most deliveries that one search fails. */
const PROPOSALS_MAX = 100;

type Fire = Omit<CommandOf<'fire'>, 'now' | 'legacyKeys'>;

interface Init {
  state(): CellState;
  wall(): number;
  /** Whether the wall clock can be trusted. A clock that is ahead would fail young deliveries. */
  isClockSettled(): boolean;
  propose(command: Fire, done: () => void): void;
}

export class AbandonedDeliveries implements Duty {
  readonly holds: Holds = {
    rehearsal: 'The real cluster may still be fetching the commit.',
    restart: 'The fetch may have started its run in the cell that took over.',
    yielding:
      'The cell does not see how the fetches of the other side end, and reports its own stall.',
    merge: 'The cell refuses the command, and the merge target gets the deliveries.',
  };
  readonly #init: Init;
  /** The monotonic time at which this leader first found each open delivery. */
  #foundAt = new Map<string, number>();

  constructor(init: Init) {
    this.#init = init;
  }

  tick(now: number): Pause {
    if (!this.#init.isClockSettled()) return;
    this.#search(this.#init.state(), now);
    return SEARCH_EVERY_MS;
  }

  #search(state: CellState, now: number): void {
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
