/**
 * Tunes garbage collection for file transfers. Buffers live outside the V8 heap, and V8 starts a
 * full mark for every 64 MiB of them. During a transfer that happens ten times a second and uses
 * half of the node's CPU. A V8 flag makes it count buffers together with the heap, so short-lived
 * buffers no longer look like growth.
 *
 * V8 still marks when that total grows by a tenth, but frees dead buffers in a minor collection only
 * once enough have accumulated (young-buffers.ts). A ballast buffer raises the total, so that the
 * minor collection comes first. It is never written, so it uses no physical memory.
 */
import { setFlagsFromString } from 'node:v8';
import { usableMemory } from './capabilities/resources.ts';
import { freeBuffersEarly, hasTunableGc } from './young-buffers.ts';

const BALLAST_BYTES_MAX = 640 * 1024 * 1024;
/**
 * The ballast's largest share of the memory. After heavy load, V8 tolerates dead buffers of up to
 * three times the ballast's size.
 */
const BALLAST_SHARE_MAX = 1 / 16;
const ballast: ArrayBuffer[] = [];
const FLAG = 'external-memory-accounted-in-global-limit';

/**
 * Tunes the garbage collector for the whole process, so do not call it for a node embedded in
 * another program. It has an effect only on Node.js 24, because other V8 versions reject the flag.
 */
export function tuneGcForBuffers(): void {
  if (!hasTunableGc || ballast.length > 0) return;
  freeBuffersEarly();
  setFlagsFromString(`--${FLAG}`);
  // Reset the flag before code is cached on exit, because V8 rejects code saved under other flags.
  process.prependOnceListener('exit', () => setFlagsFromString(`--no-${FLAG}`));
  const bytes = Math.min(BALLAST_BYTES_MAX, usableMemory() * BALLAST_SHARE_MAX);
  try {
    ballast.push(new ArrayBuffer(bytes));
  } catch {
    // The host limits virtual memory. Without the ballast, transfers only use more CPU.
  }
}
