/** Makes the run of one job from the run of its task. Nodes, clients and the reducer share this. */
import type { JobSettings } from '../../../records/automation/job-settings.ts';
import type { Wait } from '../../../records/automation/wait.ts';
import { anyRequires } from './matching.ts';
import { modulePolicy } from './policy.ts';
import { submittedTaskOf } from './submitted-task.ts';
import { DELAY_MODULE } from '../../text/waits.ts';
import type { Limit, ModuleSpec, RunSpec } from './types.ts';
import { DURATION_MS_MAX } from '../../../records/limits.ts';
import { withInputFile } from './input-file.ts';
import { Hasher } from '../../lib/hash.ts';

const ONLY_INPUT = ['input'];

/** @param base The run of a task. */
export function withJobSettings(base: RunSpec, settings: JobSettings): RunSpec {
  const spec = settings.inputFile === undefined ? base : withInputFile(base, settings.inputFile);
  const { input, delayMs, dueAt, debounce, unique, limits = [] } = settings;
  const modules = limits.length === 0 ? spec.modules : limited(spec, limits);
  return {
    ...spec,
    ...(input !== undefined && { params: { ...spec.params, input }, given: ONLY_INPUT }),
    modules: delayMs === undefined ? modules : delayed(modules, delayMs, dueAt),
    ...(limits.length > 0 && { jobLimits: limits }),
    ...(debounce !== undefined && { debounce }),
    ...(unique !== undefined && { unique }),
  };
}

function limited(spec: RunSpec, limits: readonly Limit[]): ModuleSpec[] {
  const task = submittedTaskOf(spec);
  return spec.modules.map((one) => (one === task ? withLimits(one, limits) : one));
}

/** Whether the previous release would not run a job with these settings correctly. */
export function needsCurrentLevel({ delayMs = 0, inputFile, limits = [] }: JobSettings): boolean {
  const hasRate = limits.some(({ perMs }) => perMs !== undefined);
  return hasRate || delayMs > DURATION_MS_MAX || inputFile !== undefined;
}

/**
 * Returns the stored form of a `debounce` or `unique` value.
 * @param name The name of the trigger or the task.
 */
export function jobOptionDigest(sourceName: string, name: string, value: string): string {
  return new Hasher().text(sourceName).text(name).text(value).hex();
}

/** A job can tighten a limit of its task, but not loosen it. */
export function withLimits(task: ModuleSpec, added: readonly Limit[]): ModuleSpec {
  if (added.length === 0) return task;
  const policy = modulePolicy(task);
  const byKey = new Map<string, Limit>();
  for (const limit of [...policy.limits, ...added]) {
    const first = byKey.get(limit.key) ?? limit;
    byKey.set(limit.key, { ...first, max: Math.min(first.max, limit.max) });
  }
  return { ...task, policy: { ...policy, limits: [...byKey.values()] } };
}

/** Appends a wait, and makes the first modules come after it. */
function delayed(modules: readonly ModuleSpec[], durationMs: number, dueAt?: number): ModuleSpec[] {
  const after = [modules.length];
  const wait: Wait = {
    kind: 'duration',
    event: '',
    durationMs,
    message: '',
    isDelay: true,
    ...(dueAt !== undefined && { dueAt }),
  };
  const delay: ModuleSpec = {
    name: DELAY_MODULE,
    needs: [],
    action: { type: 'run', command: 'false' },
    env: {},
    requires: { ...anyRequires, cpu: 0 },
    timeoutMs: 0,
    retry: { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 },
    effectful: false,
    durationMs: Math.min(durationMs, DURATION_MS_MAX),
    wait,
  };
  return [
    ...modules.map((one) => (one.needs.length === 0 ? { ...one, needs: after, after } : one)),
    delay,
  ];
}
