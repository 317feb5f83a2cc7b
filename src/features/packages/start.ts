/** Opens the package environments of a real node. */
import type { Packages } from '../../ports/packages.ts';
import { openPackages, type CondaPackagesInit } from './io/conda-packages.ts';

export interface PackageEnvironments {
  readonly port: Packages;
  /** Ends the solves and builds that are still running. */
  close(): void;
}

/** Call it after the executor has killed the processes of an earlier node. */
export function startPackages(init: Omit<CondaPackagesInit, 'stopped'>): PackageEnvironments {
  const stopped = new AbortController();
  return {
    port: openPackages({ ...init, stopped: stopped.signal }),
    close: () => stopped.abort(),
  };
}
