/**
 * Serves reads from the local replica if it is usable, and from the leader otherwise. A read never
 * returns a state older than one that this node already returned. While there is a leader, it also
 * avoids a replica that is still catching up after a restart.
 */
import type { Json } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import { inTurns } from '../turns.ts';
import type { Gateway, GatewayDone } from './gateway.ts';
import { type AnyAnswer, answerInSlices, answerLazily, queryNamed } from './queries.ts';
import type { QueryContext } from './queries/query.ts';
import type { ReadFloor } from './read-floor.ts';
import type { ReadAnswer } from './request-handler.ts';
import { WORKER_QUERY } from '../../features/http-workers/runtime/calls.ts';
import type { WorkerDesk } from '../../features/http-workers/runtime/desk.ts';
import type { PackAccess } from '../packs/pack-store.ts';
import { withPacks } from '../packs/filled.ts';
import { run, wait, type Flow } from '../flow.ts';
import type { LoadedPacks } from '../../core/cell/state/packs/contents.ts';
import type { CutOff } from '../takeover/cut-off.ts';
import type { StateBlobAccess } from '../blobs/state-blobs.ts';

const READ_TIMEOUT_MS = 10_000;
/** How long a large read waits for the local replica, and how often it checks. */
const REPLICA_WAIT_MS = 2000;
const REPLICA_POLL_MS = 10;

type Source = Pick<Replica, 'state' | 'appliedIndex'>;

interface Question {
  readonly query: string;
  readonly argument: Json;
  readonly mayBeLazy: boolean;
}

export interface ReadsInit {
  readonly context: NodeContext;
  readonly floor: ReadFloor;
  readonly queryContext: QueryContext;
  readonly cutOff: Pick<CutOff, 'known' | 'workers'>;
  packs(): PackAccess;
  readonly stateBlobs: StateBlobAccess;
  gateway(): Gateway;
  replica(): Replica | undefined;
  /** Returns the replica if its state may be served, even if it is slightly stale. */
  current(): Replica | undefined;
  hasLeader(): boolean;
  /** Returns the desk for HTTP workers if this node is the leader. */
  workers(): Pick<WorkerDesk, 'call'> | undefined;
}

export class Reads {
  readonly #init: ReadsInit;

  constructor(init: ReadsInit) {
    this.#init = init;
  }

  /**
   * Answers a query from a client of this node.
   * @param strong Whether the response must reflect everything committed before the request. Strong
   * reads go to the leader.
   * @param mayBeLazy Whether the caller takes a `LazyAnswer`, and closes it.
   */
  read(
    query: string,
    argument: Json,
    strong: boolean,
    done: GatewayDone<Exclude<AnyAnswer, SkeinError>>,
    mayBeLazy = false,
  ): void {
    const { context, floor } = this.#init;
    const copy = strong ? undefined : this.#copy();
    const isOld = copy?.caughtUp === false && this.#init.hasLeader();
    const replica = isOld ? undefined : copy;
    if (replica !== undefined && replica.appliedIndex >= floor.of(replica.cell)) {
      floor.raise(replica.cell, replica.appliedIndex);
      this.#answerFrom(replica, { query, argument, mayBeLazy }, ({ index, value }) => {
        // A query that had to wait for packs saw a later state.
        if (replica === this.#init.replica()) floor.raise(replica.cell, index);
        context.defer(() => (value instanceof SkeinError ? done(value) : done(undefined, value)));
      });
      return;
    }
    this.#init.gateway().read(query, argument, strong || isOld, READ_TIMEOUT_MS, done);
  }

  /**
   * Waits briefly until the local replica has applied all that this node has read from the leader.
   * That costs both nodes less than sending a large answer.
   */
  awaitReplica(done: () => void): void {
    const { context, floor } = this.#init;
    const deadline = context.now() + REPLICA_WAIT_MS;
    const forget = context.onStop(done);
    const check = (): void => {
      const replica = this.#copy();
      const isBehind = replica?.caughtUp === true && replica.appliedIndex < floor.of(replica.cell);
      if (isBehind && context.now() < deadline) return void context.after(REPLICA_POLL_MS, check);
      forget();
      done();
    };
    check();
  }

  #copy(): Replica | undefined {
    const { context, cutOff } = this.#init;
    return context.stopped || cutOff.known !== undefined ? undefined : this.#init.current();
  }

  /** Answers another node's read. `done` receives undefined if this node cannot answer. */
  answer(
    query: string,
    argument: Json,
    strong: boolean,
    done: (answer: ReadAnswer | undefined) => void,
    mayBeLazy = false,
  ): void {
    const question = { query, argument, mayBeLazy };
    const { known, workers } = this.#init.cutOff;
    if (known !== undefined && !strong) {
      // The state may include uncommitted entries, so its index must not raise any read floor.
      const source: Source = { state: known.state, appliedIndex: 0 };
      const later: typeof done = (answer) => this.#init.context.defer(() => done(answer));
      if (query === WORKER_QUERY) this.#callWorkers(workers, source, argument, later);
      else this.#answerFrom(source, question, later);
      return;
    }
    const replica = this.#init.replica();
    if (replica === undefined || replica.state.cellId === '') {
      done(undefined);
      return;
    }
    // The sender of a worker's call may still take this node for a stand-in.
    if (!strong && query !== WORKER_QUERY) {
      this.#answerFrom(replica, question, done);
      return;
    }
    replica.readIndex((index) => {
      if (index === undefined) done(undefined);
      else if (query === WORKER_QUERY)
        this.#callWorkers(this.#init.workers(), replica, argument, done);
      else this.#answerFrom(replica, question, done);
    });
  }

  #callWorkers(
    workers: ReturnType<ReadsInit['workers']>,
    replica: Source,
    call: Json,
    done: (answer: ReadAnswer | undefined) => void,
  ): void {
    if (workers === undefined) return done(undefined);
    workers.call(call, (value) =>
      done(value === undefined ? undefined : { index: replica.appliedIndex, value }),
    );
  }

  /** Answers a query from the replica, over as many event loop turns as needed. */
  #answerFrom(
    replica: Source,
    { query, argument, mayBeLazy }: Question,
    done: (answer: ReadAnswer) => void,
  ): void {
    const { context, queryContext, stateBlobs } = this.#init;
    const answerQuery = mayBeLazy ? answerLazily : answerInSlices;
    let index = replica.appliedIndex;
    const ask = (packs: LoadedPacks): Flow<AnyAnswer> =>
      wait((answered) => {
        index = replica.appliedIndex;
        inTurns<AnyAnswer>(
          context,
          (slice) => answerQuery(replica.state, queryContext, query, argument, slice, packs),
          answered,
          () => answered(new SkeinError('NODE_STOPPING', 'the node is shutting down')),
        );
      });
    const packs = this.#init.packs();
    function* answer(): Flow<AnyAnswer> {
      const value = yield* withPacks(packs, ask);
      const row = queryNamed(query);
      if (value instanceof SkeinError || row?.complete === undefined) return value;
      return (yield* row.complete(replica.state, argument, value, stateBlobs)) as Json;
    }
    run(answer(), { done: (value) => done({ index, value }) });
  }
}
