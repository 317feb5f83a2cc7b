/**
 * The table of queries. A query is answered from a cell's state as JSON, for this node or for one
 * that forwarded it. Nodes of other versions send the same names, so never rename one.
 */
import { pinnedImages } from '../../core/cell/images/pins.ts';
import { type CarriedClaim, placeClaims } from '../../core/cell/rules/partitions/carried-claims.ts';
import type { Json } from '../../core/cell/spec/types.ts';
import type { LoadedPacks } from '../../core/cell/state/packs/contents.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { sleeperOf } from '../../core/cell/tables/sleepers.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import { type Slice, runToCompletion } from '../../core/lib/slice.ts';
import { Explainer } from '../../core/plan/explain/explain.ts';
import { workLoss } from '../../core/plan/explain/loss.ts';
import { SkeinError } from '../../errors.ts';
import type { Answer } from '../../records/automation/wait.ts';
import { answerNeeds, type NeedsClock } from '../blobs/needs.ts';
import { blobHolders } from '../blobs/offline-holders.ts';
import { imageHistory } from '../images/history.ts';
import { listSecrets } from '../secrets/list-secrets.ts';
import { triggerSecret } from '../secrets/trigger-secrets.ts';
import { sealedWith } from '../secrets/sealed-rows.ts';
import { recordedAnswer } from '../waits/views.ts';
import { type AuditFilter, listAudit, listTokens } from './access-queries.ts';
import { type SeenRun, answerRemovedRuns } from './events/removed-runs.ts';
import {
  type Final,
  type Query,
  type QueryContext,
  fields,
  listOf,
  nothing,
  query,
  text,
  textOrNull,
  unchecked,
} from './queries/query.ts';
import { runQueries } from './queries/runs.ts';
import { type RowFilter, listRows } from './tables.ts';
import { activity } from './views/activity.ts';
import { queueExplanation } from './views/queue-groups.ts';
import { queueView } from './views/queue-view.ts';
import { nodeWork } from './views/views.ts';
import { acceptedWrites } from './write-ids.ts';
import { historyQueries } from '../../features/history/runtime/queries.ts';
import { notificationQueries } from '../../features/notifications/runtime/queries.ts';
import { repositoryQueries } from '../../features/repositories/runtime/queries.ts';
import { triggerQueries } from '../../features/triggers/runtime/queries.ts';
import { offlineNodes } from '../../core/cell/rules/joined-nodes.ts';
import { grantedFenceMs, wantedFenceMs } from '../../core/cell/tables/fence-timeout.ts';
import { LazyAnswer } from './views/lazy-answer.ts';
import { activeRuns } from './views/active-runs.ts';
import { queueCounts } from './views/task-counts.ts';
import { pauseOfTask } from '../../core/cell/state/scheduling/task-queues.ts';
import { supports } from '../../core/cell/spec/level.ts';
import {
  countWaitingJobs,
  hasWaitingJobs,
  unstartedRunsOf,
} from '../../core/cell/rules/backlog/cancel.ts';

const internal = { isInternal: true } as const;

const queries = {
  ...runQueries,
  ...triggerQueries,
  ...repositoryQueries,
  ...notificationQueries,
  ...historyQueries,
  answer: query(fields({ run: text, verb: unchecked<Answer['verb']>, name: text }), recordedAnswer),
  removedRuns: query(unchecked<readonly SeenRun[]>, answerRemovedRuns),
  counts: query(nothing, ({ runs, finished }) => ({
    live: runs.size - finished.size,
    finished: finished.size,
  })),
  fenceTimeout: query(nothing, (state) => ({
    wantedMs: wantedFenceMs(state),
    grantedMs: grantedFenceMs(state),
    offline: offlineNodes(state).map(({ name }) => name),
  })),
  queue: query(nothing, (state, _, { context }) => {
    const { now = 0, wall } = context();
    return queueView(state, now, wall);
  }),
  queueCounts: query(nothing, (state, _, { context }) => {
    const { now = state.now, wall } = context();
    return queueCounts(state, now, wall);
  }),
  /** Without `acceptedBy`, it is about all jobs, and returns the log time that selects them. */
  waitingJobs: query(
    fields<{ task: string; acceptedBy?: number }>({ task: text }),
    (state, { task, acceptedBy: given }) => {
      const selection = { task, acceptedBy: typeof given === 'number' ? given : state.now };
      const count =
        hasWaitingJobs(state, selection) && Math.max(1, countWaitingJobs(state, selection));
      // The jobs that are claimed ahead are left to `cancelRuns`, which level 10 lacks.
      const unstarted =
        count === false && supports(state.level, 'selectedRuns')
          ? unstartedRunsOf(state, selection).map(({ runId }) => runId)
          : undefined;
      return {
        acceptedBy: selection.acceptedBy,
        count: count || 0,
        ...(unstarted && { unstarted: unstarted.toReversed(), at: state.now }),
      };
    },
  ),
  taskPause: query(text, pauseOfTask),
  explainQueue: query(nothing, (state, _, { context, slice }) => {
    const known = context();
    const wall = known.wall ?? known.now ?? state.now;
    return queueExplanation(state, new Explainer(state, known), wall, slice);
  }),
  activeRuns: query(listOf(text), (state, runs, { context, slice }) =>
    activeRuns(state, runs, context(), slice),
  ),

  activity: query(nothing, (state, _, { context, slice }) => {
    const { now = state.now, leaders = [] } = context();
    return activity(state, now, leaders, slice);
  }),
  nodeWork: query(text, nodeWork),
  nodeLoss: query(text, (state, node, { slice }) => workLoss(state, node as NodeId, slice)),
  wakeAddress: query(
    text,
    (state, node) => sleeperOf(state, node as NodeId)?.wakeable?.address ?? null,
  ),
  placeClaims: query(
    fields({ node: text, claims: listOf(unchecked<CarriedClaim | null>) }),
    (state, { node, claims }) => placeClaims(state, node as NodeId, claims.filter(isClaim)),
    internal,
  ),

  blobHolders: query(text, (state, cid, { slice }) => blobHolders(state, cid as Cid, slice)),
  blobNeeds: query(unchecked<Json>, (state, cids, { context }) =>
    answerNeeds(state, cids, needsClock(state, context)),
  ),
  blobOwners: query(unchecked<Json>, (state, cids, { context }) =>
    answerNeeds(state, cids, needsClock(state, context), true),
  ),
  imageHistory: query(fields({ name: text, arch: text, answered: listOf(text) }), imageHistory),
  pinnedImages: query(nothing, pinnedImages),

  acceptedWrites: query(text, acceptedWrites),
  rows: query(fields<RowFilter>({ table: text }), listRows),
  tokensWithLimits: query(textOrNull, listTokens),
  audit: query(fields<Partial<AuditFilter>>({}), listAudit),
  secrets: query(textOrNull, listSecrets),
  triggerSecret: query(
    fields({ secret: text, name: text, id: text, version: text }),
    triggerSecret,
  ),
  sealedWith: query(listOf(text), sealedWith, internal),
};

function needsClock(state: CellState, context: QueryContext): NeedsClock {
  const known = context();
  const { now = state.now, ageOf = (finishedAt) => now - finishedAt, leaptMs = 0 } = known;
  return { now, ageOf, leaptMs, isCutOff: known.isCutOff === true };
}

export type QueryName = keyof typeof queries;
type Answering<Name extends QueryName> = (typeof queries)[Name]['answer'];
export type ArgumentOf<Name extends QueryName> = Parameters<Answering<Name>>[1];
/** What a query's row returns, which may be a `LazyAnswer`. */
export type RowAnswerOf<Name extends QueryName> = Exclude<
  Final<ReturnType<Answering<Name>>>,
  SkeinError
>;
type WholeOf<Result> = Result extends { whole(slice: Slice): Generator<undefined, infer Whole> }
  ? Whole
  : Result;
export type AnswerOf<Name extends QueryName> = WholeOf<RowAnswerOf<Name>>;
/** The answer of any query. */
export type AnyAnswer = Json | SkeinError | LazyAnswer<any, any>;

/** Answers a query from the local replica if possible, or from the leader if `strong` is set. */
export type Read = <Name extends QueryName>(
  name: Name,
  argument: ArgumentOf<Name>,
  strong: boolean,
  done: (error: SkeinError | undefined, answer?: AnswerOf<Name>) => void,
) => void;

/** Returns the row of a query, or undefined if this version does not know the name. */
export function queryNamed(name: string): Query<any, unknown> | undefined {
  return Object.hasOwn(queries, name) ? queries[name as QueryName] : undefined;
}

/** Answers a query. Queries that list all modules of a run yield between slices of work. */
export function* answerInSlices(
  state: CellState,
  context: QueryContext,
  name: string,
  argument: Json,
  slice: Slice,
  packs: LoadedPacks = new Map(),
): Generator<undefined, Json | SkeinError> {
  const answer = yield* answerLazily(state, context, name, argument, slice, packs);
  return answer instanceof LazyAnswer ? ((yield* answer.whole(slice)) as Json) : answer;
}

/** The same, but leaves a `LazyAnswer` to the caller. */
export function* answerLazily(
  state: CellState,
  context: QueryContext,
  name: string,
  argument: Json,
  slice: Slice,
  packs: LoadedPacks,
): Generator<undefined, AnyAnswer> {
  const row = queryNamed(name);
  if (row === undefined) return new SkeinError('REQUEST_INVALID', `unknown query ${name}`);
  if (!row.argument(argument))
    return new SkeinError('REQUEST_INVALID', `the argument of the query ${name} is not valid`);
  const result = row.answer(state, argument, { context: notBefore(state, context), slice, packs });
  return (isGenerator(result) ? yield* result : result) as AnyAnswer;
}

/**
 * Keeps the time of a query from preceding the state that answers it. A cut-off node answers from its
 * whole log, while its replica, which supplies the time, may have applied nothing since a restart.
 */
function notBefore(state: CellState, context: QueryContext): QueryContext {
  return () => {
    const known = context();
    return (known.now ?? Infinity) < state.now ? { ...known, now: state.now } : known;
  };
}

export function answerQuery(
  state: CellState,
  context: QueryContext,
  name: string,
  argument: Json,
): Json | SkeinError {
  return runToCompletion((slice) => answerInSlices(state, context, name, argument, slice));
}

function isGenerator(result: unknown): result is Generator<undefined, unknown> {
  return Object.prototype.toString.call(result) === '[object Generator]';
}

function isClaim(claim: CarriedClaim | null): claim is CarriedClaim {
  return typeof claim?.runId === 'string';
}
