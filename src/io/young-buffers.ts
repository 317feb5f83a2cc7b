/**
 * Makes V8 free short-lived buffers early. It starts a minor collection when young buffers reach
 * twice the largest size of the young generation, which is 64 MiB by default. By then a full
 * collection is due too, and the freed memory goes back to the system, only to be faulted in again.
 */

/** V8 reads the flag at each allocation of a buffer. The size of the existing heap does not change. */
const FLAG = 'scavenger-max-new-space-capacity-mb';
const DEFAULT_MIB = 32;
const TUNED_MIB = 8;

/** Whether this is the V8 of Node.js 24. Other versions may reject the flags that Skein sets. */
export const hasTunableGc = process.versions.v8.startsWith('13.6.');

/** Affects the whole process, so do not call it in a library. */
export function freeBuffersEarly(): void {
  if (!hasTunableGc) return;
  // The module is loaded late, because most commands never get here.
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  setFlagsFromString(`--${FLAG}=${TUNED_MIB}`);
  // Reset the flag before code is cached on exit, because V8 rejects code saved under other flags.
  process.prependOnceListener('exit', () => setFlagsFromString(`--${FLAG}=${DEFAULT_MIB}`));
}
