/**
 * Starts a module once the steps in `preparation/registry.ts` have brought its input files, code
 * bundle and images to this node. That is part of the execution: it occupies the module's slots,
 * counts toward its timeout, and stops if the module is cancelled. The gate runs the steps, and it
 * alone cancels them and releases what they hold.
 */
import { pinnedKinds } from '../../core/cell/images/pins.ts';
import { filesOf } from '../../core/cell/spec/files/files.ts';
import { isExclusive, timeoutText } from '../../core/cell/spec/policy.ts';
import type { FilesRef, Outcome } from '../../core/cell/spec/types.ts';
import type { Fence } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { ErrorCode } from '../../errors.ts';
import type {
  CallStream,
  Execution,
  Executor,
  StreamedCallbacks,
  WaitingResult,
} from '../../ports/executor.ts';
import type { Timer } from '../../ports/clock.ts';
import type { NodeContext } from '../context.ts';
import type { Blobs } from '../blobs/blobs.ts';
import { reportList } from '../blobs/list-digests.ts';
import type { Caches } from '../caches/caches.ts';
import { run, type Flow } from '../flow.ts';
import type { ClaimImages } from '../pins/claim-images.ts';
import { codeBlobsOf, refsOf, type ClaimFiles } from './claim-files.ts';
import { Fetcher } from './fetcher.ts';
import { namingItem } from './named-item.ts';
import { prefetch } from './prefetch.ts';
import { preparationSteps } from './preparation/registry.ts';
import type {
  Claim,
  Preparation,
  PreparationStep,
  Reports,
  StepFailure,
  StepTools,
  Wrapper,
} from './preparation/step.ts';
import { RecentTrees } from './recent-trees.ts';
import { ShareGuard } from './share-guard.ts';
import type { SpaceAdmission } from './space-admission.ts';

export interface ExecutionCallbacks {
  /**
   * Whether the execution may still start. It is checked after fetching, because the lease may have
   * expired meanwhile.
   */
  readonly mayBegin: () => boolean;
  /** Receives the outcome, either from the executor or from a failed fetch. */
  readonly done: (outcome: Outcome) => void;
  readonly kept: (checkpoint: FilesRef) => void;
  /** Called if the processes have ended, and the outcome follows once the files are stored. */
  readonly exited?: ((waiting?: WaitingResult) => void) | undefined;
}

/** Start delays shorter than this are not reported. Most modules start immediately. */
const AT_ONCE_MS = 10;

/** An execution whose steps are in progress. */
interface Pending {
  readonly claim: Claim;
  readonly callbacks: ExecutionCallbacks;
  readonly startedWall: number;
  readonly startedAt: number;
  timeout: Timer | undefined;
  /** Whether it has been cancelled. Its outcome is reported a turn later. */
  isCancelled: boolean;
  /** Abandons the latest request of a step. */
  abandon: (() => void) | undefined;
  /** The functions that release what the steps hold. */
  readonly releases: (() => void)[];
}

export class InputGate {
  readonly #context: NodeContext;
  readonly #tools: StepTools;
  readonly #steps: readonly PreparationStep[];
  readonly #pending = new Map<Fence, Pending>();

  constructor(
    context: NodeContext,
    blobs: Blobs,
    caches: Caches,
    images: ClaimImages,
    space?: SpaceAdmission,
    steps: readonly PreparationStep[] = preparationSteps,
  ) {
    const shares = new ShareGuard(context);
    const recent = new RecentTrees(context, blobs);
    this.#context = context;
    this.#tools = { context, blobs, caches, images, recent, shares, space };
    this.#steps = steps;
  }

  /** Starts an execution on the executor once all its files are available locally. */
  start(
    execution: Execution,
    given: ClaimFiles,
    { mayBegin, done, kept, exited }: ExecutionCallbacks,
  ): void {
    const { listed } = given;
    const callbacks: ExecutionCallbacks = {
      mayBegin,
      kept,
      exited,
      done:
        listed.length === 0
          ? done
          : (outcome) =>
              reportList(
                this.#context,
                this.#tools.blobs,
                outcome,
                listed,
                filesOf(execution.spec).outputs,
                done,
              ),
    };
    const claim = this.#claimOf(execution, given);
    if (!this.#needsSteps(claim)) return this.#execute(execution, callbacks, 0);
    const pending: Pending = {
      claim,
      callbacks,
      startedWall: this.#context.ports.clock.wall(),
      startedAt: this.#context.now(),
      timeout: undefined,
      isCancelled: false,
      abandon: undefined,
      releases: [],
    };
    this.#pending.set(execution.fence, pending);
    this.#context.ports.executor.prepare?.(execution);
    const { timeoutMs } = execution.spec;
    if (timeoutMs > 0)
      pending.timeout = this.#context.after(timeoutMs, () => this.#timeOut(pending));
    run(this.#runSteps(pending), { wanted: () => this.#isPending(pending) });
  }

  /** Whether an execution needs nothing from the gate before its start or after its end. */
  isReady(execution: Execution, given: ClaimFiles): boolean {
    return given.listed.length === 0 && !this.#needsSteps(this.#claimOf(execution, given));
  }

  /** Adds an execution to a stream. It must be `isReady`. */
  stream(stream: CallStream, execution: Execution, callbacks: StreamedCallbacks): void {
    const done = (outcome: Outcome): void => callbacks.done(this.#received(outcome, execution));
    stream.add(execution, { ...callbacks, done });
  }

  #claimOf(execution: Execution, given: ClaimFiles): Claim {
    const code = mutant(this.#context.init, 'code-not-awaited') ? [] : codeBlobsOf(execution);
    return { execution, given, refs: refsOf(given), code };
  }

  #needsSteps(claim: Claim): boolean {
    return this.#steps.some((step) => step.applies(claim, this.#tools));
  }

  #received(outcome: Outcome, execution: Execution): Outcome {
    // The executor reports a code blob that it cannot copy as NODE_EXHAUSTED.
    const code = outcome.error?.code;
    if (code === 'INPUT_MISSING' || code === 'NODE_EXHAUSTED') this.#tools.recent.distrust();
    return namingItem(outcome, execution);
  }

  /**
   * Fetches the code and inputs of a claim that has not started yet.
   * @returns A function that cancels the fetches that no execution has joined.
   */
  prefetch(execution: Execution, given: ClaimFiles): () => void {
    return prefetch(this.#tools, execution, given);
  }

  /** Returns the fences of the executions that are waiting for their inputs. */
  fetching(): Fence[] {
    return [...this.#pending.keys()];
  }

  cancel(fence: Fence, mode: 'grace' | 'now', code: Parameters<Executor['cancel']>[2]): void {
    this.#tools.shares.cancel(fence, code);
    const pending = this.#pending.get(fence);
    if (pending === undefined) return this.#context.ports.executor.cancel(fence, mode, code);
    pending.isCancelled = true;
    this.#context.defer(() =>
      this.#stop(pending, code, 'stopped while its inputs were being fetched'),
    );
  }

  /**
   * Fails the exclusive modules that are still waiting for their inputs. It is called when this
   * node's lease has lapsed, so other nodes may already be running them.
   */
  fenced(): void {
    for (const pending of this.#pending.values())
      if (isExclusive(pending.claim.execution.spec)) this.#fence(pending);
  }

  /** Runs the steps and starts the execution. The flow is abandoned if the execution ends first. */
  *#runSteps(pending: Pending): Flow {
    const { claim } = pending;
    const preparation = this.#preparationOf(pending);
    const wrappers: Wrapper[] = [];
    let { execution } = claim;
    let { callbacks } = pending;
    for (const step of this.#steps) {
      if (step.runsWithOthers !== true && !step.applies(claim, this.#tools)) continue;
      const begun = step.prepare(execution, preparation);
      const result = Symbol.iterator in begun ? yield* begun : begun;
      if ('error' in result) return this.#endUnstarted(pending, result);
      execution = result.execution;
      if (result.wrap !== undefined) wrappers.push(result.wrap);
      if (result.keepsSlot === true) callbacks = { ...callbacks, exited: undefined };
    }
    if (pending.isCancelled) return;
    if (!pending.callbacks.mayBegin()) return this.#fence(pending);
    this.#executePrepared(pending, execution, callbacks, wrappers);
  }

  #preparationOf(pending: Pending): Preparation {
    const { claim } = pending;
    const onCancel = (abandon: () => void): void => {
      pending.abandon = abandon;
    };
    const hold = (release: () => void): void => {
      if (this.#isPending(pending)) pending.releases.push(release);
      else release();
    };
    const fetcher = new Fetcher(this.#tools, claim.given, onCancel);
    return { claim, tools: this.#tools, found: { lists: [] }, fetcher, onCancel, hold };
  }

  /** Starts an execution with what the steps have left of its timeout. */
  #executePrepared(
    pending: Pending,
    execution: Execution,
    callbacks: ExecutionCallbacks,
    wrappers: readonly Wrapper[],
  ): void {
    const { spec } = execution;
    this.#endPreparation(pending);
    const ready: Execution = {
      ...execution,
      spec: { ...spec, timeoutMs: this.#timeLeft(pending) },
      wholeTimeoutMs: spec.timeoutMs,
    };
    let reports: Reports = {
      kept: callbacks.kept,
      done: (outcome) => {
        releaseAll(pending);
        callbacks.done(outcome);
      },
    };
    for (const wrap of wrappers) reports = wrap(reports);
    this.#execute(ready, { ...callbacks, ...reports }, this.#context.now() - pending.startedAt);
  }

  /** Returns the remainder of the module's timeout in milliseconds; 0 if it has no timeout. */
  #timeLeft({ claim, startedAt }: Pending): number {
    const { timeoutMs } = claim.execution.spec;
    const tookMs = this.#context.now() - startedAt;
    return timeoutMs === 0 ? 0 : Math.max(1, Math.ceil(timeoutMs - tookMs));
  }

  /**
   * Starts an execution on the executor, and adds its start delay to the outcome.
   * @param filesMs The time spent fetching the execution's files.
   */
  #execute(
    execution: Execution,
    { done, kept, exited }: ExecutionCallbacks,
    filesMs: number,
  ): void {
    const { clock, executor } = this.#context.ports;
    const [wall, now] = [clock.wall(), clock.now()];
    executor.start(
      execution,
      (outcome) => {
        // The time between this call and the start of the module. It is capped at the elapsed
        // monotonic time, because the wall clock may have been changed.
        const idleMs = Math.min(outcome.startedAt - wall, clock.now() - now);
        const named = this.#received(outcome, execution);
        done({ ...named, ...beginningOf(filesMs, filesMs + Math.max(0, idleMs)) });
      },
      kept,
      exited,
    );
  }

  #isPending(pending: Pending): boolean {
    return this.#pending.get(pending.claim.execution.fence) === pending;
  }

  #endPreparation(pending: Pending): void {
    this.#pending.delete(pending.claim.execution.fence);
    pending.timeout?.cancel();
    pending.abandon?.();
  }

  #timeOut(pending: Pending): void {
    const { spec } = pending.claim.execution;
    const what = [...pinnedKinds(spec), 'inputs'].join(' and ');
    const why = `its ${what} could not be fetched within ${timeoutText(spec.timeoutMs)}`;
    this.#stop(pending, 'MODULE_TIMEOUT', why);
  }

  #fence(pending: Pending): void {
    const why = 'contact with the leader was lost while its inputs were being fetched';
    this.#stop(pending, 'MODULE_FENCED', why);
  }

  #stop(pending: Pending, code: ErrorCode, message: string): void {
    this.#endUnstarted(pending, { error: { code, message } });
  }

  #endUnstarted(pending: Pending, { error, images, tail = '', values = {} }: StepFailure): void {
    if (!this.#isPending(pending)) return;
    this.#endPreparation(pending);
    releaseAll(pending);
    const durationMs = Math.round(this.#context.now() - pending.startedAt);
    const { execution, given } = pending.claim;
    const outcome: Outcome = {
      ok: false,
      values,
      error,
      exitCode: null,
      tail,
      startedAt: pending.startedWall,
      durationMs,
      ...beginningOf(durationMs, durationMs),
      ...(images && { images }),
    };
    // Add the `foreach` item's name to the error only if the item is a value. If the item is a
    // file, its name is in a file list that may not have been fetched.
    const isNamed = given.item?.source.type === 'value';
    pending.callbacks.done(isNamed ? namingItem(outcome, execution) : outcome);
  }
}

/** Releases in reverse order, because what a later step holds may depend on an earlier one. */
function releaseAll({ releases }: Pending): void {
  for (const release of releases.toReversed()) release();
}

function beginningOf(filesMs: number, beganMs: number): Pick<Outcome, 'beginning'> {
  if (beganMs < AT_ONCE_MS) return {};
  return { beginning: { filesMs: Math.round(filesMs), beganMs: Math.round(beganMs) } };
}
