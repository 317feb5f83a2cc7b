/** The scheduling policies of runs and modules, and their defaults. */
import { GRACE_MS } from '../../../records/limits.ts';
import type { ModulePolicy, ModuleSpec, RunPolicy, RunSpec } from './types.ts';

export { PRIORITY_MAX, PRIORITY_MIN } from '../../../records/limits.ts';
export { placementPolicies } from '../../../records/placement.ts';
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

/** Returns the time between SIGTERM and SIGKILL when a module is stopped. */
export function graceMsOf({ graceMs = GRACE_MS }: ModuleSpec): number {
  return graceMs;
}

/**
 * Whether two executions of a module must never overlap, because it is effectful or holds a mutex
 * or limit.
 */
export function isExclusive(spec: ModuleSpec): boolean {
  return spec.effectful || modulePolicy(spec).limits.length > 0;
}

/** The prefix of internal permit keys. A `limit` in a spec may not begin with it. */
const OWN_KEY = '\0';

export function ownKey(name: string): string {
  return `${OWN_KEY}${name}`;
}

export function isOwnKey(key: string): boolean {
  return key.startsWith(OWN_KEY);
}

/** The time limit of a module without `timeout`. */
export const DEFAULT_TIMEOUT_MS = 30 * 60_000;

/** Names a module's timeout in an error. A user who has never set one also learns how to. */
export function timeoutText(timeoutMs: number): string {
  if (timeoutMs !== DEFAULT_TIMEOUT_MS) return `its timeout of ${timeoutMs / 1000} s`;
  return `its timeout of ${timeoutMs / 60_000} minutes, the default in pipelines; give the module a longer one, such as \`timeout: 4h\`, or \`timeout: 0\` for no limit`;
}
