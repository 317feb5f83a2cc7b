/** Builds the views of HTTP workers and of their claims from the cell's state. */
import type { Json } from '../../../core/cell/spec/types.ts';
import { moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import { titleField } from '../../../core/cell/state/names/item-names.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import { claimsOfWorker } from '../core/registrations.ts';
import { tryOr } from '../../../errors.ts';
import type { WorkerValue } from '../../../records/http-workers.ts';
import { assignItemOf } from '../../../runtime/leader/claims/assigner.ts';
import { executionOf, filesOfClaim } from '../../../runtime/worker/execution.ts';
import type { ClaimSummary, WorkerView } from './api.ts';
import type { Assignment } from './calls.ts';
import { claimIdOf } from './claim-id.ts';

export function workerView(
  state: CellState,
  id: string,
  worker: WorkerValue,
  presence: Pick<WorkerView, 'isAlive' | 'lastSeenAt' | 'isPolling'>,
): WorkerView {
  return {
    id,
    ...worker,
    cpu: worker.cpu || worker.slots,
    metadata: parsedOrNull(worker.metadata),
    ...presence,
    claims: claimsOfWorker(state, id).map(claimSummary),
  };
}

/** A run that was submitted as a compiled spec may hold any text, which must not break a list. */
export function parsedOrNull(text: string): Json {
  return tryOr(() => JSON.parse(text) as Json, null);
}

function claimSummary(module: ModuleRecord): ClaimSummary {
  return {
    id: claimIdOf(module, module.fence),
    runId: module.run.runId,
    module: moduleName(module),
    ...titleField(module),
    type: module.requirement.workerType,
    claimedAt: module.startedAt,
  };
}

/** Describes the last claim of a module whose dependencies have all ended. */
export function assignmentOf(
  state: CellState,
  module: ModuleRecord,
  worker: string,
  silenceMs: number,
): Assignment {
  const { runId, spec } = module.run;
  const item = assignItemOf(state, module, module.fence);
  const { bundle: _bundle, ...execution } = executionOf(item, runId, spec);
  const files = filesOfClaim(item, spec);
  // The other items of a long list would be most of every claim.
  const { foreach, itemNames: _names, ...rest } = execution.spec;
  const isList = specOf(module).foreach?.source.type === 'list';
  const shortened = foreach && {
    foreach: isList ? { ...foreach, source: { type: 'list', values: [] } as const } : foreach,
  };
  return {
    ...claimSummary(module),
    worker,
    silenceMs,
    execution: { ...execution, spec: { ...rest, ...shortened } },
    files: { ...files, gathered: [...files.gathered] },
  };
}
