/**
 * Reports the progress of this node's executions to the leader. It sends changes once a second, and
 * everything periodically in case a message was lost.
 */
import type { CellId, Fence, NodeId, SessionId } from '../../core/lib/ids.ts';
import type { Progress } from '../../ports/executor.ts';
import type { NodeContext } from '../context.ts';
import type { Routine } from '../routine.ts';
import type { WorkerHooks } from '../worker/worker.ts';
import { PROGRESS_AGAIN_ROUNDS, PROGRESS_EVERY_MS, PROGRESS_ITEMS_MAX } from './limits.ts';
import type { ShowPreparation } from './preparation.ts';

export interface ProgressReporterHooks {
  /** Returns where to send reports. Session 0 or node '' means that none can be sent now. */
  leader(): { readonly cell: CellId | ''; readonly node: NodeId | ''; readonly session: SessionId };
}

const NO_PROGRESS: Progress = { fraction: null, message: '' };

export class ProgressReporter {
  readonly #context: NodeContext;
  readonly #hooks: ProgressReporterHooks;
  readonly #routine: Routine;
  #told = new Map<Fence, Progress>();
  readonly #preparing = new Map<Fence, () => string | undefined>();
  /** The executions whose preparation was reported. The leader shows that until it is replaced. */
  readonly #prepared = new Set<Fence>();
  #fetching = (): readonly Fence[] => [];
  #toldTo = '';
  #rounds = 0;

  constructor(context: NodeContext, hooks: ProgressReporterHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#routine = context.routine(
      () => PROGRESS_EVERY_MS,
      () => this.#tell(),
    );
  }

  /**
   * Wraps the `InputGate` that starts executions, so that starting one also starts progress
   * reporting.
   */
  around(gate: WorkerHooks['inputs']): WorkerHooks['inputs'] {
    this.#fetching = () => gate.fetching();
    return {
      start: (...execution) => {
        this.#routine.wake();
        gate.start(...execution);
      },
      isReady: (...claim) => gate.isReady(...claim),
      stream: (...execution) => gate.stream(...execution),
      prefetch: (...claim) => gate.prefetch(...claim),
      cancel: (...fence) => gate.cancel(...fence),
      fenced: () => gate.fenced(),
      fetching: () => gate.fetching(),
    };
  }

  readonly showPreparation: ShowPreparation = (fence, describe) => {
    this.#preparing.set(fence, describe);
    this.#routine.wake();
    return () => void this.#preparing.delete(fence);
  };

  /** Returns the executions that may have progress, and forgets those that have ended. */
  #reportable(): Fence[] {
    const waiting = this.#fetching().filter(
      (fence) => this.#preparing.has(fence) || this.#prepared.has(fence),
    );
    const fences = new Set([...this.#context.ports.executor.running(), ...waiting]);
    for (const fence of this.#prepared) if (!fences.has(fence)) this.#prepared.delete(fence);
    return [...fences];
  }

  #progressOf(fence: Fence): Progress | undefined {
    const message = this.#preparing.get(fence)?.();
    if (message !== undefined) return { fraction: null, message, isPreparing: true };
    const own = this.#context.ports.executor.progress(fence);
    return own ?? (this.#prepared.has(fence) ? NO_PROGRESS : undefined);
  }

  #tell(): boolean {
    const running = this.#reportable();
    const { cell, node, session } = this.#hooks.leader();
    const to = `${cell} ${node} ${session}`;
    // A new leader or session has none of the earlier reports, so send everything.
    const told =
      to === this.#toldTo && ++this.#rounds % PROGRESS_AGAIN_ROUNDS !== 0
        ? this.#told
        : new Map<Fence, Progress>();
    this.#toldTo = to;
    this.#told = new Map();
    const items: (Progress & { readonly fence: Fence })[] = [];
    for (const fence of running) {
      const now = this.#progressOf(fence);
      if (now === undefined) continue;
      if (now.isPreparing === true) this.#prepared.add(fence);
      const before = told.get(fence);
      if (before === now || items.length >= PROGRESS_ITEMS_MAX) {
        if (before !== undefined) this.#told.set(fence, before);
        continue;
      }
      this.#told.set(fence, now);
      items.push({ fence, ...now });
    }
    if (items.length > 0 && cell !== '' && node !== '' && session !== 0)
      this.#context.sendWork(node, { type: 'progress', cell, session, items });
    // Nothing wakes the routine when an execution has fetched its inputs and starts to run.
    return running.length > 0 || this.#fetching().length > 0;
  }
}
