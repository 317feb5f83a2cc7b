/** Permanently changes the user of this process, which must have CAP_SETUID and CAP_SETGID. */
import { readFileSync } from 'node:fs';
import type { ModuleUser } from '../shared/confinement.ts';

/**
 * Afterwards, the process has no capabilities. Other processes of the user cannot trace it, because
 * it has executed no program since the change.
 * @throws Error if the process still has more rights than the user
 */
export function becomeUser({ uid, gid, groups }: ModuleUser): void {
  process.setgroups!([...groups]);
  process.setgid!(gid);
  // The kernel clears the capabilities only of a process that stops being root.
  process.setuid!(0);
  process.setuid!(uid);
  if (!/^CapPrm:\s*0+$/m.test(readFileSync('/proc/self/status', 'latin1')))
    throw new Error('the process has kept its capabilities');
}
