/**
 * Checks reruns and resumes against their chains before the leader appends them. The requests for
 * one pipeline pass one at a time, so that each check sees the runs of all earlier ones. The reducer
 * has no part in this.
 */
import type { Reply, RunSpec } from '../../../core/cell/spec/types.ts';
import { findRun } from '../../../core/cell/state/accessors.ts';
import { answerForKey } from '../../../core/cell/state/requests/requests.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import type { ClientRequest } from '../../../protocol/messages.ts';
import type { NodeContext } from '../../context.ts';
import type { Leader } from '../../leader/leader.ts';
import { inTurns } from '../../turns.ts';
import { baseOfRerun, mayHaveCreated, resumeRefusal } from './continuations.ts';
import { resumingSpec } from './resuming-spec.ts';
import { repairOf } from '../../../core/cell/state/requests/repairs.ts';
import { repairedRefusal, repeatedRerunRefusal, repeatedResumeRefusal } from './asked-again.ts';

type Request = Extract<ClientRequest, { type: 'rerun' | 'submit' }>;
type Done = (reply: Reply | undefined) => void;
/** Appends a request to the log, and passes on its reply once it has been applied. */
type Append = (request: Request, done: Done) => void;

/** Each leader has its own gate. */
export class ChainGate {
  readonly #context: NodeContext;
  readonly #leader: Leader;
  /** The requests of each pipeline. The first one is in progress. */
  readonly #queues = new Map<string, (() => void)[]>();

  constructor(context: NodeContext, leader: Leader) {
    this.#context = context;
    this.#leader = leader;
  }

  /** @param bytes The encoded specification, for a submit request. */
  pass(request: Request, bytes: Uint8Array, append: Append, done: Done): void {
    if (mutant(this.#context.init, 'chain-ignored')) return append(request, done);
    const enqueue = (named: RunRecord | undefined, spec?: RunSpec): void => {
      const pipeline = (named?.spec ?? spec)?.name;
      if (pipeline === undefined) return append(request, done);
      this.#enqueue(pipeline, done, (finished) => {
        const admit = (checked: Request): void => {
          if (spec === undefined) return append(checked, finished);
          // Without a reply, the gateway sends the request again.
          this.#leader.beforeResume(spec.resumes!.run, (isReady) =>
            isReady ? append(checked, finished) : finished(undefined),
          );
        };
        const check = (): void =>
          inTurns(
            this.#context,
            (slice) => decide(this.#leader.appliedState, request, spec, slice),
            (verdict) => ('requestKey' in verdict ? admit(verdict) : finished(verdict)),
          );
        if (named === undefined || isExplicit(request) || isRunFinal(named.phase)) return check();
        // The client may have seen the end of the run on a node that has applied more entries.
        this.#leader.applyCommitted((isLeader) => (isLeader ? check() : finished(undefined)));
      });
    };
    if (request.type === 'rerun') return enqueue(this.#leader.run(request.run));
    inTurns(
      this.#context,
      (slice) => resumingSpec(bytes, slice),
      (spec) => enqueue(spec && findRun(this.#leader.appliedState, spec.resumes!.run), spec),
    );
  }

  #enqueue(pipeline: string, done: Done, work: (finished: Done) => void): void {
    if (mutant(this.#context.init, 'chain-requests-race')) return work(done);
    const queue = getOrCreate(this.#queues, pipeline, () => []);
    const finished: Done = (reply) => {
      queue.shift();
      if (queue.length === 0) this.#queues.delete(pipeline);
      else this.#context.defer(queue[0]!);
      done(reply);
    };
    if (queue.push(() => work(finished)) === 1) work(finished);
  }
}

function isExplicit(request: Request): boolean {
  return request.type === 'rerun' && (!request.failedOnly || request.modules.length > 0);
}

/** Returns the request to append, or the reason why it is refused. */
export function* decide(
  state: CellState,
  request: Request,
  spec: RunSpec | undefined,
  slice: Slice,
): Generator<undefined, Request | Reply> {
  // An explicit rerun is not checked, but the requests behind it must see its run.
  if (isExplicit(request)) return request;
  const stored = answerForKey(state, request.requestKey);
  if (request.type === 'submit') {
    if (stored !== undefined) return request;
    const refusal = yield* resumeRefusal(state, spec!, slice);
    return refusal ?? (yield* repeatedResumeRefusal(state, spec!, slice)) ?? request;
  }
  const named = state.runs.get(request.run);
  if (named === undefined) return request;
  if (stored === undefined) {
    // This comes first, so that a repaired run is not refused for its effects.
    const repaired = (request.skipRepaired ? repairedRefusal : repeatedRerunRefusal)(state, named);
    if (repaired !== undefined) return repaired;
    const base = yield* baseOfRerun(state, named, slice);
    if ('type' in base) return base;
    // The reducer checks again, because an earlier leader may have appended a repair too.
    const isOpen = base.phase !== 'succeeded' && repairOf(state, base) === undefined;
    return { ...request, run: base.number, ...(isOpen && { skipRepaired: true }) };
  }
  // A repeated request must name the run that it continued from, or it would count as other work.
  const run = stored.type === 'run' ? state.runs.get(stored.run) : undefined;
  if (run === undefined || run.rerunOf === 0 || run.rerunOf === request.run) return request;
  const isSame = yield* mayHaveCreated(state, named, run, slice);
  return isSame ? { ...request, run: run.rerunOf } : request;
}
