import type { ModuleSpec } from '../../src/core/cell/spec/types.ts';
import { commandOf, type Behaviour } from './behaviour.ts';

/** Returns `count` identical modules without dependencies. */
export function modulesOf(
  count: number,
  behaviour: Behaviour,
  change: Partial<ModuleSpec> = {},
): ModuleSpec[] {
  return Array.from({ length: count }, (_, at) => ({
    name: `m${at}`,
    needs: [],
    action: { type: 'run', command: commandOf(behaviour) },
    env: {},
    requires: { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] },
    timeoutMs: 60_000,
    retry: { attempts: 3, backoffMs: 200, factor: 2, jitter: true, capMs: 5000 },
    effectful: false,
    durationMs: 0,
    ...change,
  }));
}
