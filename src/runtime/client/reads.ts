/**
 * Answers reads: from this node's own copy of the state where it has one that may be shown, else by asking the leader.
 * Never from a state before one that this node has shown already, nor, if somebody leads, from one that a restart has not
 * caught up with yet.
 */
import type { Json } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import { inTurns } from '../turns.ts';
import type { Gateway, GatewayDone } from './gateway.ts';
import { answerInSlices, type QueryContext } from './queries.ts';
import type { ReadFloor } from './read-floor.ts';
import type { ReadAnswer } from './request-desk.ts';

const READ_TIMEOUT_MS = 10_000;

export interface ReadsInit {
  readonly context: NodeContext;
  readonly floor: ReadFloor;
  readonly queryContext: QueryContext;
  gateway(): Gateway;
  replica(): Replica | undefined;
  /** The replica while its state may be shown, though it be a little behind. */
  current(): Replica | undefined;
  hasLeader(): boolean;
}

export class Reads {
  readonly #init: ReadsInit;

  constructor(init: ReadsInit) {
    this.#init = init;
  }

  /** @param strong the answer must hold all that was committed before it was asked for: the leader is asked. */
  read(query: string, argument: Json, strong: boolean, done: GatewayDone<Json>): void {
    const { context, floor } = this.#init;
    const copy = strong || context.stopped ? undefined : this.#init.current();
    const isOld = copy?.caughtUp === false && this.#init.hasLeader();
    const replica = isOld ? undefined : copy;
    if (replica !== undefined && replica.appliedIndex >= floor.of(replica.cell)) {
      floor.raise(replica.cell, replica.appliedIndex);
      this.#answerFrom(replica, query, argument, ({ value }) =>
        context.defer(() => (value instanceof SkeinError ? done(value) : done(undefined, value))),
      );
      return;
    }
    this.#init.gateway().read(query, argument, strong || isOld, READ_TIMEOUT_MS, done);
  }

  /** Answers what another node asks; `done` gets undefined when this one cannot tell. */
  answer(
    query: string,
    argument: Json,
    strong: boolean,
    done: (answer: ReadAnswer | undefined) => void,
  ): void {
    const replica = this.#init.replica();
    if (replica === undefined || replica.state.cellId === '') {
      done(undefined);
      return;
    }
    if (!strong) {
      this.#answerFrom(replica, query, argument, done);
      return;
    }
    replica.readIndex((index) => {
      if (index === undefined) done(undefined);
      else this.#answerFrom(replica, query, argument, done);
    });
  }

  /** In as many turns as it takes. */
  #answerFrom(
    { state, appliedIndex: index }: Replica,
    query: string,
    argument: Json,
    done: (answer: ReadAnswer) => void,
  ): void {
    const { context, queryContext } = this.#init;
    inTurns(
      context,
      (slice) => answerInSlices(state, queryContext, query, argument, slice),
      (value) => done({ index, value }),
      () => done({ index, value: new SkeinError('NODE_STOPPING', 'the node stops') }),
    );
  }
}
