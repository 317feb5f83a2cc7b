/**
 * The leader's side of HTTP workers. It answers the calls of all nodes, and ends the claims of
 * workers that have gone silent. See src/features/http-workers/DESIGN.md.
 */
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { ITEMS_PER_ENTRY_MAX } from '../../../core/cell/spec/limits.ts';
import type { CellEvent, Command, Json } from '../../../core/cell/spec/types.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../../../core/cell/state/state.ts';
import { encodeValue } from '../../../core/cell/tables/values.ts';
import { mayReturn } from '../core/worker-claims.ts';
import { claimsOfWorker, registeredWorkers, workerOf } from '../core/registrations.ts';
import type { Fence } from '../../../core/lib/ids.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { holderOf } from '../../../core/lib/worker-ids.ts';
import type { Planner } from '../../../core/plan/planner.ts';
import { SkeinError, type ErrorCode } from '../../../errors.ts';
import type { Change } from '../../../records/access.ts';
import {
  WORKER_NAME,
  WORKERS_MAX,
  WORKERS_PER_TOKEN_MAX,
  type WorkerValue,
} from '../../../records/http-workers.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { run, wait, type Flow } from '../../../runtime/flow.ts';
import type { Duty, Holds } from '../../../runtime/leader/duties/duty.ts';
import type { WorkerView } from './api.ts';
import { readCall, type Call, type CallOf, type Replies } from './calls.ts';
import {
  ClaimCalls,
  claimOf,
  ownerProblem,
  type ClaimCallsInit,
  type DeskReplica,
} from './claim-calls.ts';
import { Polls } from './polls.ts';
import { Presence } from './presence.ts';
import { workerView } from './views.ts';

const REVIEW_EVERY_MS = 500;

/** Undefined makes the caller repeat its call, possibly at another leader. */
type Answer<Op extends Call['op'] = Call['op']> = Replies[Op] | SkeinError | undefined;

export interface WorkerDeskInit extends Pick<ClaimCallsInit, 'record' | 'couldKeep' | 'foundCell'> {
  readonly context: NodeContext;
  readonly replica: DeskReplica;
  planSoon(): void;
}

/** Returns an error if no further worker may register. Silent workers are never evicted for it. */
export function fullProblem(state: CellState, owner: string): SkeinError | undefined {
  const { size } = state.tables.workers.rows;
  if (size < WORKERS_PER_TOKEN_MAX) return undefined;
  const owned = [...registeredWorkers(state)].filter(([, one]) => one.owner === owner).length;
  if (size < WORKERS_MAX && (owner === '' || owned < WORKERS_PER_TOKEN_MAX)) return undefined;
  const limit = size < WORKERS_MAX ? `token ${owner} has ${owned}` : `the cluster has ${size}`;
  return new SkeinError(
    'LIMIT_EXCEEDED',
    `${limit} HTTP workers, which is the limit; remove silent ones with \`skein worker remove\`, and reuse a worker's ID when it restarts`,
  );
}

export class WorkerDesk implements Duty {
  /** It has no holds, because it claims modules only after a plan, and planning has its own. */
  readonly holds: Holds = {};
  readonly presence: Presence;
  readonly polls: Polls;
  readonly #context: NodeContext;
  readonly #replica: DeskReplica;
  readonly #claims: ClaimCalls;
  readonly #foundCell: WorkerDeskInit['foundCell'];
  /** The modules that were running on a worker when their run was imported from another cell. */
  readonly #carried = new Set<ModuleRecord>();
  /** The workers whose registration is being written. */
  readonly #registering = new Set<string>();
  #reviewedAt: number;

  constructor(init: WorkerDeskInit) {
    const { context, replica } = init;
    this.#context = context;
    this.#replica = replica;
    this.#foundCell = init.foundCell;
    this.#reviewedAt = context.now();
    const presence = new Presence(() => context.now());
    this.presence = presence;
    this.polls = new Polls({
      ...init,
      presence,
      release: (modules, reason) => this.#release(modules, reason),
    });
    this.#claims = new ClaimCalls({ ...init, presence });
    for (const { shared, summary, modules } of replica.state.runs.values())
      if (shared && !summary) for (const module of modules) this.#noteCarried(module);
  }

  get #state(): CellState {
    return this.#replica.state;
  }

  applied(events: readonly CellEvent[]): void {
    for (const event of events) {
      if (event.type !== 'module') continue;
      const module = moduleAt(this.#state, event.run, event.module);
      if (module !== undefined) this.#noteCarried(module);
    }
  }

  afterPlan(planner: Planner, stamp: number): void {
    this.polls.dispatch(planner, stamp);
  }

  isFinishing(fence: Fence): boolean {
    return this.presence.isFinishing(fence);
  }

  #noteCarried(module: ModuleRecord): void {
    if (module.run.shared && module.notBefore !== 0 && mayReturn(this.#state, module))
      this.#carried.add(module);
  }

  /** Returns how long ago a worker last polled, for explanations. */
  readonly polledAgoMs = (worker: string): number =>
    this.polls.has(worker) ? 0 : this.presence.polledAgoMs(worker);

  /** Answers a call. The caller has confirmed that this node's state is current. */
  call(argument: Json, done: (answer: Json | SkeinError | undefined) => void): void {
    const call = readCall(argument);
    if (typeof call === 'string') return done(new SkeinError('REQUEST_INVALID', call));
    if (this.#state.closedFor !== '') return done(undefined);
    run(this.#perform(call), { done: (answer) => done(answer as Json | SkeinError | undefined) });
  }

  *#perform(call: Call): Flow<Answer> {
    switch (call.op) {
      case 'register':
        return yield* this.#register(call);
      case 'list':
        return [...registeredWorkers(this.#state)]
          .filter(([, worker]) => call.owner === '' || worker.owner === call.owner)
          .sort(([a], [b]) => (a < b ? -1 : 1))
          .map(([id, worker]) => this.#view(id, worker));
      case 'get':
      case 'heartbeat':
      case 'remove':
      case 'poll':
      case 'abandon':
        return yield* this.#ofWorker(call);
      default:
        return yield* this.#claims.perform(call);
    }
  }

  *#ofWorker(call: CallOf<'get' | 'heartbeat' | 'remove' | 'poll' | 'abandon'>): Flow<Answer> {
    const { worker: id } = call;
    const { write, audit } = call.op === 'remove' ? call : {};
    const remove = (): Flow<Answer> =>
      this.#write({ type: 'delete', ...this.#row(id, write), row: '' }, audit);
    // The log answers a repeat with the first reply. Claims made since then must not be released.
    if (write !== undefined && this.#state.writes.has(write)) return yield* remove();
    const worker = workerOf(this.#state, id);
    if (worker === undefined) return this.#notFound(call);
    const problem = ownerProblem(id, worker, call.owner);
    if (problem !== undefined) return problem;
    switch (call.op) {
      case 'get':
        return this.#view(id, worker);
      case 'heartbeat':
        this.presence.heard(id);
        yield* this.#returnCarried(id);
        return this.#view(id, worker);
      case 'remove':
        this.#release(claimsOfWorker(this.#state, id), 'released');
        return yield* remove();
      case 'poll':
        this.presence.polled(id);
        yield* this.#returnCarried(id);
        if (workerOf(this.#state, id) === undefined) return undefined;
        return yield* wait<Answer<'poll'>>((done) => this.polls.add(call, done));
      case 'abandon':
        this.polls.abandon(call);
        return null;
    }
  }

  /** A cut-off node first commits its state, which may include an earlier attempt at a removal. */
  #notFound({ op, worker }: { op: Call['op']; worker: string }): SkeinError | undefined {
    if (
      op !== 'remove' ||
      this.#foundCell === undefined ||
      mutant(this.#context.init, 'uncommitted-removal-answered')
    )
      return new SkeinError('WORKER_NOT_FOUND', `no worker has the ID ${JSON.stringify(worker)}`);
    this.#foundCell();
    return undefined;
  }

  *#register(call: CallOf<'register'>): Flow<Answer<'register'>> {
    const { worker: id, owner, value, write, audit } = call;
    if (!WORKER_NAME.test(id))
      return new SkeinError(
        'REQUEST_INVALID',
        `a worker's ID must have 1 to 100 letters, digits or characters of _.:@-, and begin with a letter, a digit or _`,
      );
    if (this.#registering.has(id)) return undefined;
    const before = workerOf(this.#state, id);
    const problem =
      before === undefined ? fullProblem(this.#state, owner) : ownerProblem(id, before, owner);
    if (problem !== undefined) return problem;
    const registered = {
      ...value,
      owner: owner || (before?.owner ?? ''),
      registeredAt: before?.registeredAt ?? Math.floor(this.#replica.stamp()),
    };
    const text = encodeValue('workers', registered);
    const [first, ...others] = this.#state.tables.workers.rows.get(id) ?? [];
    for (const other of others)
      this.#replica.propose({ type: 'delete', ...this.#row(id), row: other.id });
    // On a cut-off node, an equal row may come from an entry that the majority will overwrite.
    const isInDoubt =
      this.#foundCell !== undefined && !mutant(this.#context.init, 'uncommitted-worker-answered');
    if (isInDoubt || first?.versions[0].value !== text) {
      this.#registering.add(id);
      const row = first?.id ?? '';
      const put = { type: 'put', ...this.#row(id, write), row, value: text } as const;
      const written = yield* this.#write(put, audit);
      this.#registering.delete(id);
      if (written !== null) return written;
    }
    this.presence.heard(id);
    // A resent call changes nothing, so a removal since its first copy stays in force.
    return this.#view(id, workerOf(this.#state, id) ?? registered);
  }

  /** The write ID keeps a second copy of the command from undoing a later one. */
  #row(
    key: string,
    write = this.#context.newWriteId(),
  ): Omit<Extract<Command, { type: 'delete' }>, 'type' | 'row'> {
    return { now: this.#replica.stamp(), table: 'workers', key, write };
  }

  *#write(
    command: CommandOf<'put' | 'delete'>,
    audit: Change | undefined,
  ): Flow<null | SkeinError | undefined> {
    const reply = yield* this.#claims.propose(
      audit === undefined ? command : { ...command, audit },
    );
    if (reply?.type !== 'error') return reply && null;
    return new SkeinError(reply.code as ErrorCode, reply.message);
  }

  /** Gives a worker back the claims that it had in a cell that has merged into this one. */
  *#returnCarried(worker: string): Flow {
    for (const module of this.#carried)
      if (module.nodeId === holderOf(worker)) {
        this.#carried.delete(module);
        yield* this.#claims.reinstate(module);
      }
  }

  #view(id: string, worker: WorkerValue): WorkerView {
    const agoMs = this.presence.heardAgoMs(id);
    return workerView(this.#state, id, worker, {
      isAlive: this.presence.isAlive(id, worker),
      lastSeenAt: agoMs === Infinity ? null : Math.round(this.#replica.logNow - agoMs),
      isPolling: this.polls.has(id),
    });
  }

  #release(modules: readonly ModuleRecord[], reason: 'lost' | 'released'): void {
    for (let from = 0; from < modules.length; from += ITEMS_PER_ENTRY_MAX) {
      const claims = modules.slice(from, from + ITEMS_PER_ENTRY_MAX).map(claimOf);
      this.#replica.propose({ type: 'release', now: this.#replica.stamp(), claims, reason });
    }
  }

  tick(): void {
    this.polls.tick();
    const sinceMs = this.#context.now() - this.#reviewedAt;
    if (sinceMs < REVIEW_EVERY_MS) return;
    this.#reviewedAt += sinceMs;
    // The process was paused or had no quorum, so it has not heard the workers' calls.
    if (sinceMs > 4 * REVIEW_EVERY_MS) this.presence.restart();
    const { lost, released } = this.presence.review(this.#state);
    this.#release(lost, 'lost');
    this.#release(released, 'released');
    this.#claims.logs.forgetEnded(this.#state);
    for (const module of this.#carried)
      if (!mayReturn(this.#state, module)) this.#carried.delete(module);
  }

  stop(): void {
    this.polls.stop();
  }
}
