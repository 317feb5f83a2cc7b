/**
 * Bundles (function code stored as blobs) for simulated runs. A simulated function's behaviour is
 * encoded in its name, so a bundle's content does not matter.
 */
import type { FilesRef, ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { submittedBlobs } from '../../src/core/cell/spec/files/files.ts';
import { commandOf } from './behaviour.ts';
import { simBlobOf, type SimBlob } from './files.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';

const SIZES = [300, 3000, 40_000];

/** There are only a few bundles, so that several runs share one. */
const bundles: readonly SimBlob[] = SIZES.map((size, at) =>
  simBlobOf(new TextEncoder().encode(`// bundle ${at}\n`.padEnd(size, '.'))),
);
const bytesOf = new Map(bundles.map(({ cid, bytes }) => [cid, bytes]));

/** Converts some of a run's modules into functions of one bundle. */
export function withBundle(random: Prng, spec: RunSpec): RunSpec {
  const { cid, bytes } = random.pick(bundles);
  const blob: FilesRef = { kind: 'file', cid, name: 'steps.ts', size: bytes.byteLength, count: 1 };
  return {
    ...spec,
    modules: spec.modules.map((module) => (random.chance(0.6) ? functionOf(module, blob) : module)),
    bundles: { [cid]: blob },
  };
}

/** Converts a command module into an equivalent function of this bundle. */
function functionOf(module: ModuleSpec, { cid }: FilesRef): ModuleSpec {
  return module.action.type === 'run'
    ? {
        ...module,
        action: {
          type: 'bundle',
          bundle: cid,
          export: module.action.command,
          sourceName: './steps.ts',
        },
      }
    : module;
}

/** Returns a run whose modules are all functions of one bundle. */
export function bundledRun(name: string, modules: readonly ModuleSpec[]): RunSpec {
  const { cid, bytes } = bundles[1]!;
  const blob: FilesRef = { kind: 'file', cid, name: 'steps.ts', size: bytes.byteLength, count: 1 };
  return {
    name,
    params: {},
    env: {},
    modules: modules.map((module) => functionOf(module, blob)),
    bundles: { [cid]: blob },
  };
}

/** The function that every simulated node has registered. Its name encodes its behaviour. */
export const COMPUTING_FUNCTION = commandOf({ kind: 'ok', durationMs: 15_000 });

/**
 * Uploads a run's files to the node unless it has them, as a client does before submitting.
 * @returns false if the node is down or its disk is full.
 */
export function uploadRunFiles(node: SimNode, spec: RunSpec): boolean {
  for (const { cid } of submittedBlobs(spec)) if (!put(node, cid)) return false;
  return true;
}

/** Uploads all bundles again, so that a cluster that lost every copy can finish its runs. */
export function reuploadBundles(node: SimNode): void {
  for (const { cid } of bundles) put(node, cid);
}

function put(node: SimNode, cid: SimBlob['cid']): boolean {
  const bytes = bytesOf.get(cid);
  return bytes === undefined ? node.incarnation !== undefined : uploadBlob(node, { cid, bytes });
}

/** @returns false if the node is down or its disk is full. */
export function uploadBlob({ blobs, incarnation }: SimNode, { cid, bytes }: SimBlob): boolean {
  if (incarnation === undefined) return false;
  if (blobs.whole.has(cid) && blobs.whole.get(cid)?.loose !== true) return true;
  if (blobs.bytes + bytes.byteLength > blobs.bytesMax) return false;
  blobs.put(cid, bytes, undefined, incarnation.process.wall());
  incarnation.process.run(() => incarnation.runtime.blobs.added(cid, bytes.byteLength));
  return true;
}
