/**
 * Checkpoints save an execution's progress, so that the next execution can resume after a node loss
 * or a failed attempt. Only the most recently reported checkpoint of a module is kept. No decision
 * depends on it, so losing one only costs time.
 */
import { mutant } from '../../../lib/mutants.ts';
import { EncodedReader, type EncodedValue } from '../../../lib/encoded-value.ts';
import type { CommandOf } from '../../spec/commands.ts';
import { findRun, liveFences, specOf } from '../../state/accessors.ts';
import { encodeFilesRef, isSound, decodeFilesRef } from '../../spec/files/files.ts';
import { inputsHashOfModule } from '../../state/inputs.ts';
import { NAME_LENGTH_MAX } from '../../spec/limits.ts';
import { editModule } from '../../state/mutate.ts';
import { ok, type Applied } from '../../spec/reply.ts';
import {
  moduleAt,
  type CellState,
  type Checkpoint,
  type ModuleRecord,
  type RunRecord,
} from '../../state/state.ts';
import type { FilesRef } from '../../spec/types.ts';
import { hasValues, producersOf } from '../../state/foreach.ts';

/**
 * Records a checkpoint. Checkpoints from superseded executions are ignored, because the current
 * execution may be further ahead.
 */
export function checkpoint(
  state: CellState,
  { claim, inputsHash, files }: CommandOf<'checkpoint'>,
): Applied {
  const module = moduleAt(state, claim.run, claim.module);
  const known = module !== undefined && liveFences(module).includes(claim.fence);
  const sound =
    files.kind === 'tree' &&
    isSound(files) &&
    inputsHash.length <= NAME_LENGTH_MAX &&
    inputsHash.isWellFormed();
  if (!known || !sound || specOf(module).checkpoint === undefined) return { reply: ok, events: [] };
  editModule(state, module).checkpoint = { files, inputsHash };
  return { reply: ok, events: [{ type: 'checkpointed', run: claim.run, module: claim.module }] };
}

/**
 * Returns the checkpoint that a new execution should resume from. Returns null if there is none, or
 * if the module's inputs have changed since it was saved.
 */
export function checkpointFor(state: CellState, module: ModuleRecord): FilesRef | null {
  const { checkpoint: kept } = module;
  if (kept === null) return null;
  return kept.inputsHash === inputsHashOfModule(state, module) ||
    mutant(state.hooks, 'checkpoint-ignores-inputs')
    ? kept.files
    : null;
}

/**
 * Gives a module of a resumed run the checkpoint that it left in the earlier run. Call it before the
 * module's first claim. `checkpointFor` compares the inputs.
 */
export function inheritCheckpoint(state: CellState, module: ModuleRecord): void {
  const { item, fence } = module;
  let { run, template } = module;
  if (fence !== 0 || specOf(module).checkpoint === undefined) return;
  // The earlier run may itself have been resumed, and have ended before it claimed the module.
  for (const seen = new Map<RunRecord, number>(); !seen.has(run);) {
    seen.set(run, template);
    const { resumes } = run.spec;
    const entry = resumes?.checkpoints?.find((one) => one.module === template);
    const before = entry && findRun(state, resumes!.run);
    if (entry === undefined || before === undefined) return;
    [run, template] = [before, entry.earlier];
    const { first = 0, count = 0 } = run.expansions.get(template) ?? {};
    const old = item < count ? run.modules[item === -1 ? template : first + item] : undefined;
    if (old === undefined || (old.fence === 0 && old.checkpoint === null)) continue;
    // Few items have a checkpoint, and `followsSideEffects` visits all items of the dependencies.
    if (
      old.checkpoint !== module.checkpoint &&
      ![...seen].some((one) => followsSideEffects(...one))
    )
      editModule(state, module).checkpoint = old.checkpoint;
    return;
  }
}

/** Whether a dependency without outputs has run again. No inputs hash shows what it has changed. */
function followsSideEffects(run: RunRecord, template: number): boolean {
  return (run.spec.modules[template]?.needs ?? []).some((need) =>
    producersOf(run, need).some(
      (one) =>
        one.fence !== 0 &&
        one.reusedFrom === 0 &&
        !hasValues(one) &&
        one.outcome?.files === undefined,
    ),
  );
}

export function encodeCheckpoint(kept: Checkpoint | null): EncodedValue {
  return kept === null ? null : [kept.inputsHash, encodeFilesRef(kept.files)];
}

/** @throws SkeinError LOG_DAMAGED */
export function readCheckpoint(plain: readonly EncodedValue[] | null): Checkpoint | null {
  if (plain === null) return null;
  const reader = new EncodedReader(plain, 'checkpoint');
  const kept = { inputsHash: reader.text(), files: decodeFilesRef(reader.list()) };
  reader.end();
  return kept;
}
