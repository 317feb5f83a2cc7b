/**
 * The sequential specification of one run (S23). Each operation takes effect at one instant between
 * its invocation and its reply.
 *
 * - **submit** creates the run the first time its request key is used. At most one submit, the one
 *   that created the run, returns `duplicate: false`; all others return the same run. The creating
 *   submit may also return `duplicate: true` if its node retried it.
 * - **cancel** returns `cancelled` if the run was live or cancelled, and the run is cancelled from
 *   then on. A run with conditions may clean up first, but never succeeds. It returns `final` if the
 *   run has ended, possibly through a retry of this same cancel, and `unknownRun` if the run never
 *   existed.
 * - **strong read** returns exactly the state at that instant.
 * - **local read** returns the state at that instant or an earlier one. Runs only move forward, so
 *   the reply is a lower bound. (stale-reads.ts checks successive reads of one session.)
 * - **result** returns the outcome once the run has ended.
 *
 * Between operations the run advances by itself: queued, running, then succeeded or failed, and it
 * may be paused at any time in between. It is never cancelled spontaneously, except in favour of
 * another run of its `concurrency` group or a duplicate in another cell. Each module goes from
 * unfinished to one result, and is unfinished again in a later generation if its files were lost.
 * The model learns of this progress only from replies.
 *
 * The specification holds only while the cell retains the run and its request key.
 */
import type { Call, Reply, ObservedRun } from './events.ts';
import type { Model } from './wgl.ts';

/** `ended` means that a cancel returned `final`, which does not reveal the outcome. */
export type KnownPhase = ObservedRun['phase'] | 'ended';

/** The known state of the run at one point of a linearization. */
export interface KnownRun {
  /** The run ID, or '' until a reply has named it. */
  readonly run: string;
  readonly phase: KnownPhase;
  /**
   * The result of each module, '' if it is not known to have finished. The list is empty if nothing
   * is known.
   */
  readonly modules: readonly string[];
  /** Set if the run was cancelled and is running its cleanup modules. */
  readonly isCancelled?: true;
}

const ABSENT = null;
type State = KnownRun | typeof ABSENT;

/**
 * Orders the phases by progress. `paused` ranks lowest because a live run can be paused and resumed
 * at any time.
 */
const rank: Readonly<Record<KnownPhase, number>> = {
  queued: 0,
  paused: 0,
  running: 1,
  ended: 2,
  succeeded: 2,
  failed: 2,
  cancelled: 2,
};

export function isEnded(phase: KnownPhase): boolean {
  return rank[phase] === 2;
}

/**
 * Splits a recorded module state, `RESULT` or `#2 RESULT`, into its generation and its result. The
 * result is '' while the module is unfinished.
 */
function apart(text: string): { readonly generation: number; readonly result: string } {
  const [, generation, result] = /^#(\d+) (.*)$/.exec(text) ?? [];
  return generation === undefined
    ? { generation: 1, result: text }
    : { generation: Number(generation), result: result ?? '' };
}

/**
 * Whether a module can progress from `before` to `after`. Each generation has one result, and a
 * later generation starts unfinished.
 */
function moduleReaches(before: string, after: string): boolean {
  const [a, b] = [apart(before), apart(after)];
  if (a.generation !== b.generation) return a.generation < b.generation;
  return a.result === '' || isSameResult(a.result, b.result);
}

/**
 * Whether two result digests match. If one is less detailed, only their common prefix is compared.
 */
function isSameResult(a: string, b: string): boolean {
  return a === b || a.startsWith(`${b} `) || b.startsWith(`${a} `);
}

/** Whether a run can progress from `before` to `after`, or the two are equal. */
export function reaches(
  before: Pick<KnownRun, 'phase' | 'modules'>,
  after: Pick<KnownRun, 'phase' | 'modules'>,
): boolean {
  if (after.phase === 'paused' ? isEnded(before.phase) : rank[after.phase] < rank[before.phase])
    return false;
  if (
    isEnded(before.phase) &&
    before.phase !== after.phase &&
    before.phase !== 'ended' &&
    after.phase !== 'ended'
  )
    return false;
  if (before.modules.length === 0 || after.modules.length === 0) return true;
  // `foreach` items are appended when their list becomes known, which cannot happen after all
  // modules have finished.
  const more = after.modules.length - before.modules.length;
  const over = before.modules.every((module) => apart(module).result !== '');
  return (
    (over ? more === 0 : more >= 0) &&
    before.modules.every((module, i) => moduleReaches(module, after.modules[i]!))
  );
}

/**
 * Whether an observed run is self-consistent: it has ended exactly if all its modules have. The
 * exception is a run with a cached module, which stays live until that module's files are located.
 */
export function isPossible({ phase, modules }: ObservedRun): boolean {
  if (modules.length === 0) return true;
  const over = modules.every((module) => apart(module).result !== '');
  return (
    isEnded(phase) === over ||
    (over && modules.some((module) => apart(module).result.startsWith('cached')))
  );
}

/**
 * Combines two observations of the run.
 * @returns undefined if they contradict each other.
 */
function join(known: KnownRun, seen: ObservedRun): KnownRun | undefined {
  const modules =
    known.modules.length === 0
      ? seen.modules
      : seen.modules.length === 0
        ? known.modules
        : joined(known.modules, seen.modules);
  const phase =
    rank[seen.phase] > rank[known.phase] || (known.phase === 'ended' && isEnded(seen.phase))
      ? seen.phase
      : known.phase;
  const both: KnownRun = { ...known, phase, modules };
  return reaches(known, both) && reaches(seen, both) ? both : undefined;
}

function joined(known: readonly string[], seen: readonly string[]): readonly string[] {
  const more = known.length >= seen.length ? known : seen;
  return more.map((_, i) => longer(known[i] ?? '', seen[i] ?? ''));
}

function longer(a: string, b: string): string {
  const [left, right] = [apart(a), apart(b)];
  if (left.generation !== right.generation) return left.generation > right.generation ? a : b;
  return left.result.length >= right.result.length ? a : b;
}

export interface RunModelInit {
  /**
   * Whether the run was submitted by a client outside this history. It may then exist from the
   * start and be cancelled at any time.
   */
  readonly foreign: boolean;
  /**
   * Whether another run of its group may cancel it at any time.
   * @default false
   */
  readonly replaceable?: boolean;
  /**
   * Whether the run continues after a cancel to run its conditional modules.
   * @default false
   */
  readonly cleansUp?: boolean;
}

export function runModel({
  foreign,
  replaceable = false,
  cleansUp = false,
}: RunModelInit): Model<State, Call, Reply> {
  const mayBeCancelled = foreign || replaceable;
  return {
    init: ABSENT,
    onlyForward: true,
    step(state, call, reply) {
      // A run submitted outside this history comes into existence when it is first observed.
      const shows =
        foreign &&
        state === ABSENT &&
        call.type !== 'submit' &&
        reply !== undefined &&
        reply.type !== 'unknownRun';
      const before: State = shows ? { run: '', phase: 'queued', modules: [] } : state;
      switch (call.type) {
        case 'submit':
          return submitted(before, reply);
        case 'cancel':
          return cancelled(before, reply, cleansUp);
        case 'read':
          return seen(before, call.run, reply, call.consistency === 'strong', mayBeCancelled);
        case 'result':
          return reply?.type === 'run' && !isEnded(reply.phase)
            ? undefined
            : seen(before, call.run, reply, false, mayBeCancelled);
      }
    },
    key: (state) =>
      state === ABSENT
        ? 'no run'
        : `${state.run || 'a run'} ${state.phase}${state.isCancelled ? ', cancelled' : ''} [${state.modules.map((result) => result || '·').join(', ')}]`,
  };
}

function submitted(state: State, reply: Reply | undefined): State | undefined {
  if (reply === undefined) return state ?? { run: '', phase: 'queued', modules: [] };
  if (reply.type !== 'accepted') return undefined;
  if (state === ABSENT) return { run: reply.run, phase: 'queued', modules: [] };
  if (!reply.duplicate) return undefined;
  return named(state, reply.run);
}

/**
 * Assigns the run ID from a reply to the state, or returns undefined if the state has a different
 * ID.
 */
function named(state: KnownRun, run: string): KnownRun | undefined {
  if (state.run === run) return state;
  return state.run === '' ? { ...state, run } : undefined;
}

function cancelled(state: State, reply: Reply | undefined, cleansUp: boolean): State | undefined {
  if (state === ABSENT)
    return reply === undefined || reply.type === 'unknownRun' ? ABSENT : undefined;
  const isTaken = reply === undefined || reply.type === 'cancelled';
  if (cleansUp && isTaken && !isEnded(state.phase)) return { ...state, isCancelled: true };
  switch (reply?.type) {
    case undefined:
      return isEnded(state.phase) ? state : { ...state, phase: 'cancelled' };
    case 'cancelled':
      return state.phase === 'succeeded' || state.phase === 'failed'
        ? undefined
        : { ...state, phase: 'cancelled' };
    case 'final':
      return isEnded(state.phase) ? state : { ...state, phase: 'ended' };
    default:
      return undefined;
  }
}

function seen(
  state: State,
  run: string,
  reply: Reply | undefined,
  strong: boolean,
  mayBeCancelled: boolean,
): State | undefined {
  if (reply === undefined) return state;
  if (reply.type === 'unknownRun') return state === ABSENT || !strong ? state : undefined;
  if (reply.type !== 'run' || state === ABSENT || !isPossible(reply)) return undefined;
  const same = named(state, run);
  if (same === undefined) return undefined;
  // A run is cancelled only by a cancel, or in favour of another run of the same group or request.
  const isWanted = mayBeCancelled || same.isCancelled === true || reply.twin === true;
  if (reply.phase === 'cancelled' && !isEnded(same.phase) && !isWanted) return undefined;
  if (reply.phase === 'succeeded' && same.isCancelled === true) return undefined;
  if (strong && !reaches(same, reply)) return undefined;
  return join(same, reply);
}
