/**
 * The workload of `--triggers`: schedules, a webhook and a watched directory, on a cluster that
 * nobody looks after. It records what should run, and requires an ending for all of it (L27).
 *
 * @invariant S125 With `--triggers`, a module runs only for a time, delivery or file that was due,
 *   and each has one run.
 * @invariant L27 Every time, delivery or file that should start a run ends in a success, a user's
 *   decision or a notification.
 */
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { WriteRequest } from '../../../src/protocol/messages.ts';
import { eventNames } from '../../../src/records/automation/notifications.ts';
import type { TriggerSettings } from '../../../src/records/automation/trigger.ts';
import { urlOf } from '../../checkers/automation/notifications.ts';
import {
  judge,
  type Account,
  type Outage,
  type Verdict,
} from '../../checkers/automation/silence.ts';
import type { Cluster } from '../../cluster.ts';
import { WALL_EPOCH_MS } from '../../kernel/machine-clock.ts';
import type { Prng } from '../../kernel/prng.ts';
import type { ExecutionRecord } from '../../ledger.ts';
import { every } from '../../ports/schedule.ts';
import { ScriptEnded } from '../../runner/stage.ts';
import type { SimNode } from '../../sim-node.ts';
import { addReceiver } from '../notifying.ts';
import { setSecret } from '../secrets.ts';
import { TriggerClient } from '../triggering.ts';
import { deliver, drawPush } from './deliveries.ts';
import { Inbox, POLL_MS } from './inbox.ts';
import { FINITE_JOBS, OCCASION_VARIABLE, runOf, type Job, type Trigger } from './jobs.ts';
import { PERIOD_UNIT_MS, type UnattendedMix } from './mix.ts';

const RECEIVER = 'ops';
/** The events of a receiver that was added without `--on`. */
const DEFAULT_EVENTS = eventNames.filter((name) => name !== 'success');
/** The mean interval between two deliveries, and between two files. */
const ARRIVAL_EVERY_MS = 20_000;
/** The time allowed for the last endings. It covers the alerts' delays and a queue of slow jobs. */
const ENDINGS_MS = 600_000;
const JUDGE_EVERY_MS = 15_000;
const SET_UP_MS = 60_000;

const WEBHOOK = {
  provider: 'github',
  secret: 'A',
  events: [],
  branches: [],
  tags: [],
  payload: '',
  params: {},
  fetches: true,
} as const;
const DIRECTORY = {
  path: '/inbox',
  glob: ['*'],
  settledMs: 1000,
  pollMs: POLL_MS,
  param: 'file',
  labels: [],
} as const;

export interface Schedule extends Trigger {
  readonly on: Partial<TriggerSettings>;
  readonly periodMs: number;
  /** The virtual time of the first occasion that is not in `occasions` yet. */
  nextAt: number;
}

export class Unattended {
  readonly schedules: readonly Schedule[];
  readonly triggers: readonly Trigger[];
  readonly webhook: Trigger;
  readonly inbox: Inbox;
  readonly outages: Outage[] = [];
  readonly client = new TriggerClient();
  readonly #cluster: Cluster;
  readonly #random: Prng;
  /** Incremented to end the current stream of deliveries and files. */
  #stream = 0;

  /** Adds the receiver and the triggers to a cluster that has formed. */
  constructor(cluster: Cluster, { schedules, webhook, files }: UnattendedMix, random: Prng) {
    this.#cluster = cluster;
    this.#random = random;
    this.#await('the current level', () => cluster.leader()?.replica?.state.level === LEVEL);
    this.write(addReceiver(cluster.leader()!, RECEIVER, DEFAULT_EVENTS));
    this.write(setSecret(cluster.leader()!, WEBHOOK.secret, 1));
    // Starting just after a possible time leaves no doubt about which time is the first.
    this.run(PERIOD_UNIT_MS - (cluster.kernel.now % PERIOD_UNIT_MS) + 1);
    this.schedules = schedules.map(({ periodMs, overlap, catchUpMs }, index) => {
      const on = { schedule: [every(periodMs, String(index))], overlap, catchUpMs };
      const nextAt = Math.ceil(cluster.kernel.now / periodMs) * periodMs;
      return {
        ...this.#add(`schedule${index + 1}`, 'schedule', on),
        on,
        periodMs,
        catchUpMs,
        nextAt,
      };
    });
    this.webhook = this.#add('hook', 'webhook', {
      overlap: webhook.overlap,
      webhook: { ...WEBHOOK, runsMax: webhook.runsMax },
    });
    const watched = this.#add('inbox', 'files', {
      overlap: files.overlap,
      files: { ...DIRECTORY, node: random.pick(cluster.nodes).id },
    });
    this.triggers = [...this.schedules, this.webhook, watched];
    this.inbox = new Inbox(cluster, watched);
    for (const node of cluster.nodes) this.inbox.attach(node);
    const others = cluster.ledger.onStarted;
    cluster.ledger.onStarted = (execution, record) => {
      others?.(execution, record);
      this.#started(execution, record);
    };
  }

  /** @throws ScriptEnded after a violation. */
  run(ms: number): void {
    if (!this.#cluster.run(ms)) throw new ScriptEnded();
  }

  /** Sends a request to the leader, if there is one. */
  write(request: WriteRequest, done?: () => void): void {
    const incarnation = this.#cluster.leader()?.incarnation;
    incarnation?.process.run(() =>
      incarnation.runtime.write(request, (error) => error ?? done?.()),
    );
  }

  /** Changes what a schedule runs, and keeps its times. */
  edit(node: SimNode, { name, id, on }: Schedule, job: Job): void {
    this.#cluster.line('world', `the job of ${name} is now ${job}`);
    this.client.put(node, name, on, runOf(name, job), id);
  }

  startArrivals(): void {
    const [cluster, random, stream] = [this.#cluster, this.#random, ++this.#stream];
    const repeat = (arrive: () => void): void =>
      void cluster.kernel.after(random.exponential(ARRIVAL_EVERY_MS), undefined, () => {
        if (stream !== this.#stream) return;
        arrive();
        repeat(arrive);
      });
    repeat(() => deliver(cluster, random.pick(cluster.nodes), this.webhook, drawPush(random)));
    repeat(() => this.inbox.write(random.pick(FINITE_JOBS)));
  }

  stopArrivals(): void {
    this.#stream += 1;
  }

  /** Requires an ending for everything that was due by `dueBy`. Whatever is broken stays broken. */
  finish(dueBy: number, withinMs = ENDINGS_MS): Verdict['endings'] {
    const { kernel, receivers } = this.#cluster;
    const deadline = kernel.now + withinMs;
    this.stopArrivals();
    for (;;) {
      this.run(JUDGE_EVERY_MS);
      for (const schedule of this.schedules) listTimes(schedule, kernel.now);
      const accepted = receivers.accepted(urlOf(RECEIVER));
      const { endings, silence } = judge(this.triggers, this.outages, accepted, dueBy, kernel.now);
      if (silence === undefined) return endings;
      if (kernel.now < deadline) continue;
      this.#cluster.report('L27', silence);
      throw new ScriptEnded();
    }
  }

  #add(
    name: string,
    kind: Account['kind'],
    on: Partial<TriggerSettings> & Pick<Account, 'overlap'>,
  ): Trigger {
    const leader = this.#cluster.leader()!;
    const row = () => leader.replica?.state.tables.triggers.rows.get(name)?.[0];
    this.client.put(leader, name, on, runOf(name, 'quick'));
    this.#await(`trigger ${name}`, () => row() !== undefined);
    const { id, versions } = row()!;
    const { overlap } = on;
    return { name, kind, overlap, id, version: versions[0].id, occasions: [], pauses: [] };
  }

  #await(what: string, done: () => boolean): void {
    if (this.#cluster.runUntil(done, SET_UP_MS)) return;
    this.#cluster.report('L9', `a healthy cluster did not have ${what} after ${SET_UP_MS} ms`);
    throw new ScriptEnded();
  }

  #started({ trigger, spec, runId }: Execution, execution: ExecutionRecord): void {
    const schedule = this.schedules.find(({ name }) => name === trigger?.name);
    if (schedule !== undefined) listTimes(schedule, execution.startedAt);
    const id = schedule === undefined ? spec.env[OCCASION_VARIABLE] : String(trigger!.time);
    const occasion = this.triggers
      .find(({ name }) => name === trigger?.name)
      ?.occasions.findLast((one) => one.id === id);
    if (occasion === undefined)
      return this.#cluster.report('S125', `run ${runId} is for ${id}, which was never due`);
    if ((occasion.runId ?? runId) !== runId)
      return this.#cluster.report('S125', `${id} started both run ${occasion.runId} and ${runId}`);
    // The reply for a second run replaces `runId`, so the earlier execution is compared too.
    const { ledger } = this.#cluster;
    const earlier = occasion.execution?.runId ?? runId;
    if (ledger.canonicalId(earlier) !== ledger.canonicalId(runId))
      return this.#cluster.report('S125', `${id} started both run ${earlier} and ${runId}`);
    occasion.startedAt ??= execution.startedAt;
    Object.assign(occasion, { runId, execution, timeoutMs: spec.timeoutMs || Infinity });
  }
}

/** Adds the times up to `now` to the occasions of a schedule. */
function listTimes(schedule: Schedule, now: number): void {
  for (; schedule.nextAt <= now; schedule.nextAt += schedule.periodMs) {
    const at = schedule.nextAt;
    schedule.occasions.push({ id: String(WALL_EPOCH_MS + at), work: '', at, isOwed: true });
  }
}
