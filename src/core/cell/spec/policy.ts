/** How runs and modules stand beside others, where the spec says nothing. */
import { GRACE_MS } from '../../../records/limits.ts';
import type { ModulePolicy, ModuleSpec, RunPolicy, RunSpec } from './types.ts';

export { PRIORITY_MAX, PRIORITY_MIN } from '../../../records/limits.ts';
export const PRIORITY_DEFAULT = 5;

export const ordinaryRun: RunPolicy = {
  priority: PRIORITY_DEFAULT,
  parallelMax: 0,
  barrier: 'none',
};
export const ordinaryModule: ModulePolicy = { priority: 0, limits: [], hedgeFactor: 0 };

export function runPolicy(spec: RunSpec): RunPolicy {
  return spec.policy ?? ordinaryRun;
}

export function modulePolicy(spec: ModuleSpec): ModulePolicy {
  return spec.policy ?? ordinaryModule;
}

/** From SIGTERM to SIGKILL. */
export function graceMsOf({ graceMs = GRACE_MS }: ModuleSpec): number {
  return graceMs;
}

/** Two executions must never overlap: it touches the world outside, or it holds what only so many may use. */
export function isExclusive(spec: ModuleSpec): boolean {
  return spec.effectful || modulePolicy(spec).limits.length > 0;
}

/** Keys that no `limit` of a specification can have. */
const OWN_KEY = '\0';

export function ownKey(name: string): string {
  return `${OWN_KEY}${name}`;
}

export function isOwnKey(key: string): boolean {
  return key.startsWith(OWN_KEY);
}
