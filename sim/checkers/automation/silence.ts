/**
 * L27: every time, delivery or file that should start a run ends in a success, a user's decision or
 * a notification. The checker reads no replicated state. It knows only what the workload did, what
 * the executors ran and what one receiver accepted. docs/internals/invariants.md lists its excuses.
 */
import type { Notification } from '../../../src/ports/notifier.ts';
import { WALL_EPOCH_MS } from '../../kernel/machine-clock.ts';
import type { ExecutionRecord } from '../../ledger.ts';

const HOUR_MS = 3_600_000;
/** How long a notification stands for repeats of the same trouble with the same work. */
const QUIET_MS = 12 * HOUR_MS;
/** The most skipped or replaced occasions in a row that count as occasional. */
const OCCASIONAL_MAX = { schedule: 2, webhook: 9, files: 9 } as const;
/** How long a run may wait in silence behind a run that is executing. */
const QUEUED_MS_MAX = HOUR_MS;
/** How long the next notification about a watch is put off after one was sent. */
const WATCH_QUIET_MS = HOUR_MS;
/** How long a fetch may take before its delivery counts as lost. */
const FETCH_MS_MAX = HOUR_MS / 4;
/** The time that a healthy cluster may take to commit a result or to fire a time. */
const COMMIT_MS = 1000;

/** A span of virtual time in ms. `to` is Infinity while it lasts. */
export interface Period {
  readonly from: number;
  to: number;
}

/** A period in which the cluster may have had no leader. */
export interface Outage extends Period {
  /** The part of it in which all nodes were off. */
  off?: Period;
}

/** A scheduled time, a delivery or a file. */
export interface Occasion {
  /** The time in Unix ms, the ID of the delivery, or the name of the file. */
  readonly id: string;
  /** What repeats have in common: '' for a schedule, the branch, or the name of the file. */
  readonly work: string;
  /** The virtual time at which it was scheduled, sent or written. */
  readonly at: number;
  /** False for a delivery that was never acknowledged, whose sender knows that it failed. */
  isOwed: boolean;
  /** When the cluster last answered a request for it. */
  answeredAt?: number;
  /** The state of a delivery's fetch, unless it has none or it succeeded. */
  fetch?: 'started' | 'failed' | undefined;
  runId?: string;
  /** Its latest execution. */
  execution?: ExecutionRecord;
  timeoutMs?: number;
  isCancelled?: boolean;
}

/** What the workload knows about one trigger. */
export interface Account {
  readonly name: string;
  readonly kind: 'schedule' | 'webhook' | 'files';
  readonly overlap: 'skip' | 'queue' | 'replace' | 'allow';
  readonly catchUpMs?: number;
  /** Oldest first. */
  readonly occasions: Occasion[];
  /** Each lasts from the request for a pause to the answer to its resume. */
  readonly pauses: Period[];
}

export type Ending =
  | 'succeeded'
  | 'paused'
  | 'cancelled'
  | 'notified'
  | 'repeated'
  | 'occasional'
  | 'summarised'
  | 'unfinished';

type Trouble = 'failed' | 'missed' | 'blocked' | 'waiting' | 'unwatched' | 'stalled';

/** A notification, in the workload's terms. */
interface Notice {
  readonly trouble: Trouble;
  /** When it was caused, in virtual ms. */
  readonly at: number;
  /** The occasion that it names. */
  readonly about: Occasion | undefined;
  /** The scheduled times that it names. */
  readonly times: Period | undefined;
  readonly isSummary: boolean;
}

/** Maps the causes of unstarted runs and the codes of problems. Others explain no lost work. */
const troubles: Readonly<Record<string, Trouble>> = {
  late: 'missed',
  overlap: 'blocked',
  full: 'blocked',
  replaced: 'blocked',
  failed: 'failed',
  refused: 'failed',
  unplaceable: 'waiting',
  stuck: 'waiting',
  unwatched: 'unwatched',
  'watch-failed': 'unwatched',
};

export interface Verdict {
  readonly endings: Partial<Record<Ending, number>>;
  /** Describes the first occasion that has no ending. */
  readonly silence: string | undefined;
}

/** Finds the ending of each occasion that was due by `dueBy`. */
export function judge(
  accounts: readonly Account[],
  outages: readonly Outage[],
  accepted: readonly Notification[],
  dueBy: number,
  now: number,
): Verdict {
  const endings: Verdict['endings'] = {};
  for (const account of accounts) {
    const audit = new Audit(account, outages, accepted, now);
    for (const [index, occasion] of account.occasions.entries()) {
      if (!occasion.isOwed || occasion.at > dueBy) continue;
      const ending = audit.endingOf(index);
      if (ending === undefined) return { endings, silence: describe(account, occasion) };
      endings[ending] = (endings[ending] ?? 0) + 1;
    }
  }
  return { endings, silence: undefined };
}

class Audit {
  readonly #account: Account;
  readonly #outages: readonly Outage[];
  readonly #notices: readonly Notice[];
  readonly #successes: readonly Occasion[];
  readonly #now: number;

  constructor(
    account: Account,
    outages: readonly Outage[],
    accepted: readonly Notification[],
    now: number,
  ) {
    this.#account = account;
    this.#outages = outages;
    this.#notices = accepted.flatMap((notification) => noticeOf(account, notification) ?? []);
    this.#successes = account.occasions.filter(hasSucceeded);
    this.#now = now;
  }

  endingOf(index: number): Ending | undefined {
    const occasion = this.#account.occasions[index]!;
    if (hasSucceeded(occasion)) return 'succeeded';
    if (occasion.isCancelled === true) return 'cancelled';
    if (this.#notices.some((notice) => names(notice, occasion))) return 'notified';
    if (this.#isPaused(occasion)) return 'paused';
    if (this.#isRepeat(occasion)) return 'repeated';
    if (this.#isStalled(occasion)) return 'notified';
    if (!this.#isMissed(index) && this.#isHeldUp(occasion)) return 'notified';
    if (this.#isOccasional(index)) return 'occasional';
    if (this.#isSummarised(occasion)) return 'summarised';
    return this.#isUnfinished(occasion) ? 'unfinished' : undefined;
  }

  /** A pause drops times and deliveries. Files wait for its end. */
  #isPaused({ at, answeredAt = at + COMMIT_MS, runId }: Occasion): boolean {
    const { kind, pauses } = this.#account;
    if (kind === 'files' || runId !== undefined) return false;
    return pauses.some(({ from, to }) => from <= answeredAt && at <= to);
  }

  #outageAt(time: number): Outage | undefined {
    return this.#outages.findLast(({ from, to }) => from - COMMIT_MS <= time && time <= to);
  }

  /** Returns the outage that kept a scheduled time from firing. */
  #missedIn({ at, runId }: Occasion): Outage | undefined {
    return this.#account.kind === 'schedule' && runId === undefined
      ? this.#outageAt(at)
      : undefined;
  }

  /** Whether a time cannot have fired, because all nodes were off until it was too late. */
  #isMissed(index: number): boolean {
    const { occasions, catchUpMs = 0 } = this.#account;
    const occasion = occasions[index]!;
    const off = this.#missedIn(occasion)?.off;
    if (off === undefined || occasion.at < off.from) return false;
    return Math.min(occasions[index + 1]?.at ?? Infinity, occasion.at + catchUpMs) < off.to;
  }

  /** Whether the cluster reported a permanent stall while this occasion was still open. */
  #isStalled({ at }: Occasion): boolean {
    const last = this.#outages.at(-1);
    return (
      last?.to === Infinity &&
      this.#notices.some((notice) => notice.trouble === 'stalled' && notice.at >= last.from) &&
      !this.#successes.some((success) => at < success.at && success.at < last.from)
    );
  }

  /** Whether the same work had the same trouble before, which was notified and has not ended. */
  #isRepeat(occasion: Occasion): boolean {
    const outage = this.#missedIn(occasion);
    const trouble = outage === undefined ? this.#ownTrouble(occasion) : 'missed';
    if (trouble === undefined || occasion.fetch !== undefined) return false;
    const at = outage?.to ?? occasion.execution?.endedAt ?? occasion.answeredAt!;
    return this.#notices.some(
      (notice) =>
        notice.trouble === trouble &&
        notice.about?.work === occasion.work &&
        notice.at <= this.#committedBy(at) &&
        at - notice.at < QUIET_MS &&
        !this.#successes.some(
          (success) =>
            this.#isRecovery(success, notice) &&
            this.#committedBy(success.execution!.endedAt) < (outage?.from ?? at),
        ),
    );
  }

  #ownTrouble(occasion: Occasion): Trouble | undefined {
    if (hasFailed(occasion)) return 'failed';
    return this.#isRefused(occasion) ? 'blocked' : undefined;
  }

  /** Whether the cluster answered a delivery without starting a run or a fetch. */
  #isRefused({ answeredAt, runId, fetch }: Occasion): boolean {
    const isAnswered = this.#account.kind === 'webhook' && answeredAt !== undefined;
    return isAnswered && runId === undefined && fetch === undefined;
  }

  /** A success ends a trouble, unless newer work of its kind had that trouble in the meantime. */
  #isRecovery(success: Occasion, { trouble, about, at }: Notice): boolean {
    const { endedAt } = success.execution!;
    if (success.work !== about?.work || endedAt <= at || firedAt(success) <= firedAt(about))
      return false;
    return !this.#account.occasions.some(
      (other) =>
        other.work === success.work &&
        firedAt(other) > firedAt(success) &&
        this.#ownTrouble(other) === trouble &&
        (other.execution?.endedAt ?? firedAt(other)) <= this.#committedBy(endedAt),
    );
  }

  /** Returns the time by which the cluster knew of something that happened at `time`. */
  #committedBy(time: number): number {
    return (this.#outageAt(time)?.to ?? time) + COMMIT_MS;
  }

  /**
   * Whether a notification reported what kept this occasion from running. It stands for the
   * occasions on both sides of it, up to the nearest that succeeded.
   */
  #isHeldUp(occasion: Occasion): boolean {
    const isLost =
      hasFailed(occasion) && this.#outageAt(occasion.execution?.endedAt ?? 0) === undefined;
    if (isLost || this.#isRefused(occasion)) return false;
    const { kind, overlap } = this.#account;
    return this.#notices.some(({ trouble, about, at }) => {
      const applies = {
        blocked: (kind === 'schedule' || overlap === 'replace') && occasion.at - at < QUIET_MS,
        waiting: occasion.fetch === undefined,
        unwatched: occasion.runId === undefined,
        failed: false,
        missed: false,
        stalled: false,
      }[trouble];
      if (!applies) return false;
      if (about === occasion) return true;
      const named = trouble === 'blocked' ? (about?.at ?? at) : at;
      const [from, to] = [Math.min(named, occasion.at), Math.max(named, occasion.at)];
      return !this.#successes.some((success) => from < success.at && success.at < to);
    });
  }

  /** Whether `overlap` dropped this occasion, and few of its neighbours. */
  #isOccasional(index: number): boolean {
    const { kind, occasions } = this.#account;
    if (!this.#isOverlapped(index)) return false;
    let [first, last] = [index, index];
    while (this.#isOverlapped(first - 1)) first -= 1;
    while (this.#isOverlapped(last + 1)) last += 1;
    // The row may still grow while it reaches up to the latest scheduled times.
    if (kind === 'schedule' && last >= occasions.length - 2) return false;
    return last - first < OCCASIONAL_MAX[kind];
  }

  #isOverlapped(index: number): boolean {
    const { kind, overlap, occasions } = this.#account;
    const occasion = occasions[index];
    if (occasion === undefined || hasSucceeded(occasion) || occasion.isCancelled === true)
      return false;
    if (this.#isPaused(occasion) || this.#isMissed(index)) return false;
    if (this.#notices.some((notice) => notice.trouble !== 'blocked' && names(notice, occasion)))
      return false;
    const { at, runId, execution } = occasion;
    if (overlap === 'skip')
      return (
        kind === 'schedule' &&
        runId === undefined &&
        occasions.some((other) => other.at < at && at <= this.#endOf(other))
      );
    if (overlap !== 'replace' || execution?.end === 'running') return false;
    if (kind !== 'schedule' && runId === undefined) return false;
    const end = hasFailed(occasion) ? this.#endOf(occasion) : Infinity;
    const startOf = (other: Occasion): number =>
      kind === 'schedule' ? other.at : (other.answeredAt ?? Infinity);
    return occasions.some((other) => other !== occasion && startOf(other) >= at && other.at <= end);
  }

  /** Returns the latest time at which the run of an occasion may have been unfinished. */
  #endOf({ execution }: Occasion): number {
    if (execution === undefined) return -Infinity;
    return execution.end === 'running' ? Infinity : this.#committedBy(execution.endedAt);
  }

  /** Whether a notification said that the trigger's further failures of that hour are left out. */
  #isSummarised({ at, execution }: Occasion): boolean {
    const end = execution?.endedAt ?? at;
    return this.#notices.some(
      (notice) =>
        notice.isSummary && at <= notice.at + HOUR_MS && notice.at <= this.#committedBy(end),
    );
  }

  /** Whether it is too early to expect an ending. */
  #isUnfinished(occasion: Occasion): boolean {
    const { at, execution, fetch } = occasion;
    const { kind, overlap, occasions } = this.#account;
    if (isEndless(occasion)) return true;
    if (kind === 'files' && occasion.runId === undefined)
      return this.#notices.some(
        (notice) => notice.trouble === 'unwatched' && this.#now - notice.at < WATCH_QUIET_MS,
      );
    if (fetch === 'started') return this.#now - at < FETCH_MS_MAX;
    return (
      overlap === 'queue' &&
      execution === undefined &&
      this.#now - at < QUEUED_MS_MAX &&
      occasions.some((other) => other.at < at && isEndless(other))
    );
  }
}

function firedAt({ at, answeredAt }: Occasion): number {
  return answeredAt ?? at;
}

function hasSucceeded({ execution }: Occasion): boolean {
  return execution?.ok === true;
}

/** Whether its module is running, and the user has given it no timeout. */
function isEndless({ execution, timeoutMs }: Occasion): boolean {
  return execution?.end === 'running' && timeoutMs === Infinity;
}

function hasFailed({ execution, fetch, timeoutMs = Infinity }: Occasion): boolean {
  if (execution === undefined) return fetch === 'failed';
  const { end, ok, startedAt, endedAt } = execution;
  return end === 'finished' ? !ok : end === 'stopped' && endedAt - startedAt >= timeoutMs;
}

/** A run that was reported as waiting may still fail later, so that is not its ending. */
function names({ trouble, about, times }: Notice, occasion: Occasion): boolean {
  if (about === occasion) return trouble !== 'waiting';
  return times !== undefined && times.from <= occasion.at && occasion.at <= times.to;
}

/** Returns undefined unless the notification reports trouble that concerns this trigger. */
function noticeOf({ name, kind, occasions }: Account, sent: Notification): Notice | undefined {
  const { event, run, unstarted, problem, burst } = sent;
  const notice = {
    at: sent.at - WALL_EPOCH_MS,
    about: run && occasions.find(({ runId }) => runId === run.id),
    times: undefined,
    isSummary: burst !== undefined,
  };
  if (event === 'stalled') return { ...notice, trouble: 'stalled' };
  if ((run ?? unstarted)?.trigger !== name) return undefined;
  if (event === 'unplaceable') return { ...notice, trouble: 'waiting' };
  if (event !== 'failure') return undefined;
  if (unstarted === undefined) return { ...notice, trouble: 'failed' };
  const { cause = '', since, time } = unstarted;
  const trouble = troubles[problem ?? cause];
  if (trouble === undefined) return undefined;
  const isRange = cause === 'late' && since !== undefined && time !== undefined;
  return {
    ...notice,
    trouble,
    about: occasions.find(({ id }) => unstarted.occasion === `${kind} ${id}`),
    times: isRange ? { from: since - WALL_EPOCH_MS, to: time - WALL_EPOCH_MS } : undefined,
  };
}

function describe({ name, kind, overlap }: Account, occasion: Occasion): string {
  const { id, at, runId, execution, fetch } = occasion;
  const what = { schedule: 'time', webhook: 'delivery', files: 'file' }[kind];
  const unstarted = fetch === undefined ? 'it never ran' : `its fetch ${fetch}`;
  const ran = hasFailed(occasion) ? 'failed' : `was ${execution?.end}`;
  const fate = execution === undefined ? unstarted : `run ${runId} ${ran}`;
  return `${what} ${id} of trigger ${name} (overlap: ${overlap}) was due at ${(at / 1000).toFixed(1)} s; ${fate}, and nobody was notified`;
}
