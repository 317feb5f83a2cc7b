/**
 * Checkpoints of simulated modules: how far one has come, and on which inputs. Its next execution goes on from there. And
 * modules that put out something else when they run again, without which all checkpoints would fit.
 */
import type { BlobFile, FilesRef, ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { encodeTree } from '../../src/protocol/tree-codec.ts';
import { behaviourText, behaviourOf, commandOf, VARIES_VARIABLE } from './behaviour.ts';
import type { BlobShelf } from '../ports/blob-store.ts';
import { isWrong, leave, made, type Added } from './files.ts';
import type { Prng } from '../kernel/prng.ts';

/** What a module with checkpoints takes beside its own time, on average: the shortest pause between two is a second. */
export const CHECKPOINTED_MS = 3000;
const EVERY_MS = [1000, 1000, 2000];
const VARIES_RATE = 0.5;

export interface Reached {
  /** What the module will put out: of other inputs it would be another. */
  readonly sum: number;
  readonly doneMs: number;
}

/** @param rate probability that a module has them. */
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

/** One that takes longer, so that there is something to keep; not one that would be over its time then. */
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

/** @returns undefined when there is no room for it. */
export function leaveCheckpoint(
  shelf: BlobShelf,
  { sum, doneMs }: Reached,
  at: number,
  added: Added,
): FilesRef | undefined {
  const file = made(new TextEncoder().encode(`${sum} ${Math.floor(doneMs)}\n`));
  const size = file.bytes.byteLength;
  const tree = made(encodeTree([{ path: 'reached', cid: file.cid, size, executable: false }]));
  return leave(shelf, file, at, added) && leave(shelf, tree, at, added)
    ? { kind: 'tree', cid: tree.cid, name: '', size, count: 1 }
    : undefined;
}

/** @returns undefined when there is none, or it has rotted. */
export function reachedIn(shelf: BlobShelf, [file]: readonly BlobFile[]): Reached | undefined {
  if (file === undefined || isWrong(shelf, file.cid)) return undefined;
  const [sum, doneMs] = new TextDecoder()
    .decode(shelf.whole.get(file.cid)!.bytes)
    .split(' ')
    .map(Number);
  return { sum: sum!, doneMs: doneMs! };
}
