/** Finds the suspects that may never get an empty node, for explanations and notifications. */
import type { Requirement } from '../../cell/spec/matching.ts';
import { moduleName } from '../../cell/state/accessors.ts';
import { admissionProblem } from '../../cell/state/scheduling/admission.ts';
import { sessionFits } from '../../cell/state/scheduling/node-capacity.ts';
import { isRunning } from '../../cell/state/scheduling/queued-ahead.ts';
import { mustRunAlone } from '../../cell/state/scheduling/suspects.ts';
import {
  countOf,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type SessionRecord,
} from '../../cell/state/state.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { EMPTYING_MS_MIN } from '../limits.ts';

/** Returns a module that has been running on the node since this time or longer. */
export function runningSince({ claims }: SessionRecord, time: number): ModuleRecord | undefined {
  return [...claims.values()].find((module) => isRunning(module) && module.startedAt <= time);
}

/** Remembers its answers, so it is valid only until the state changes. */
export class StuckSuspects {
  readonly #state: CellState;
  readonly #now: number;
  readonly #reasons = new Map<string, string>();

  /** @param now The time on the log's clock. */
  constructor(state: CellState, now: number) {
    this.#state = state;
    this.#now = now;
  }

  firstOf(run: RunRecord): ModuleRecord | undefined {
    if (countOf(run, 'ready') === 0) return undefined;
    return run.modules.find((module) => this.reasonFor(module) !== '');
  }

  /** Says what the module waits for and what to do, or returns '' if it is not a stuck suspect. */
  reasonFor(module: ModuleRecord): string {
    const { phase, requirement } = module;
    if (phase !== 'ready' || !mustRunAlone(this.#state, module)) return '';
    if (admissionProblem(this.#state, module) !== '') return '';
    return getOrCreate(this.#reasons, requirement.key, () => this.#describe(requirement));
  }

  #describe(requirement: Requirement): string {
    const { sessions, drained } = this.#state;
    const occupants = [...sessions.values()]
      .filter((session) => !drained.has(session.nodeId) && sessionFits(session, requirement))
      .map((session) => runningSince(session, this.#now - EMPTYING_MS_MIN));
    const [first] = occupants;
    if (first === undefined || occupants.includes(undefined)) return '';
    return `it needs an empty node, but every matching node has a long-running module: add a node, or wait for or cancel ${moduleName(first)} of run ${first.run.shortId}`;
  }
}
