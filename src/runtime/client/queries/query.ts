/** The form of a row in the table of queries, and the checks of its argument. */
import type { LoadedPacks } from '../../../core/cell/state/packs/contents.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Fence } from '../../../core/lib/ids.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import type { ExplainInit } from '../../../core/plan/explain/explain.ts';
import type { EvaluateCondition } from '../../../ports/conditions.ts';
import type { Progress } from '../../../ports/executor.ts';
import type { Leaders } from '../views/activity.ts';
import type { StateBlobAccess } from '../../blobs/state-blobs.ts';
import type { Flow } from '../../flow.ts';
import type { EvaluatePackages } from '../../../ports/image-names.ts';

/**
 * Returns what the responding node knows beyond the replicated state. It is called only for queries
 * that need it.
 */
export type QueryContext = () => Omit<ExplainInit, 'progress'> & {
  /** Returns the last progress report received for an execution. */
  readonly progress?: (fence: Fence) => Progress | undefined;
  /** Returns the age in milliseconds of a run that finished at `finishedAt` on the log's clock. */
  readonly ageOf?: (finishedAt: number) => number;
  /** The time by the wall clock, which delays follow. It can differ from `now`. */
  readonly wall?: number;
  /** The leadership history observed by the responding node. */
  readonly leaders?: Leaders;
  /** How many milliseconds the log's clock has recently jumped ahead of real time. */
  readonly leaptMs?: number;
  /** Set if the responding node is cut off, so that its state may be outdated. */
  readonly isCutOff?: boolean;
  readonly evaluateCondition?: EvaluateCondition | undefined;
  readonly packageRequest?: EvaluatePackages | undefined;
};

/** What a query may use besides the state. */
export interface QueryTools {
  readonly context: QueryContext;
  readonly slice: Slice;
  readonly packs: LoadedPacks;
}

/** Checks an argument, which may come from another node. */
type Check<T> = (value: unknown) => value is T;

/** What an answering function returns in the end, even if it is a generator. */
export type Final<Result> = Result extends Generator<undefined, infer Value> ? Value : Result;

export interface Query<Argument, Result> {
  readonly argument: Check<Argument>;
  /** Returns JSON data or a SkeinError. A long query is a generator that yields between slices. */
  readonly answer: (state: CellState, argument: Argument, tools: QueryTools) => Result;
  /** Adds to the answer what is stored in blobs. It begins on the state that `answer` saw. */
  complete?(
    state: CellState,
    argument: Argument,
    answer: Final<Result>,
    blobs: StateBlobAccess,
  ): Flow<Final<Result>>;
  /** Set if a node acts on the answer, which must then come from a leader and not a stand-in. */
  readonly isInternal?: true;
}

export function query<Argument, Result>(
  argument: Check<Argument>,
  answer: Query<Argument, Result>['answer'],
  options: Pick<Query<Argument, Result>, 'isInternal' | 'complete'> = {},
): Query<Argument, Result> {
  return { argument, answer, ...options };
}

/** Declares the type of an argument that the answering function checks itself, or ignores. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- T types the callers.
export function unchecked<T>(_value: unknown): _value is T {
  return true;
}

export const nothing = unchecked<null>;

export function text(value: unknown): value is string {
  return typeof value === 'string';
}

export function integer(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

export function textOrNull(value: unknown): value is string | null {
  return value === null || text(value);
}

export function listOf<T>(item: Check<T>): Check<readonly T[]> {
  return (value): value is readonly T[] => Array.isArray(value) && value.every(item);
}

/** Ignores other fields, which a newer version may have added. */
export function fields<T>(checks: { [Key in keyof T]: Check<T[Key]> }): Check<T> {
  return (value): value is T =>
    typeof value === 'object' &&
    value !== null &&
    Object.entries<Check<unknown>>(checks).every(([key, check]) => check(Reflect.get(value, key)));
}
