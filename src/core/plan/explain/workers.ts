/** Explains why no HTTP worker has taken a module. */
import type { WorkerValue } from '../../../records/http-workers.ts';
import type { Requirement } from '../../cell/spec/matching.ts';
import type { CellState, ModuleRecord } from '../../cell/state/state.ts';
import {
  answerDueUntil,
  claimsOfWorker,
  registeredWorkers,
  takesType,
  workerHasRoom,
  workerLacks,
} from '../../../features/http-workers/core/registrations.ts';
import { formatSpan } from '../../text/duration.ts';
import { formatList } from '../../text/list.ts';
import type { Reason } from './reason-code.ts';
import { runsOfKey } from '../../cell/state/requests/duplicates.ts';

/** Returns how long ago a worker last polled: 0 during a poll, and Infinity if it is not known. */
export type WorkerOutlook = (worker: string) => number;

type Registered = readonly [string, WorkerValue];

/** A worker that polled this recently is taken to be between two polls. */
const LATELY_MS = 10_000;

/** Returns why no registered worker could take modules with this requirement even when idle. */
export function unfitWorkersReason(state: CellState, requirement: Requirement): Reason | undefined {
  const { workerType } = requirement;
  const all = [...registeredWorkers(state)];
  if (all.length === 0)
    return { code: 'unfit', text: `no HTTP worker is registered; it needs one for ${workerType}` };
  const takers = all.filter(([, worker]) => takesType(worker, workerType));
  const [first] = takers;
  if (first === undefined)
    return { code: 'unfit', text: `no registered HTTP worker takes the type ${workerType}` };
  if (takers.some(([, worker]) => workerLacks(worker, requirement).length === 0)) return undefined;
  const lacks = formatList(workerLacks(first[1], requirement));
  return {
    code: 'unfit',
    text: `no HTTP worker for ${workerType} meets the requirements: ${first[0]} lacks ${lacks}`,
  };
}

/** Gives the reasons for one state. Modules with equal requirements share the work. */
export class WorkerReasons {
  readonly #state: CellState;
  readonly #polledAgoMs: WorkerOutlook | undefined;
  readonly #known = new Map<string, Reason | undefined>();

  constructor(state: CellState, polledAgoMs: WorkerOutlook | undefined) {
    this.#state = state;
    this.#polledAgoMs = polledAgoMs;
  }

  /** Returns why no worker takes a module, assuming that nothing else blocks it. */
  of(module: ModuleRecord, now: number): Reason | undefined {
    // Only a module that has been claimed before, perhaps in a duplicate run, can be barred.
    if (module.fence !== 0 || runsOfKey(this.#state, module.run.requestKey).length > 1)
      return this.#reason(module, now);
    const { key } = module.requirement;
    if (!this.#known.has(key)) this.#known.set(key, this.#reason(module, now));
    return this.#known.get(key);
  }

  #reason(module: ModuleRecord, now: number): Reason | undefined {
    const { requirement } = module;
    const subject = `HTTP worker for ${requirement.workerType}`;
    const fitting = [...registeredWorkers(this.#state)].filter(
      ([, worker]) => workerLacks(worker, requirement).length === 0,
    );
    if (fitting.length === 0) return unfitWorkersReason(this.#state, requirement);
    const allowed = fitting.filter(
      ([id, worker]) => answerDueUntil(this.#state, module, id, worker) <= now,
    );
    if (allowed.length === 0) {
      const dueAt = Math.min(
        ...fitting.map(([id, worker]) => answerDueUntil(this.#state, module, id, worker)),
      );
      const text = `waiting for another ${subject}, or for ${formatSpan(dueAt - now)}: ${namesOf(fitting)} lost the module, and may still send its result`;
      return { code: 'silent', text };
    }
    const free = allowed.filter(([id, worker]) =>
      workerHasRoom(worker, claimsOfWorker(this.#state, id), requirement),
    );
    const busy: Reason = { code: 'full', text: `every active ${subject} is busy` };
    if (free.length === 0) return busy;
    const polledAgoMs = this.#polledAgoMs;
    if (polledAgoMs === undefined) return { code: 'soon', text: `waiting for an ${subject}` };
    const agoMs = Math.min(...free.map(([id]) => polledAgoMs(id)));
    if (agoMs < LATELY_MS) return undefined;
    if (free.length < allowed.length) return busy;
    const when = agoMs === Infinity ? 'lately' : `for ${formatSpan(agoMs)}`;
    const text = `no ${subject} has asked for work ${when} (registered: ${namesOf(free)})`;
    return { code: 'silent', text };
  }
}

function namesOf(workers: readonly Registered[]): string {
  return formatList(workers.map(([id]) => id).sort());
}
