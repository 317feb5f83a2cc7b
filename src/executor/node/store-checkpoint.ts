/** Moves the supervisor's copy of a checkpoint into the blob store. */
import type { FilesRef } from '../../core/cell/spec/types.ts';
import { errorMessage } from '../../errors.ts';
import type { Execution } from '../../ports/executor.ts';
import type { Note } from '../../ports/observer.ts';
import { recordCheckpoint, type BlobFileStore } from './files.ts';
import type { Line } from '../shared/lines.ts';

interface Checkpointed {
  readonly execution: Execution;
}

interface CheckpointSink<T> {
  readonly shelf: BlobFileStore | undefined;
  readonly kept: (active: T, files: FilesRef) => void;
  readonly notify: (note: Note) => void;
}

/**
 * Stores a checkpoint. A failure is only logged, and the module continues.
 * @param active If it is undefined, the execution has ended and the checkpoint is discarded.
 */
export async function storeCheckpoint<T extends Checkpointed>(
  line: Line,
  active: T | undefined,
  { shelf, kept, notify }: CheckpointSink<T>,
): Promise<void> {
  try {
    const files = await recordCheckpoint(line, active && shelf);
    if (files !== undefined && active !== undefined) kept(active, files);
  } catch (error) {
    const message = errorMessage(error);
    notify({
      level: 'warn',
      event: 'checkpoint-not-kept',
      message: `could not store a checkpoint of ${active?.execution.spec.name ?? 'a module'}: ${message}`,
    });
  }
}
