/**
 * Padding per module. It makes a run take about 180 KB in the log, so that a few runs exceed one
 * message.
 */
import type { ModuleSpec } from '../../src/core/cell/spec/types.ts';
import { modulesOf } from '../workload/modules.ts';

const BALLAST_LENGTH = 30_000;

/**
 * Returns the modules of a big run. Each has different padding, because equal strings are encoded
 * once.
 */
export function bigRun(): ModuleSpec[] {
  return modulesOf(6, { kind: 'ok', durationMs: 10 }).map((module, at) => ({
    ...module,
    env: { BALLAST: String(at).padEnd(BALLAST_LENGTH, '.') },
  }));
}
