/**
 * Decides whether a version of a trigger serves an earlier job, and builds the job's new spec.
 * Nothing here reads the state. See src/features/triggers/DESIGN.md.
 */
import type { TriggerValue } from '../../../records/automation/trigger.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { jsonText } from '../../lib/json-text.ts';
import { decodeStoredRun } from '../occasions/stored-run.ts';
import { isNameTool, isProgramTool } from '../spec/builtin-tools.ts';
import { filesOf } from '../spec/files/files.ts';
import { declaredParams, isSourceParam } from '../spec/files/source.ts';
import type { Json, ModuleSpec, RunSpec } from '../spec/types.ts';
import { inFormOf } from '../spec/input-file.ts';

/** The fields of a module that belong to its code. All others stay the job's. */
const MODULE_CODE = [
  'action',
  'invocation',
  'npmPackages',
  'env',
  'secrets',
  'variableSecrets',
  'hasFinalErrors',
  'hasNoEffects',
  'files',
  'cache',
  'strictCache',
  'cacheHints',
  'caches',
  'container',
  'serviceContainers',
  'packages',
  'sandbox',
  'temporaryHome',
  'fixedPath',
] as const satisfies readonly (keyof ModuleSpec)[];

/** The same for a run, besides its source files. */
const RUN_CODE = ['env', 'bundles', 'origin', 'git'] as const satisfies readonly (keyof RunSpec)[];

const waitingRuns = new WeakMap<TriggerValue, RunSpec>();

/** Returns the run of the trigger's last version with `--waiting`, if that serves this job. */
export function servingRun(job: RunSpec, value: TriggerValue): RunSpec | undefined {
  const { waiting } = value;
  if (waiting === undefined || (job.occasion?.code?.edit ?? 0) >= waiting.edit) return undefined;
  const stored = getOrCreate(waitingRuns, value, () =>
    decodeStoredRun((waiting.replaced ?? value).spec)!,
  );
  const code = inFormOf(job, stored);
  if (shapeOf(job) !== shapeOf(code) || needsOtherPlatform(job, code)) return undefined;
  return addsEffect(job, code) ? undefined : code;
}

/** Whether `code` is effectful where the job is not, so that the job could run it twice. */
function addsEffect(job: RunSpec, code: RunSpec): boolean {
  return code.modules.some(({ effectful }, at) => effectful && !job.modules[at]?.effectful);
}

/** Leaves out a job's delay. Modules are matched by position, so it counts as one only at the end. */
function tasksOf({ modules }: RunSpec): readonly ModuleSpec[] {
  return modules.at(-1)?.wait?.isDelay === true ? modules.slice(0, -1) : modules;
}

/** Describes what the records of a run are built from. */
function shapeOf(spec: RunSpec): string {
  const tasks = tasksOf(spec);
  const shapes = tasks.map((task) => [
    task.name,
    task.wait?.kind ?? null,
    task.needs.filter((need) => need < tasks.length),
    task.foreach?.source ?? null,
    filesOf(task).inputs,
    task.publishes ?? null,
    task.checkpoint?.folder ?? null,
  ]);
  return jsonText([spec.name, shapes] as Json);
}

/** Whether a module of `code` has native code for a platform that its namesake is not limited to. */
export function needsOtherPlatform(job: RunSpec, code: RunSpec): boolean {
  return code.modules.some(({ name, npmPackages }) => {
    const native = npmPackages?.native;
    const requires = native && job.modules.find((module) => module.name === name)?.requires;
    if (native === undefined || requires === undefined) return false;
    return requires.os.join() !== native.os || requires.arch.join() !== native.arch;
  });
}

/** @param code The result of `servingRun`. */
export function withCode(job: RunSpec, code: RunSpec): RunSpec {
  return {
    ...withFields(job, code, RUN_CODE),
    params: { ...declaredParams(job.params), ...sourceFilesOf(code) },
    modules: job.modules.map((module, at) => {
      const task = code.modules[at];
      return task === undefined ? module : withModuleCode(module, task);
    }),
  };
}

function withModuleCode(module: ModuleSpec, task: ModuleSpec): ModuleSpec {
  const tools = Object.fromEntries([
    ...Object.entries(module.requires.tools).filter(([tool]) => !isToolOfCode(tool)),
    ...Object.entries(task.requires.tools).filter(([tool]) => isToolOfCode(tool)),
  ]);
  return { ...withFields(module, task, MODULE_CODE), requires: { ...module.requires, tools } };
}

/** Whether the compiler derives a tool from the code, unlike those that `requires` names. */
function isToolOfCode(tool: string): boolean {
  return !isProgramTool(tool) && !isNameTool(tool);
}

function withFields<T extends object>(target: T, source: T, fields: readonly (keyof T)[]): T {
  const copy = { ...target };
  for (const field of fields) {
    if (source[field] === undefined) delete copy[field];
    else copy[field] = source[field];
  }
  return copy;
}

function sourceFilesOf({ params }: RunSpec): RunSpec['params'] {
  return Object.fromEntries(Object.entries(params).filter(([name]) => isSourceParam(name)));
}

export function hasSameSourceFiles(one: RunSpec, other: RunSpec): boolean {
  return jsonText(sourceFilesOf(one)) === jsonText(sourceFilesOf(other));
}

/** Returns a text that is equal for two runs if their tasks would run the same code. */
export function codeTextOf(spec: RunSpec): string {
  const code = tasksOf(spec).map((task) => MODULE_CODE.map((field) => task[field] ?? null));
  return jsonText([code, spec.env, sourceFilesOf(spec)] as Json);
}
