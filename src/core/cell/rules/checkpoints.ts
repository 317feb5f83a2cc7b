/**
 * Checkpoints save an execution's progress, so that the next execution can resume after a node loss
 * or a failed attempt. Only the most recently reported checkpoint of a module is kept. No decision
 * depends on it, so losing one only costs time.
 */
import { mutant } from '../../lib/mutants.ts';
import { EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import { liveFences, specOf } from '../state/accessors.ts';
import { encodeFilesRef, isSound, decodeFilesRef } from '../spec/files.ts';
import { inputsHashOfModule } from '../state/inputs.ts';
import { NAME_LENGTH_MAX } from '../spec/limits.ts';
import { editModule } from '../state/mutate.ts';
import { ok, type Applied } from '../spec/reply.ts';
import { moduleAt, type CellState, type Checkpoint, type ModuleRecord } from '../state/state.ts';
import type { Command, FilesRef } from '../spec/types.ts';

/**
 * Records a checkpoint. Checkpoints from superseded executions are ignored, because the current
 * execution may be further ahead.
 */
export function checkpoint(
  state: CellState,
  { claim, inputsHash, files }: Extract<Command, { type: 'checkpoint' }>,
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
