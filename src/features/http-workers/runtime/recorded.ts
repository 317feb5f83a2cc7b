/** Recognises a result that a worker sends again, and describes claims that have ended. */
import { shownError, shownNote } from '../../../core/cell/spec/sentences.ts';
import type { Outcome } from '../../../core/cell/spec/types.ts';
import { executionsOf } from '../../../core/cell/state/history/execution-history.ts';
import { isFinal, type ModuleRecord } from '../../../core/cell/state/state.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import type { Fence } from '../../../core/lib/ids.ts';
import { jsonText } from '../../../core/lib/json-text.ts';
import { workerIdOf } from '../../../core/lib/worker-ids.ts';
import type { Recorded } from './calls.ts';
import { entryKey, valuesKey } from '../../../core/cell/state/packs/refs.ts';

/** Error codes with which a completion, and not only a failure, can be recorded. */
const rejections: ReadonlySet<string> = new Set(['MODULE_OUTPUT', 'OUTPUT_LOST', 'NODE_EXHAUSTED']);

/**
 * Error codes with which the cluster ends a claim, so they do not show that the worker's result was
 * recorded. A node reports missing inputs even if another node has delivered the same claim.
 */
const unreported: ReadonlySet<string> = new Set([
  'MODULE_TIMEOUT',
  'MODULE_CANCELLED',
  'INPUT_MISSING',
]);

/** Returns a digest of a result's values, followed by one of its files if it has any. */
export function resultDigest({ values, files }: Pick<Outcome, 'values' | 'files'>): string {
  return entryKey(values) + filesDigest(files);
}

function filesDigest(files: Outcome['files']): string {
  const cids = Object.entries(files ?? {}).map(([name, { cid }]) => [name, cid] as const);
  return cids.length === 0 ? '' : new Hasher().text(jsonText(Object.fromEntries(cids))).hex();
}

/** Returns the worker that got the claim with this fence, if the module's history still shows it. */
export function workerOfFence(module: ModuleRecord, fence: Fence): string | undefined {
  const last = module.acceptedFence || module.fence;
  if (fence === last) return workerIdOf(module.nodeId);
  return workerIdOf(executionsOf(module).find((one) => one.fence === fence)?.nodeId ?? '');
}

/**
 * Returns the answer that an earlier result of the same kind got, or undefined if there was none.
 * @param ok Whether the worker completes the claim, rather than failing it.
 */
export function recordedResult(
  module: ModuleRecord,
  fence: Fence,
  ok: boolean,
): Recorded | undefined {
  const { acceptedFence, outcome } = module;
  if (acceptedFence === fence && outcome?.ok === true) {
    const key = valuesKey(outcome);
    const digest = key === '' ? '' : key + filesDigest(outcome.files);
    return ok ? { recorded: 'succeeded', digest } : undefined;
  }
  const code = executionsOf(module).find((one) => one.fence === fence)?.code ?? '';
  const isReported = code !== '' && !unreported.has(code);
  return isReported && (!ok || rejections.has(code))
    ? { recorded: 'failed', digest: '' }
    : undefined;
}

/**
 * Whether a result would still count. That of a claim which was lost does, until the module is
 * claimed again. After a timeout, only a success does.
 */
export function awaitsResult(module: ModuleRecord, fence: Fence, ok: boolean): boolean {
  if (module.workerClaim === null || module.fence !== fence || fence <= module.staleFence)
    return false;
  if (module.countedFence !== fence) return true;
  return ok && module.past.some((one) => one.fence === fence && one.code === 'MODULE_TIMEOUT');
}

/** Says why a claim is not live. */
export function whyEnded(module: ModuleRecord, fence: Fence): string {
  const execution = executionsOf(module).find((one) => one.fence === fence);
  if (execution?.code === 'MODULE_TIMEOUT') return 'the module timed out';
  if (execution?.code === 'MODULE_CANCELLED') return 'the module was cancelled';
  if (execution?.code === 'INPUT_MISSING') return 'an input could not be fetched';
  if (execution?.end === 'succeeded' || execution?.end === 'failed')
    return `it was recorded as ${execution.end}`;
  if (module.phase === 'cancelled') return 'the module was cancelled';
  if (module.phase === 'failed')
    return `the module has failed: ${shownError(module.outcome?.error)?.message ?? ''}`;
  if (isFinal(module.phase)) return 'the module has ended';
  if (module.fence !== fence) return 'the module has been claimed again';
  return shownNote(module.note) || 'the module was requeued';
}
