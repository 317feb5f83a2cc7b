/**
 * Polls one version of a followed repository, and works through its queue. Nothing here is
 * replicated: an entry stays queued until its outcome is in the log, so a new leader starts over.
 */
import { laneOf, repositoryStateOf } from '../core/build-queue.ts';
import {
  isPullRef,
  isUnfetched,
  knownCommits,
  knownRef,
  partOf,
  repositoryOf,
} from '../core/known-refs.ts';
import { triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { lastPassed } from '../core/last-passed.ts';
import { admissionOf } from '../core/settle.ts';
import { isRetargeted, tracksBase } from '../core/retargeted.ts';
import { pushCoverage } from '../core/verdicts.ts';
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
import type { KnownRef, QueuedBuild } from '../../../records/automation/build-queue.ts';
import type { Revision } from '../../../records/automation/repository.ts';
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
import { Refetches } from './refetches.ts';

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
  readonly #refetches: Refetches;
  #pollAt = 0;
  #pollFailures = 0;
  /** No listing begins before this time. It is Infinity during one. */
  #listAt = 0;
  #defaultRef = '';

  constructor(init: FollowerInit, name: string, row: Row) {
    this.#init = init;
    this.#row = row;
    this.#refetches = new Refetches(row);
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
    const isListingDue = now >= this.#pollAt || checks.length > 0;
    if (
      now >= this.#listAt &&
      (isListingDue || this.#refetches.needsListing(this.#init.state(), now))
    )
      this.#list(checks.slice(0, CHECKS_PER_LISTING_MAX));
    for (const attempt of due)
      if (this.calls < callsMax && laneOf(attempt.entry) === 'build') this.#build(attempt);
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
    const isPoll = checks.length === 0;
    this.#listAt = Infinity;
    for (const { job } of checks) job.dueAt = Infinity;
    this.#call<RepositoryListing>(
      LISTING_MS_MAX,
      (done) => port.list({ ...this.#repository, isPoll }, done),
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
        const state = this.#init.state();
        const polled =
          settings.pollMs === 0 ? [] : pollReports(state, this.#row, known, listed, baselines);
        for (const report of [...polled, ...this.#refetches.begin(state, context.now(), listed)])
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
    if (
      hasFailed &&
      (this.#retries(attempt, listed.problem) || this.#outlastsOutage(attempt.entry))
    )
      return;
    const head = listed.revisions.get(ref) ?? { ref, commit: '' };
    const isListed = listed.parts.includes(partOf(ref));
    const current = tracksBase(this.#init.state(), revision)
      ? withBaseOf(head, revision)
      : revision;
    if (current !== revision && attempt.job.retries < LAG_RETRIES)
      return this.#postpone(attempt.job);
    this.#settle(attempt, known, {
      ...finding(current, 'listed', listed.problem),
      ...(isListed && { head }),
    });
  }

  /**
   * A fork's entry may have displaced a newer one, so it waits for as long as the server is down.
   * So does its closing, which may be late and would cancel the approval, unless it blocks a build.
   */
  #outlastsOutage(entry: QueuedBuild): boolean {
    if (laneOf(entry) === 'fork') return true;
    const state = this.#init.state();
    const { ref } = entry.revision;
    const pullRequest = entry.revision.pullRequest ?? knownRef(state, this.#row, ref).pullRequest;
    const blocksBuild = repositoryStateOf(state, this.#row).queue.some(
      (one) => one.revision.ref === ref && laneOf(one) === 'build',
    );
    return pullRequest?.isFork === true && !blocksBuild;
  }

  #build(attempt: Attempt): void {
    const { revision, occasion } = attempt.entry;
    const state = this.#init.state();
    const known = knownRef(state, this.#row, revision.ref);
    if (occasion === '' && isRetargeted(state, this.#row, known, revision))
      this.#confirmBase(attempt, known);
    else this.#prepare(attempt, revision);
  }

  /** A late report names an old base, and git knows none. If the forge does not answer, the report is believed. */
  #confirmBase(attempt: Attempt, { ref, commit }: KnownRef): void {
    const {
      job,
      entry: { revision },
    } = attempt;
    job.dueAt = Infinity;
    this.#call<RepositoryListing>(
      LISTING_MS_MAX,
      (done) => this.#init.port.list(this.#repository, done),
      (listing) => {
        const { parts, revisions, problem } = readListing(listing, this.#repository.settings);
        if (!parts.includes('pull-requests')) {
          if (!this.#retries(attempt, problem)) this.#prepare(attempt, revision);
          return;
        }
        const head = revisions.get(ref);
        const isConfirmed = head?.pullRequest?.base === revision.pullRequest!.base;
        if (!isConfirmed && job.retries < LAG_RETRIES) return this.#postpone(job);
        if (head !== undefined) return this.#prepare(attempt, withBaseOf(head, revision));
        const closed = { ...finding(revision, 'ignored'), head: { ref, commit: '' } };
        this.#settle(attempt, new Map([[ref, commit]]), closed);
      },
    );
  }

  /** @param revision That of the entry, with the current base of a pull request. */
  #prepare(attempt: Attempt, revision: Revision): void {
    const { entry } = attempt;
    const { event } = entry;
    const state = this.#init.state();
    const last = knownRef(state, this.#row, revision.ref);
    const isTime = event === 'schedule';
    const known = isTime ? knownCommits(state, this.#row) : new Map([[revision.ref, last.commit]]);
    const previous = previousCommit(last, entry);
    const coverage =
      isTime || event === 'tag'
        ? undefined
        : pushCoverage(state, this.#row, { ...entry, revision }, previous);
    const { schedule: schedules, expectMs } = triggerValueOf(this.#row.versions[0]).on;
    const request = {
      ...this.#repository,
      event,
      revision,
      previous,
      schedules,
      expectMs,
      ...(coverage && { coverage, passed: lastPassed(state, this.#row.id, revision) }),
    };
    attempt.job.dueAt = Infinity;
    this.#call<PreparedBuild>(
      COMPILE_MS_MAX,
      (done) => this.#init.port.prepare(request, done),
      (result) => {
        if (result instanceof Error) {
          // `Refetches` plans the next attempt for such a commit, which must not block newer ones.
          if (isUnfetched(last, revision.commit) || !this.#retries(attempt, result.message))
            this.#settle(attempt, known, finding(revision, 'problem', result.message));
          return;
        }
        const found = findingOfBuild(result, isTime || revision.ref === this.#defaultRef);
        if (isTime) return this.#settle(attempt, known, found);
        // A delivery may have named a tag object. The tag's commit then gets an entry of its own.
        const isOther = result.revision.commit !== revision.commit;
        const other = isOther && finding(revision, 'ignored', 'it is not a commit');
        const isRewind = result.isRewind === true && isUnfetched(last, previous);
        const settled = { ...found, ...other, revision, ...(isRewind && { isRewind }) };
        const isHeadNew = result.head !== revision.commit && result.head !== last.commit;
        const { head } = found;
        if (isHeadNew && head !== undefined && tracksBase(state, head))
          this.#withListedBase(head, (listed) =>
            this.#settle(attempt, known, { ...settled, head: listed }),
          );
        else this.#settle(attempt, known, settled);
      },
    );
  }

  /** The head of a pull request must not inherit its base from the late report of an older commit. */
  #withListedBase(head: Revision, use: (head: Revision) => void): void {
    this.#call<RepositoryListing>(
      LISTING_MS_MAX,
      (done) => this.#init.port.list(this.#repository, done),
      (listing) => {
        const { revisions } = readListing(listing, this.#repository.settings);
        use(withBaseOf(revisions.get(head.ref) ?? head, head));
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

/** Returns the commit that the ref had before that of the entry, or ''. */
function previousCommit(known: KnownRef, { revision, before }: QueuedBuild): string {
  if (known.commit !== revision.commit) return known.commit;
  return (isUnfetched(known, revision.commit) ? known.earlier[0] : before?.commit) ?? '';
}

/** Returns `reported` itself, unless the forge lists its pull request with another base. */
function withBaseOf(listed: Revision, reported: Revision): Revision {
  const { pullRequest } = reported;
  const base = listed.pullRequest?.base;
  if (pullRequest === undefined || base === undefined || base === pullRequest.base) return reported;
  return { ...reported, pullRequest: { ...pullRequest, base } };
}
