/**
 * Checkpoints of simulated modules. A checkpoint records the module's progress and inputs, so that
 * the next execution can resume. Some modules produce a different output when they are rebuilt,
 * which tests that checkpoints from outdated inputs are discarded.
 */
import type { BlobFile, FilesRef, ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { encodeTree } from '../../src/protocol/blobs/tree-codec.ts';
import { behaviourText, behaviourOf, commandOf, VARIES_VARIABLE } from './behaviour.ts';
import type { BlobDisk } from '../ports/blob-store.ts';
import { isCorruptBlob, storeSimBlob, simBlobOf, type BlobAdded } from './files.ts';
import type { Prng } from '../kernel/prng.ts';

/**
 * Mean extra duration of a module with checkpoints. The module needs it because checkpoints are at
 * least one second apart.
 */
export const CHECKPOINTED_MS = 3000;
const EVERY_MS = [1000, 1000, 2000];
const VARIES_RATE = 0.5;

export interface CheckpointProgress {
  /** Identifies the inputs of the execution that saved the checkpoint. */
  readonly sum: number;
  readonly doneMs: number;
}

/**
 * Adds checkpoints to some of the run's modules.
 * @param rate Probability that a module has checkpoints.
 */
export function withCheckpoints(random: Prng, rate: number, spec: RunSpec): RunSpec {
  const varying = (module: ModuleSpec): ModuleSpec =>
    random.chance(VARIES_RATE)
      ? { ...module, env: { ...module.env, [VARIES_VARIABLE]: '1' } }
      : module;
  return {
    ...spec,
    modules: spec.modules.map((module) =>
      varying(random.chance(rate) ? checkpointed(random, module) : module),
    ),
  };
}

/**
 * Adds checkpoints to a module and makes it run long enough to write some. A module that fails,
 * hangs or could time out is returned unchanged.
 */
function checkpointed(random: Prng, module: ModuleSpec): ModuleSpec {
  const { action } = module;
  const { kind, durationMs } = behaviourOf(behaviourText(module));
  if (kind === 'hang' || kind === 'fail' || module.timeoutMs < 10 * CHECKPOINTED_MS) return module;
  const command = commandOf({ kind, durationMs: durationMs + random.int(0, 2 * CHECKPOINTED_MS) });
  const longer: ModuleSpec['action'] =
    action.type === 'bundle' ? { ...action, export: command } : { type: 'run', command };
  return {
    ...module,
    action: longer,
    checkpoint: { folder: 'state', everyMs: random.pick(EVERY_MS) },
  };
}

/**
 * Stores a checkpoint.
 * @returns undefined if the disk is full.
 */
export function storeSimCheckpoint(
  shelf: BlobDisk,
  { sum, doneMs }: CheckpointProgress,
  at: number,
  added: BlobAdded,
): FilesRef | undefined {
  const file = simBlobOf(new TextEncoder().encode(`${sum} ${Math.floor(doneMs)}\n`));
  const size = file.bytes.byteLength;
  const tree = simBlobOf(encodeTree([{ path: 'reached', cid: file.cid, size, executable: false }]));
  return storeSimBlob(shelf, file, at, added) && storeSimBlob(shelf, tree, at, added)
    ? { kind: 'tree', cid: tree.cid, name: '', size, count: 1 }
    : undefined;
}

/**
 * Reads a checkpoint.
 * @returns undefined if there is none or it is corrupt.
 */
export function readSimCheckpoint(
  shelf: BlobDisk,
  [file]: readonly BlobFile[],
): CheckpointProgress | undefined {
  if (file === undefined || isCorruptBlob(shelf, file.cid)) return undefined;
  const [sum, doneMs] = new TextDecoder()
    .decode(shelf.whole.get(file.cid)!.bytes)
    .split(' ')
    .map(Number);
  return { sum: sum!, doneMs: doneMs! };
}
