/**
 * Polls one version of a followed repository, and works through its queue. Nothing here is
 * replicated: an entry stays queued until its outcome is in the log, so a new leader starts over.
 */
import { laneOf, repositoryStateOf } from '../core/build-queue.ts';
import { isPullRef, knownCommits, knownRef, partOf, repositoryOf } from '../core/known-refs.ts';
import { triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { admissionOf } from '../core/settle.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { backoffMs } from '../../../core/lib/backoff.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { formatDuration } from '../../../core/text/duration.ts';
import type {
  FollowedRepository,
  PreparedBuild,
  Repositories,
  RepositoryListing,
} from '../../../ports/repositories.ts';
import type { QueuedBuild } from '../../../records/automation/build-queue.ts';
import {
  COMPILE_MS_MAX,
  COMPILE_RETRY_MS_MAX,
} from '../../../records/automation/trigger-limits.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import {
  finding,
  findingAt,
  findingOfBuild,
  pollReports,
  readListing,
  remark,
  type Finding,
  type Listed,
} from './findings.ts';

const CALLS_MAX = 4;
const CHECKS_PER_LISTING_MAX = 50;
const PAUSE_MS = 1000;
const PAUSE_MS_MAX = 30_000;
const LISTING_MS_MAX = 10 * 60_000;
/** A forge may update a pull request after it has sent the delivery. These retries take 15 s. */
const LAG_RETRIES = 4;

type Unstamped<Type extends 'revisions' | 'build'> = Omit<CommandOf<Type>, 'now' | 'wall'>;

export interface FollowerInit {
  readonly context: Pick<NodeContext, 'now' | 'note'>;
  readonly port: Repositories;
  state(): CellState;
  propose(command: Unstamped<'revisions'> | Unstamped<'build'>, done: () => void): void;
}

interface Job {
  /** The time of the next attempt, or Infinity during one. */
  dueAt: number;
  retries: number;
  /** Infinity until the first failure. */
  givesUpAt: number;
}

interface Attempt {
  readonly entry: QueuedBuild;
  readonly job: Job;
}

interface Call {
  readonly until: number;
  abandon(): void;
  expire(): void;
}

export class Follower {
  readonly #init: FollowerInit;
  readonly #row: Row;
  readonly #repository: FollowedRepository;
  readonly #jobs = new Map<string, Job>();
  readonly #calls = new Set<Call>();
  #pollAt = 0;
  #pollFailures = 0;
  /** No listing begins before this time. It is Infinity during one. */
  #listAt = 0;
  #defaultRef = '';

  constructor(init: FollowerInit, name: string, row: Row) {
    this.#init = init;
    this.#row = row;
    const trigger = { name, id: row.id, version: row.versions[0].id };
    this.#repository = { trigger, settings: repositoryOf(row)! };
  }

  /** The number of calls of the port that are in progress. */
  get calls(): number {
    return this.#calls.size;
  }

  /** @param free How many more calls it may make. */
  tick(free: number): void {
    const now = this.#init.context.now();
    for (const call of this.#calls) if (call.until <= now) call.expire();
    const callsMax = Math.min(CALLS_MAX, this.calls + free);
    if (this.calls >= callsMax) return;
    const due = this.#due(now);
    const checks = due.filter(({ entry }) => laneOf(entry) !== 'build');
    if (now >= this.#listAt && (now >= this.#pollAt || checks.length > 0))
      this.#list(checks.slice(0, CHECKS_PER_LISTING_MAX));
    for (const attempt of due)
      if (this.calls < callsMax && laneOf(attempt.entry) === 'build') this.#prepare(attempt);
  }

  stop(): void {
    for (const call of this.#calls) call.abandon();
    this.#calls.clear();
  }

  /** Returns the first entry of each ref if it is due. Tags come last, because they come in hundreds. */
  #due(now: number): Attempt[] {
    const state = this.#init.state();
    const { queue } = repositoryStateOf(state, this.#row);
    if (queue.length + this.#jobs.size === 0) return [];
    const ids = new Set(queue.map(({ id }) => id));
    for (const id of this.#jobs.keys()) if (!ids.has(id)) this.#jobs.delete(id);
    const newJob = (): Job => ({ dueAt: now, retries: 0, givesUpAt: Infinity });
    return Array.from(
      Map.groupBy(queue, ({ revision }) => revision.ref).values(),
      ([first]) => first!,
    )
      .filter(admissionOf(state, this.#row))
      .sort((a, b) => Number(a.event === 'tag') - Number(b.event === 'tag'))
      .map((entry) => ({ entry, job: getOrCreate(this.#jobs, entry.id, newJob) }))
      .filter(({ job }) => job.dueAt <= now);
  }

  #call<Result>(
    limitMs: number,
    begin: (done: (result: Result | Error) => void) => () => void,
    done: (result: Result | Error) => void,
  ): void {
    const end = (result: Result | Error): void => {
      if (this.#calls.delete(call)) done(result);
    };
    const call: Call = {
      until: this.#init.context.now() + limitMs,
      abandon: begin(end),
      expire: () => {
        call.abandon();
        end(new Error(`the repository was not read within ${formatDuration(limitMs)}`));
      },
    };
    this.#calls.add(call);
  }

  #list(checks: readonly Attempt[]): void {
    const { context, port } = this.#init;
    const { settings } = this.#repository;
    const known = knownCommits(this.#init.state(), this.#row);
    const { baselines } = repositoryStateOf(this.#init.state(), this.#row);
    this.#listAt = Infinity;
    for (const { job } of checks) job.dueAt = Infinity;
    this.#call<RepositoryListing>(
      LISTING_MS_MAX,
      (done) => port.list(this.#repository, done),
      (listing) => {
        const listed = readListing(listing, settings);
        const hasFailed = listing instanceof Error;
        if (!hasFailed) this.#defaultRef = `refs/heads/${listing.defaultBranch}`;
        this.#pollFailures = hasFailed ? this.#pollFailures + 1 : 0;
        const pauseMs = hasFailed
          ? backoffMs(PAUSE_MS, settings.pollMs, this.#pollFailures)
          : settings.pollMs;
        this.#pollAt = settings.pollMs === 0 ? Infinity : context.now() + pauseMs;
        this.#listAt = context.now() + PAUSE_MS;
        if (settings.pollMs !== 0)
          for (const report of pollReports(this.#init.state(), this.#row, known, listed, baselines))
            this.#init.propose({ type: 'revisions', ...this.#target, ...report }, () => undefined);
        for (const attempt of checks) this.#check(attempt, listed, known, hasFailed);
      },
    );
  }

  /** Confirms a deletion or a fork's commit. If the forge does not tell, the delivery is believed. */
  #check(
    attempt: Attempt,
    listed: Listed,
    known: ReadonlyMap<string, string>,
    hasFailed: boolean,
  ): void {
    const { revision } = attempt.entry;
    const { ref } = revision;
    // A fork's entry may have displaced a newer one, so it waits for as long as the server is down.
    const isFork = laneOf(attempt.entry) === 'fork';
    if (hasFailed && (this.#retries(attempt, listed.problem) || isFork)) return;
    const head = listed.revisions.get(ref) ?? { ref, commit: '' };
    const isListed = listed.parts.includes(partOf(ref));
    this.#settle(attempt, known, {
      ...finding(revision, 'listed', listed.problem),
      ...(isListed && { head }),
    });
  }

  #prepare(attempt: Attempt): void {
    const { event, revision } = attempt.entry;
    const state = this.#init.state();
    const { commit } = knownRef(state, this.#row, revision.ref);
    const isTime = event === 'schedule';
    const known = isTime ? knownCommits(state, this.#row) : new Map([[revision.ref, commit]]);
    const previous = commit === revision.commit ? (attempt.entry.before?.commit ?? '') : commit;
    const { schedule: schedules } = triggerValueOf(this.#row.versions[0]).on;
    const request = { ...this.#repository, event, revision, previous, schedules };
    attempt.job.dueAt = Infinity;
    this.#call<PreparedBuild>(
      COMPILE_MS_MAX,
      (done) => this.#init.port.prepare(request, done),
      (result) => {
        if (result instanceof Error) {
          if (!this.#retries(attempt, result.message))
            this.#settle(attempt, known, finding(revision, 'problem', result.message));
          return;
        }
        const found = findingOfBuild(result, isTime || revision.ref === this.#defaultRef);
        if (isTime) return this.#settle(attempt, known, found);
        // A delivery may have named a tag object. The tag's commit then gets an entry of its own.
        const isOther = result.revision.commit !== revision.commit;
        const other = isOther && finding(revision, 'ignored', 'it is not a commit');
        this.#settle(attempt, known, { ...found, ...other, revision });
      },
    );
  }

  /** Plans another attempt after a failure, unless it is time to give up. */
  #retries({ entry, job }: Attempt, problem: string): boolean {
    const { context } = this.#init;
    if (job.givesUpAt === Infinity) {
      job.givesUpAt = context.now() + COMPILE_RETRY_MS_MAX;
      const message = `trigger ${this.#target.name} cannot build ${entry.revision.ref} yet: ${problem}`;
      context.note('warn', 'trigger-delayed', message);
    }
    // One reason is recorded at a time, so that an outage does not fill the log.
    if (repositoryStateOf(this.#init.state(), this.#row).delayed === undefined) {
      const delayed = { id: entry.id, problem: remark(problem) };
      const report = { from: 'poll', changes: [], delayed } as const;
      this.#init.propose({ type: 'revisions', ...this.#target, ...report }, () => undefined);
    }
    this.#postpone(job);
    return context.now() < job.givesUpAt;
  }

  #postpone(job: Job): void {
    job.dueAt = this.#init.context.now() + backoffMs(PAUSE_MS, PAUSE_MS_MAX, job.retries++);
  }

  #settle({ entry, job }: Attempt, known: ReadonlyMap<string, string>, found: Finding): void {
    const { revision, head = revision } = found;
    const previous = known.get(revision.ref) ?? '';
    const isUnmoved = head.commit === previous || entry.occasion !== '';
    const mayLag = isPullRef(revision.ref) && head.commit !== revision.commit && isUnmoved;
    if (mayLag && job.retries < LAG_RETRIES) return this.#postpone(job);
    job.dueAt = Infinity;
    const basis = { entry: { id: entry.id, repeats: entry.repeats }, previous };
    const readable = findingAt(this.#init.state().level, found);
    this.#init.propose({ type: 'build', ...this.#target, ...basis, ...readable }, () => {
      job.dueAt = this.#init.context.now() + PAUSE_MS;
    });
  }

  get #target(): { name: string; row: string; version: string } {
    const { name, id: row, version } = this.#repository.trigger;
    return { name, row, version };
  }
}
