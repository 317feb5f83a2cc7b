/** The settings of every simulation that a user starts, on the command line or in the browser. */
import { timingProfiles } from '../../src/options/timing.ts';
import { TAKEOVER_DEFAULT } from '../../src/runtime/init.ts';
import type { ClusterInit } from '../cluster.ts';
import { WIRED } from '../ports/network-options.ts';

/** Nodes without flags, on a wired network and with fast disks. */
export const DEFAULT_SETTINGS = {
  timing: timingProfiles.default,
  takeover: TAKEOVER_DEFAULT,
  network: WIRED,
  diskMeanMs: 0.2,
} as const satisfies Partial<ClusterInit>;
