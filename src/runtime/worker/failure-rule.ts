/**
 * Decides whether a node returns its queue after an execution has ended. Only the leader can tell
 * whether a failure ends a run, or means that the node fails everything, but most do neither.
 */
import { asksForDelay } from '../../core/cell/rules/executions/postpone.ts';
import { isWorthRetry } from '../../core/cell/rules/executions/retry.ts';
import type { ModuleSpec, Outcome } from '../../core/cell/spec/types.ts';

/** After this many failures without a success between them, the node may be at fault. */
const FAILURES_IN_A_ROW_MAX = 3;

/** The ways in which a module fails by itself. Any other error may be the node's. */
const OWN_FAILURES: ReadonlySet<string> = new Set([
  'MODULE_THREW',
  'MODULE_EXIT',
  'MODULE_SIGNAL',
  'MODULE_TIMEOUT',
  'MODULE_OUTPUT',
]);

export class FailureRule {
  #failuresInARow = 0;

  returnsQueue(outcome: Outcome, module: ModuleSpec, attempt: number): boolean {
    if (outcome.ok) this.#failuresInARow = 0;
    const code = outcome.error?.code;
    // The leader has stopped the module, and stops the others of its run itself.
    if (code === undefined || code === 'MODULE_CANCELLED') return false;
    // `RetryLater` says nothing about the node, and ends no run.
    if (asksForDelay(module, outcome)) return false;
    this.#failuresInARow++;
    const isRetried = attempt < module.retry.attempts && isWorthRetry(module.retry, outcome);
    const cancelsOthers = failsFast(module) && !isRetried;
    return (
      cancelsOthers || !OWN_FAILURES.has(code) || this.#failuresInARow >= FAILURES_IN_A_ROW_MAX
    );
  }
}

export function failsFast({ foreach, together }: ModuleSpec): boolean {
  return foreach?.failFast === true || together !== undefined;
}
