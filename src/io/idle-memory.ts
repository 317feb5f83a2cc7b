/**
 * Returns memory to the system once a node has become idle.
 *
 * V8's memory reducer shrinks the heap in small steps, which do not delay heartbeats as one forced
 * collection would. It waits for a low allocation rate, however, and measures that rate only slowly
 * after heavy load. While the flag `--optimize-for-size` is set, the reducer starts without waiting.
 */
import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';
import { hasTunableGc } from './gc-tuning.ts';

const CHECK_MS = 2000;
/** A node is idle while its event loop is busy for less than this share of the time. */
const IDLE_UTILIZATION_MAX = 0.1;
/** A pause between two batches should not cost the heap that the second one needs. */
const IDLE_CHECKS_MIN = 10;

/** This affects the whole process, so do not call it for a node embedded in another program. */
export function releaseMemoryWhenIdle(checkMs = CHECK_MS): void {
  if (!hasTunableGc) return;
  let previous = performance.eventLoopUtilization();
  let idleChecks = 0;
  setInterval(() => {
    const current = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(current, previous);
    previous = current;
    const wasIdle = idleChecks >= IDLE_CHECKS_MIN;
    idleChecks = utilization < IDLE_UTILIZATION_MAX ? idleChecks + 1 : 0;
    const isIdle = idleChecks >= IDLE_CHECKS_MIN;
    if (isIdle !== wasIdle) favourSize(isIdle);
  }, checkMs).unref();
  // V8 rejects cached code that was saved under other flags.
  process.prependOnceListener('exit', () => favourSize(false));
}

function favourSize(isOn: boolean): void {
  setFlagsFromString(isOn ? '--optimize-for-size' : '--no-optimize-for-size');
}
