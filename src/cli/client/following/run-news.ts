/** The one follower of a run. It owns the event stream and the timers, and commands print its news. */
import { EventEmitter, on } from 'node:events';
import type { Client } from '../../../client/client.ts';
import type { RunEventJson, RunProgressJson } from '../../../http/views/events.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import {
  isCheckDue,
  PLACEMENT_CHECK_MS,
  stallReason,
  type StallReason,
} from '../waits/stall-reason.ts';
import { OutageWatch } from './outage-watch.ts';
import type { LogFollower } from './run-logs.ts';
import type { RunTracker, Transition } from './tracker.ts';

/** The interval between requests for the run's progress. */
const PROGRESS_CHECK_MS = 2000;

export type RunNews =
  /** `transition` is undefined unless the event has changed a module. */
  | { type: 'changed'; event: RunEventJson; transition: Transition | undefined }
  | Stall
  /** `notice` is '' once the outage is over. `isNews` is false if only a countdown has changed. */
  | { type: 'outage'; notice: string; isNews: boolean }
  | { type: 'progress'; report: RunProgressJson }
  | { type: 'ended'; final: RunJson };

/** The run has ready modules, but no running ones. */
export interface Stall {
  type: 'stalled';
  /** Undefined if the node could not say. */
  reason: StallReason | undefined;
  /** Whether the previous check found the run stalled too. */
  isLasting: boolean;
  /** Whether the stall has lasted for `stallTimeoutMs`. */
  hasTimedOut: boolean;
}

export interface Following {
  /** Is updated with each event and each report of progress, before that is yielded. */
  readonly tracker: RunTracker;
  /** Learns which modules start and end. The caller reads the remaining logs after `ended`. */
  readonly logs: LogFollower | undefined;
  readonly signal: AbortSignal;
  /** Whether to request the `result` of each module that finishes. */
  readonly withResults: boolean;
  readonly withOutages: boolean;
  readonly withProgress: boolean;
  /** Set to check for a stall at the start, and not only after the first interval. */
  readonly expectsStall?: boolean;
  /** @default no timeout */
  readonly stallTimeoutMs?: number | undefined;
  /** Adds advice to the reason for a stall. */
  readonly advise?: (reason: StallReason) => Promise<StallReason>;
}

/** What the stream and the timers have found, before it is applied to the tracker. */
type Finding = Exclude<RunNews, { type: 'changed' }> | { type: 'event'; event: RunEventJson };

/** Yields the news of a run. The last is `ended`, unless the signal aborts first. */
export async function* runNews(
  client: Client,
  following: Following,
): AsyncGenerator<RunNews, void, void> {
  const { tracker, logs } = following;
  const stop = new AbortController();
  const signal = AbortSignal.any([following.signal, stop.signal]);
  const inbox = new EventEmitter();
  const findings = on(inbox, 'finding', { close: ['end'] }) as AsyncIterable<[Finding]>;
  const post = (finding: Finding): void => void inbox.emit('finding', finding);

  const outages = new OutageWatch(client, (notice, isNews) =>
    post({ type: 'outage', notice, isNews }),
  );
  const stalls = new StallCheck(client, { ...following, signal }, post);
  const checkStall = withoutOverlap(() => stalls.check());
  const askProgress = withoutOverlap(async () => {
    if (tracker.counts.running === 0) return;
    const input = { run: tracker.runId, signal, isOptional: true } as const;
    post({ type: 'progress', report: await client.call('GET /api/v1/runs/{run}/progress', input) });
  });
  const stallCheckMs = Math.min(PLACEMENT_CHECK_MS, following.stallTimeoutMs ?? Infinity);
  const timers = [setInterval(checkStall, stallCheckMs)];
  if (following.withProgress) timers.push(setInterval(askProgress, PROGRESS_CHECK_MS));
  if (following.withOutages) outages.start();
  if (following.expectsStall === true) checkStall();

  const readEvents = async (): Promise<void> => {
    const events = client.runEvents(tracker.runId, signal, following.withResults);
    for await (const { event, data } of events) {
      outages.heard();
      if (event === 'final') post({ type: 'ended', final: JSON.parse(data) as RunJson });
      else post({ type: 'event', event: JSON.parse(data) as RunEventJson });
    }
  };
  readEvents().then(
    () => inbox.emit('end'),
    (error: unknown) => stop.signal.aborted || inbox.emit('error', error),
  );

  try {
    for await (const [finding] of findings) {
      if (finding.type === 'ended') return yield finding;
      if (following.signal.aborted) return;
      if (finding.type === 'progress') tracker.setProgress(finding.report);
      // Work has begun since the reason was requested.
      if (finding.type === 'stalled' && tracker.counts.running > 0) continue;
      if (finding.type !== 'event') {
        yield finding;
        continue;
      }
      const { event } = finding;
      if (event.type === 'module') logs?.onModuleEvent(event);
      const transition = tracker.apply(event);
      if (transition !== undefined) stalls.noteChange();
      yield { type: 'changed', event, transition };
    }
  } finally {
    stop.abort();
    for (const timer of timers) clearInterval(timer);
    outages.stop();
    logs?.stop();
  }
}

/** Returns a function that starts a poll unless one is in progress. The next poll makes up for an error. */
function withoutOverlap(poll: () => Promise<void>): () => void {
  let isPolling = false;
  return () => {
    if (isPolling) return;
    isPolling = true;
    void poll()
      .catch(() => undefined)
      .then(() => (isPolling = false));
  };
}

class StallCheck {
  readonly #client: Client;
  readonly #following: Following;
  readonly #post: (stall: Stall) => void;
  #idleSince = Date.now();
  #idleChecks = 0;

  constructor(client: Client, following: Following, post: (stall: Stall) => void) {
    this.#client = client;
    this.#following = following;
    this.#post = post;
  }

  noteChange(): void {
    this.#idleSince = Date.now();
  }

  async check(): Promise<void> {
    const { tracker, signal, advise } = this.#following;
    const { running, ready } = tracker.counts;
    if (running > 0 || ready === 0) {
      this.noteChange();
      this.#idleChecks = 0;
      return;
    }
    this.#idleChecks += 1;
    if (!isCheckDue(this.#idleChecks) && !this.#hasTimedOut) return;
    const reason = await stallReason(this.#client, tracker.runId, signal).then(
      advise,
      () => undefined,
    );
    const isLasting = this.#idleChecks > 1;
    this.#post({ type: 'stalled', reason, isLasting, hasTimedOut: this.#hasTimedOut });
  }

  get #hasTimedOut(): boolean {
    return Date.now() - this.#idleSince >= (this.#following.stallTimeoutMs ?? Infinity);
  }
}
