/**
 * L27: every time, delivery or file that should start a run ends in a success, a user's decision or
 * a notification. The checker reads no replicated state. It knows only what the workload did, what
 * the executors ran and what one receiver accepted. sim/checkers/README.md lists its excuses.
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
/** How long a run without a timeout may hang in silence. */
const ENDLESS_MS_MAX = 24 * HOUR_MS;
/** The length of a burst, whose summary follows at its end. */
const BURST_MS = HOUR_MS;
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
  /** What a recovery has in common with it: '' for a schedule, the branch, or the name of the file. */
  readonly work: string;
  /** The commit of a delivery. A repeat has the same work and the same commit. */
  readonly commit?: string;
  /** The virtual time at which it was scheduled, sent or written. */
  readonly at: number;
  /** False for a delivery that was never acknowledged, whose sender knows that it failed. */
  isOwed: boolean;
  /** When the cluster last answered a request for it. */
  answeredAt?: number;
  /** The state of a delivery's fetch, unless it has none or it succeeded. */
  fetch?: 'started' | 'failed' | undefined;
  runId?: string;
  /** When its first execution started. */
  startedAt?: number;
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
  /** Whether it says that further failures are left to a summary. */
  readonly opensBurst?: boolean;
  /** Whether it is one of the names in a summary. */
  readonly isSummary?: boolean;
  readonly isStuck?: boolean;
}

/** The failures that a summary counts but does not name. Each accounts for one occasion. */
interface Remainder extends Period {
  readonly sentAt: number;
  count: number;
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
  readonly #remainders: readonly Remainder[];
  readonly #successes: readonly Occasion[];
  readonly #started: readonly Occasion[];
  readonly #now: number;

  constructor(
    account: Account,
    outages: readonly Outage[],
    accepted: readonly Notification[],
    now: number,
  ) {
    this.#account = account;
    this.#outages = outages;
    this.#notices = accepted.flatMap((notification) => noticesOf(account, notification));
    this.#remainders = accepted.flatMap((notification) => remainderOf(account, notification) ?? []);
    this.#successes = account.occasions.filter(hasSucceeded);
    this.#started = account.occasions.filter(({ runId }) => runId !== undefined);
    // A cluster that has reported a permanent stall cannot send what falls due later.
    this.#now = this.#reportedStall()?.from ?? now;
  }

  endingOf(index: number): Ending | undefined {
    const occasion = this.#account.occasions[index]!;
    if (hasSucceeded(occasion)) return 'succeeded';
    if (occasion.isCancelled === true) return 'cancelled';
    const naming = this.#notices.find((notice) => names(notice, occasion));
    if (naming !== undefined) return naming.isSummary === true ? 'summarised' : 'notified';
    if (this.#isPaused(occasion)) return 'paused';
    if (this.#isRepeat(occasion)) return 'repeated';
    if (this.#isStalled(occasion) || this.#isReportedEndless(occasion)) return 'notified';
    if (!this.#isMissed(index) && this.#isHeldUp(occasion)) return 'notified';
    if (this.#isOccasional(index)) return 'occasional';
    if (this.#takeRemainder(occasion)) return 'summarised';
    return this.#isUnfinished(occasion) ? 'unfinished' : undefined;
  }

  /** A pause drops times, and the pushes that another one of their branch replaces. The rest waits. */
  #isPaused(occasion: Occasion): boolean {
    const { kind, pauses, occasions } = this.#account;
    const covering = pauses.filter((pause) => isDuring(pause, occasion));
    if (kind === 'schedule') return occasion.runId === undefined && covering.length > 0;
    if (kind === 'files' || occasion.runId === undefined || occasion.execution !== undefined)
      return false;
    const replaces = (other: Occasion): boolean =>
      other.work === occasion.work &&
      other.id !== occasion.id &&
      other.runId !== undefined &&
      (other.answeredAt ?? Infinity) >= (occasion.answeredAt ?? occasion.at);
    return covering.some((pause) => occasions.some((one) => replaces(one) && isDuring(pause, one)));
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

  /** Returns the outage that never ends, if the cluster has reported it. */
  #reportedStall(): Outage | undefined {
    const last = this.#outages.at(-1);
    const isReported =
      last?.to === Infinity &&
      this.#notices.some((notice) => notice.trouble === 'stalled' && notice.at >= last.from);
    return isReported ? last : undefined;
  }

  /** Whether the cluster reported a permanent stall while this occasion was still open. */
  #isStalled({ at }: Occasion): boolean {
    const stall = this.#reportedStall();
    return (
      stall !== undefined &&
      !this.#successes.some((success) => at < success.at && success.at < stall.from)
    );
  }

  /** Whether the trigger was reported as stuck since its oldest hanging run started. */
  #isReportedEndless(occasion: Occasion): boolean {
    if (!isEndless(occasion)) return false;
    const { startedAt } = this.#account.occasions.find(isEndless)!;
    return this.#notices.some(({ isStuck, at }) => isStuck === true && at >= startedAt!);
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
        notice.about.commit === occasion.commit &&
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
   * occasions on both sides of it, up to the nearest that succeeded, or for a watch, that got a run.
   */
  #isHeldUp(occasion: Occasion): boolean {
    const isLost =
      hasFailed(occasion) && this.#outageAt(occasion.execution?.endedAt ?? 0) === undefined;
    if (isLost || this.#isRefused(occasion)) return false;
    const { kind } = this.#account;
    return this.#notices.some(({ trouble, about, at }) => {
      const applies = {
        blocked:
          (kind === 'schedule' || this.#isSuperseded(occasion)) && occasion.at - at < QUIET_MS,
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
      const proofs = trouble === 'unwatched' ? this.#started : this.#successes;
      return !proofs.some((proof) => from < proof.at && proof.at < to);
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
    if (kind !== 'schedule') return this.#isSuperseded(occasion);
    const end = hasFailed(occasion) ? this.#endOf(occasion) : Infinity;
    return occasions.some((other) => other.at > at && other.at <= end);
  }

  /** Whether `overlap: replace` may have cancelled a delivery or a file in favour of the same work. */
  #isSuperseded(occasion: Occasion): boolean {
    const { overlap, occasions } = this.#account;
    const { at, work, runId, execution } = occasion;
    if (overlap !== 'replace' || runId === undefined || execution?.end === 'running') return false;
    const later = occasions.filter(
      (other) =>
        other !== occasion &&
        (other.answeredAt ?? Infinity) >= at &&
        other.fetch !== 'failed' &&
        !this.#isRefused(other),
    );
    // A run that is not executing ends as soon as the next one replaces it.
    const next = later.filter((other) => other.runId && firedAt(other) > firedAt(occasion));
    const replacedAt = this.#committedBy(Math.min(...next.map(firedAt)));
    const end = hasFailed(occasion)
      ? this.#endOf(occasion)
      : Math.max(this.#endOf(occasion), replacedAt);
    return later.some((other) => other.work === work && other.at <= end);
  }

  /** Returns the latest time at which the run of an occasion may have been unfinished. */
  #endOf({ execution }: Occasion): number {
    if (execution === undefined) return -Infinity;
    return execution.end === 'running' ? Infinity : this.#committedBy(execution.endedAt);
  }

  /** Returns the span in which the cluster may have learnt that an occasion was lost, if it was. */
  #lostIn(occasion: Occasion): Period | undefined {
    const { at, runId, execution, fetch } = occasion;
    if (execution?.end === 'running') return undefined;
    if (fetch === 'started' && runId === undefined)
      return { from: at + FETCH_MS_MAX, to: Infinity };
    if (this.#ownTrouble(occasion) !== undefined) {
      const end = execution?.endedAt ?? firedAt(occasion);
      return { from: end - COMMIT_MS, to: this.#committedBy(end) };
    }
    const mayBeReplaced = this.#account.overlap === 'replace' && runId !== undefined;
    return mayBeReplaced ? { from: at, to: Infinity } : undefined;
  }

  /** Uses up one unnamed failure of a summary that was sent after this occasion was lost. */
  #takeRemainder(occasion: Occasion): boolean {
    const lost = this.#lostIn(occasion);
    const remainder =
      lost &&
      this.#remainders.find(
        ({ from, to, sentAt, count }) =>
          count > 0 && from <= lost.to && lost.from <= Math.min(to, sentAt),
      );
    if (remainder !== undefined) remainder.count -= 1;
    return remainder !== undefined;
  }

  /** Whether it was lost in a burst that was announced less than an hour ago. */
  #awaitsSummary(occasion: Occasion): boolean {
    const lost = this.#lostIn(occasion);
    return this.#notices.some(
      ({ opensBurst, at }) =>
        opensBurst === true && lost !== undefined && at <= lost.to && this.#now - at < BURST_MS,
    );
  }

  /** Whether it is too early to expect an ending. The workload then lets a day pass, and asks again. */
  #isUnfinished(occasion: Occasion): boolean {
    const { at, execution, fetch } = occasion;
    const { kind, overlap, occasions } = this.#account;
    if (isEndless(occasion)) return this.#now - occasion.startedAt! < ENDLESS_MS_MAX;
    if (this.#awaitsSummary(occasion)) return true;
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

function noticesOf(account: Account, sent: Notification): Notice[] {
  const { summary, unstarted } = sent;
  if (summary === undefined) return [noticeOf(account, sent) ?? []].flat();
  if (unstarted?.trigger !== account.name) return [];
  const at = sent.at - WALL_EPOCH_MS;
  const named = new Set(summary.named.map(({ occasion }) => occasion));
  return account.occasions
    .filter((one) => named.has(`${account.kind} ${one.id}`) && one.at <= at)
    .map((about) => {
      const trouble = hasFailed(about) ? 'failed' : 'blocked';
      return { trouble, at, about, times: undefined, isSummary: true };
    });
}

function remainderOf(
  { name }: Account,
  { summary, unstarted, at }: Notification,
): Remainder | undefined {
  if (summary === undefined || unstarted?.trigger !== name) return undefined;
  const from = summary.since - WALL_EPOCH_MS;
  const count = summary.count - summary.named.length;
  return { from, to: from + BURST_MS, sentAt: at - WALL_EPOCH_MS, count };
}

/** Returns undefined unless the notification reports trouble that concerns this trigger. */
function noticeOf({ name, kind, occasions }: Account, sent: Notification): Notice | undefined {
  const { event, run, unstarted, problem, burst } = sent;
  const notice = {
    at: sent.at - WALL_EPOCH_MS,
    about: run && occasions.find(({ runId }) => runId === run.id),
    times: undefined,
    opensBurst: burst !== undefined,
    isStuck: problem === 'stuck',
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
    // A redelivery has the ID of the attempt before it.
    about: occasions.findLast(
      ({ id, at }) => unstarted.occasion === `${kind} ${id}` && at <= notice.at + COMMIT_MS,
    ),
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

function isDuring({ from, to }: Period, { at, answeredAt = at + COMMIT_MS }: Occasion): boolean {
  return from <= answeredAt && at <= to;
}
