/**
 * Lets the chains of a window take turns. A round gives one place to each chain that was due when the
 * round began, in the order of their first jobs, and then one to the jobs without a chain. It can last
 * over many promotions. Only the leader has it, and a new leader begins a new one.
 */
import type { Limit } from '../spec/types.ts';
import { byDueTime, chainLimitOf, type Lane, type StoredJob } from '../state/backlog/lane.ts';

/** One promotion looks at this many chains. Only used-up rates can block so many. */
export const CHAINS_SCANNED_MAX = 16_384;

/** What a round needs to know of its window. */
interface Places {
  readonly lanes: readonly Lane[];
  readonly isFull: boolean;
  admits(limits: readonly Limit[] | undefined): boolean;
}

type Jobs = Generator<StoredJob, void>;
type IsDue = (job: StoredJob) => boolean;

export class ChainRound {
  /** The first job of the chain that was looked at last. */
  #cursor: StoredJob | undefined;
  /** A chain whose first job has a later `dueAt` waits for the next round. */
  #until: number | undefined;
  /** The chains that have had their turn, and whose next job may lie behind the cursor. */
  readonly #served = new Set<string>();

  /**
   * Yields the jobs that a window admits, in turn. The caller must count each into the window before
   * it resumes the generator. If it stops instead, that job keeps its turn.
   * @param latest No due job has a later `dueAt`.
   */
  *jobsFor(window: Places, isDue: IsDue, latest: number): Jobs {
    /** The remaining jobs of the chains that have had a turn in this call. */
    const open = new Map<string, Jobs>();
    const free = inOrder(
      window.lanes.map((lane) => lane.free.from()),
      isDue,
    );
    // The second pass reaches the chains that lie before the cursor.
    for (let pass = 0; pass < 2; pass++) {
      this.#until ??= latest;
      const hasEnded = yield* this.#continue(window, isDue, open);
      if (!hasEnded || window.isFull) break;
      const job = nextAdmitted(free, window);
      if (job !== undefined) yield job;
      this.#cursor = this.#until = undefined;
      this.#served.clear();
    }
    const others = new Set([...open.values(), free]);
    while (others.size > 0)
      for (const jobs of others) {
        const job = nextAdmitted(jobs, window);
        if (job === undefined) others.delete(jobs);
        else yield job;
      }
  }

  /** Yields a job of each further chain of the round, and returns whether none is left. */
  *#continue(window: Places, isDue: IsDue, open: Map<string, Jobs>): Generator<StoredJob, boolean> {
    const { lanes } = window;
    const cursor = this.#cursor;
    const isPassed = (head: StoredJob): boolean =>
      cursor !== undefined && byDueTime(head, cursor) <= 0;
    let count = 0;
    for (const head of inOrder(
      lanes.map((lane) => lane.heads.from(isPassed)),
      isDue,
    )) {
      if (head.dueAt > this.#until!) break;
      if (window.isFull || ++count > CHAINS_SCANNED_MAX) return false;
      const { key } = chainLimitOf(head)!;
      if (!open.has(key) && !this.#served.has(key) && window.admits(head.extras!.limits)) {
        const jobs = inOrder(
          lanes.map((lane) => lane.chain(key)),
          isDue,
        );
        const job = nextAdmitted(jobs, window);
        if (job !== undefined) yield job;
        open.set(key, jobs);
        if (head.lane.hasSeveral(key)) this.#served.add(key);
      }
      this.#cursor = head;
    }
    return true;
  }
}

function nextAdmitted(jobs: Jobs, window: Places): StoredJob | undefined {
  const { value: job } = jobs.next();
  return job && window.admits(job.extras?.limits) ? job : undefined;
}

/** Yields the due jobs of several lists, earliest first. Each list is in that order. */
function* inOrder(lists: readonly Iterable<StoredJob>[], isDue: IsDue): Jobs {
  const iterators = lists.map((list) => list[Symbol.iterator]());
  const nextOf = (iterator: Iterator<StoredJob>): StoredJob | undefined => {
    const next = iterator.next();
    return next.done !== true && isDue(next.value) ? next.value : undefined;
  };
  const firsts = iterators.map(nextOf);
  for (;;) {
    let best = -1;
    for (const [at, job] of firsts.entries())
      if (job !== undefined && (best === -1 || byDueTime(job, firsts[best]!) < 0)) best = at;
    if (best === -1) return;
    yield firsts[best]!;
    firsts[best] = nextOf(iterators[best]!);
  }
}
