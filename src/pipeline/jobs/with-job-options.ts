/** Applies the options of a job to its compiled run: in the client for `submit`, in a node for `trigger`. */
import { jobOptionDigest, withJobSettings, withLimits } from '../../core/cell/spec/job-settings.ts';
import { modulePolicy } from '../../core/cell/spec/policy.ts';
import { submittedTaskOf } from '../../core/cell/spec/submitted-task.ts';
import type { Limit, ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { formatDuration } from '../../core/text/duration.ts';
import { optionError } from '../../errors.ts';
import type { JobSettings } from '../../records/automation/job-settings.ts';
import { DELAY_MS_MAX } from '../../records/limits.ts';
import { parseDuration } from '../text/units.ts';
import type { JobFields } from './job-fields.ts';

interface Start {
  /** The name of the trigger or the task. `debounce` and `unique` apply within it. */
  readonly name: string;
  readonly now: number;
}

/**
 * @returns The same object if there are no options.
 * @throws SkeinError OPTION_INVALID
 */
export function withJobOptions(spec: RunSpec, options: JobFields, start: Start): RunSpec {
  if (Object.keys(options).length === 0) return spec;
  return withJobSettings(spec, jobSettingsOf(spec, options, start));
}

/** @throws SkeinError OPTION_INVALID */
export function jobSettingsOf(
  spec: RunSpec,
  options: JobFields,
  { name, now }: Start,
): JobSettings {
  checkTakesOptions(spec, options);
  const { delay, debounce, unique, mutex, limit } = options;
  const digestOf = (value: string): string =>
    jobOptionDigest(submittedTaskOf(spec)!.action.sourceName, name, value);
  const limits = [
    mutex === undefined ? [] : { key: mutex, max: 1 },
    limit ? limitOf(limit) : [],
  ].flat();
  if (limits.length > 0) checkPeriods([...modulePolicy(submittedTaskOf(spec)!).limits, ...limits]);
  return {
    ...(delay !== undefined && delaySettings(spec, delay, now)),
    ...(debounce !== undefined && { debounce: digestOf(debounce) }),
    ...(unique !== undefined && { unique: digestOf(unique) }),
    ...(limits.length > 0 && { limits }),
  };
}

function limitOf({ key, max, per }: NonNullable<JobFields['limit']>): Limit {
  return { key, max, ...(per !== undefined && { perMs: parseDuration(per)! }) };
}

/** A module has one limit for each key, and limits with other periods cannot be combined. */
function checkPeriods(limits: readonly Limit[]): void {
  for (const { key, perMs } of limits)
    if (limits.some((other) => other.key === key && other.perMs !== perMs))
      throw optionError(
        'limit',
        `The job and its task use the key ${key} with different values of \`per\`; give each limit a key of its own`,
      );
}

/** @throws SkeinError OPTION_INVALID if there are options, but the run is not that of a task */
export function checkTakesOptions(spec: RunSpec, options: JobFields): void {
  const [option] = Object.keys(options);
  if (option === undefined || submittedTaskOf(spec) !== undefined) return;
  throw optionError(
    option,
    `\`${option}\` is an option of tasks, but ${spec.name} is a pipeline; use \`wait\`, \`mutex\` or \`limit\` in its file`,
  );
}

/**
 * Adds a job's `mutex` and `limit` to its task, and records them for the runs that repeat it.
 * @throws SkeinError OPTION_INVALID
 */
export function withJobLimits(spec: RunSpec, jobLimits: readonly Limit[] = []): RunSpec {
  if (jobLimits.length === 0) return spec;
  const task = submittedTaskOf(spec);
  if (task === undefined)
    throw optionError(
      'mutex',
      `The job has a \`mutex\` or \`limit\`, but no task is named ${spec.name}; give the pipeline the name of its task, or start a new run`,
    );
  return withJobSettings(spec, { limits: jobLimits });
}

/** Copies all limits of an unedited task, even if its stored run lacks `jobLimits`. */
export function withLimitsOf(earlier: ModuleSpec, spec: RunSpec): RunSpec {
  const { limits } = modulePolicy(earlier);
  const modules = spec.modules.map((one) =>
    one.name === earlier.name ? withLimits(one, limits) : one,
  );
  return { ...spec, modules };
}

/** A time is stored as it is, so that this machine's clock does not decide when the job is due. */
function delaySettings(spec: RunSpec, delay: string, now: number): JobSettings {
  const delayMs = delayMsOf(spec, delay, now);
  if (parseDuration(delay) !== undefined) return { delayMs };
  return { delayMs, dueAt: Math.max(1, Date.parse(delay)) };
}

function delayMsOf({ deadlineMs = Infinity }: RunSpec, delay: string, now: number): number {
  const ms = parseDuration(delay) ?? Math.max(0, Date.parse(delay) - now);
  if (ms > DELAY_MS_MAX)
    throw optionError(
      'delay',
      `\`delay\` is ${formatDuration(ms)}, but the limit is ${formatDuration(DELAY_MS_MAX)}; check its unit`,
    );
  if (ms >= deadlineMs)
    throw optionError(
      'delay',
      `\`delay\` is ${formatDuration(ms)}, so the job would miss its \`deadline\` of ${formatDuration(deadlineMs)}, which includes the delay`,
    );
  return ms;
}
