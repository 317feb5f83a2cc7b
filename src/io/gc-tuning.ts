/**
 * Tunes garbage collection for file transfers. Buffers live outside the V8 heap, and V8 starts a
 * full mark for every 64 MiB of them. During a transfer that happens ten times a second and uses
 * half of the node's CPU. A V8 flag makes it count buffers together with the heap, so short-lived
 * buffers no longer look like growth.
 *
 * V8 still marks when the total grows by a fraction, which for a small heap is only a few
 * megabytes. A ballast buffer raises that total. It is never written, so it uses no physical
 * memory.
 */
import { setFlagsFromString } from 'node:v8';

const BALLAST_BYTES = 32 * 1024 * 1024;
const ballast: ArrayBuffer[] = [];

/**
 * Tunes the garbage collector for the whole process, so do not call it for a node embedded in
 * another program. It has an effect only on Node.js 24, because other V8 versions reject the flag.
 */
export function tuneGcForBuffers(): void {
  if (!process.versions.v8.startsWith('13.6.') || ballast.length > 0) return;
  setFlagsFromString('--external-memory-accounted-in-global-limit');
  ballast.push(new ArrayBuffer(BALLAST_BYTES));
}
