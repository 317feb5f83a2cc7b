/**
 * Tunes garbage collection for file transfers, for a large state and, on a node without slots, for
 * little memory.
 *
 * Buffers live outside the V8 heap, and V8 starts a full mark for every 64 MiB of them. During a
 * transfer that happens ten times a second and uses half of the node's CPU. A V8 flag makes it count
 * buffers together with the heap, so short-lived buffers no longer look like growth.
 *
 * V8 still marks when that total grows by a tenth, but frees dead buffers in a minor collection only
 * once there are 64 MiB of them. A ballast buffer raises the total, so that the minor collection
 * comes first. It is never written, so it uses no physical memory.
 *
 * A second flag lowers that threshold to 32 MiB. More freed memory would go back to the system, only
 * to be faulted in again.
 */
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString, type HeapSpaceInfo } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { usableMemory } from './resources.ts';

const BALLAST_BYTES_MAX = 640 * 1024 * 1024;
/**
 * The ballast's largest share of the memory. After heavy load, V8 tolerates dead buffers of up to
 * three times the ballast's size.
 */
const BALLAST_SHARE_MAX = 1 / 16;
const ballast: ArrayBuffer[] = [];
const FLAG = 'external-memory-accounted-in-global-limit';
/**
 * V8 starts a minor collection when young buffers reach four times this flag's value. It reads the flag
 * at each allocation of a buffer, and the size of the existing heap does not change.
 */
const YOUNG_FLAG = 'scavenger-max-new-space-capacity-mb';
const YOUNG_DEFAULT_MIB = 32;
const YOUNG_MIB = 8;

/** How much the old generation may grow between full collections. V8 allows up to 300 %. */
const OLD_GROWTH_PERCENT = 10;
/** The same on a node with slots, once it has reached `LARGE_HEAP_BYTES`. */
const LARGE_GROWTH_PERCENT = 30;
const LARGE_HEAP_BYTES = 128 * 1024 * 1024;
/**
 * The young generation stops growing once it is seen at this size. It may take twice as much, because
 * V8 commits its second half on demand. V8 allows up to 128 MiB.
 */
const YOUNG_BYTES_MAX = 8 * 1024 * 1024;

/** Whether this is the V8 of Node.js 24. Other versions reject the flags. */
export const hasTunableGc = process.versions.v8.startsWith('13.6.');

/**
 * Tunes the garbage collector for the whole process, so do not call it for a node embedded in
 * another program.
 */
export function tuneGcForBuffers(): void {
  if (!hasTunableGc || ballast.length > 0) return;
  setFlagsFromString(`--${YOUNG_FLAG}=${YOUNG_MIB}`);
  setFlagsFromString(`--${FLAG}`);
  // Reset the flags before code is cached on exit, because V8 rejects code saved under other flags.
  process.prependOnceListener('exit', () => {
    setFlagsFromString(`--no-${FLAG}`);
    setFlagsFromString(`--${YOUNG_FLAG}=${YOUNG_DEFAULT_MIB}`);
  });
  const bytes = Math.min(BALLAST_BYTES_MAX, usableMemory() * BALLAST_SHARE_MAX);
  try {
    ballast.push(new ArrayBuffer(bytes));
  } catch {
    // The host limits virtual memory. Without the ballast, transfers only use more CPU.
  }
}

/**
 * Keeps the heap close to the size of its live objects, at the cost of more collections. By default,
 * most of a busy node's memory is space that V8 keeps for garbage. Like `tuneGcForBuffers`, this
 * affects the whole process.
 */
export function tuneGcForMemory(): void {
  if (!hasTunableGc) return;
  setFlagsFromString(`--heap-growing-percent=${OLD_GROWTH_PERCENT}`);
  // V8 reads the young generation's limit only at start-up, but its growth factor each time.
  let factor = 1;
  setYoungGrowth(factor);
  const observer = new PerformanceObserver(() => {
    const wanted = spaceNamed('new_space').space_size < YOUNG_BYTES_MAX ? 2 : 1;
    if (wanted !== factor) setYoungGrowth(wanted);
    factor = wanted;
  });
  observer.observe({ type: 'gc' });
  process.prependOnceListener('exit', () => {
    setFlagsFromString('--heap-growing-percent=0');
    setYoungGrowth(2);
  });
  shrinkHeap();
}

/**
 * Limits the growth of a large heap, which V8 would let reach four times its live objects. Like
 * `tuneGcForBuffers`, this affects the whole process. `tuneGcForMemory` makes it unnecessary.
 */
export function tuneGcForLargeHeap(): void {
  if (!hasTunableGc) return;
  const observer = new PerformanceObserver(() => {
    if (spaceNamed('old_space').space_used_size < LARGE_HEAP_BYTES) return;
    observer.disconnect();
    setFlagsFromString(`--heap-growing-percent=${LARGE_GROWTH_PERCENT}`);
    process.prependOnceListener('exit', () => setFlagsFromString('--heap-growing-percent=0'));
  });
  observer.observe({ type: 'gc' });
}

function spaceNamed(name: string): HeapSpaceInfo {
  return getHeapSpaceStatistics().find(({ space_name }) => space_name === name)!;
}

function setYoungGrowth(factor: number): void {
  setFlagsFromString(`--semi-space-growth-factor=${factor}`);
}

/** Returns unused heap space to the system, which V8 would do only once it is idle. */
export function shrinkHeap(): void {
  if (!hasTunableGc) return;
  const isExposed = globalThis.gc !== undefined;
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as NodeJS.GCFunction;
  if (!isExposed) setFlagsFromString('--no-expose-gc');
  collect({ type: 'major', flavor: 'last-resort' });
}
