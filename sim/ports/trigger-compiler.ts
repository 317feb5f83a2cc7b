/** Compiles a simulated trigger, by listing the share in its parameter `files`. */
import { filesOfParam } from '../../src/core/cell/spec/files/files.ts';
import type { CompileTrigger } from '../../src/ports/trigger-compiler.ts';
import type { Process } from '../kernel/kernel.ts';
import type { SimNode } from '../sim-node.ts';
import { listOf } from '../workload/files.ts';

export const COMPILE_MS = 1500;

export function simTriggerCompiler(node: SimNode, process: Process): CompileTrigger {
  return ({ spec }, done) => {
    const timer = process.setTimer(COMPILE_MS, () => {
      const stored = filesOfParam(spec.params, 'files')!;
      const share = node.shares.get(stored.share!.name);
      if (share === undefined) return done(new Error('the share is gone'));
      const { cid, bytes } = listOf([...share.values()]);
      node.blobs.put(cid, bytes, undefined, process.wall());
      node.runtime!.blobs.added(cid, bytes.byteLength);
      done({ ...spec, params: { files: { ...stored, cid, size: share.size, count: share.size } } });
    });
    return () => timer.cancel();
  };
}
