/** Runs the modules of a task's pipeline in this process, through the same `callTask` as a node. */
import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { format } from 'node:util';
import { isWorthRetry } from '../../core/cell/rules/executions/retry.ts';
import { errorMessage } from '../../errors.ts';
import { decodeError, encodeError } from '../../executor/shared/error-value.ts';
import { valuesOfReturn } from '../../executor/shared/values.ts';
import { OutputProblem } from '../../executor/workdir/find-outputs.ts';
import { foundSource } from '../../pipeline/files/source/submit-source.ts';
import { loadPipeline } from '../../pipeline/load.ts';
import type { Pipeline, PipelineModule } from '../../pipeline/model.ts';
import type { ModuleContext, NeededModule } from '../../ports/module-function.ts';
import { stdout } from '../../terminal/standard-streams.ts';
import { definitionOf, dependenciesOf, type TaskDefinition } from '../definition.ts';
import { INPUT_FILE, INPUT_PARAM, RESULT_OUTPUT } from '../names.ts';
import { callTask, encodeElements, neededResult, type Outputs } from '../node/call.ts';
import { conditionName, pipelineOf, tasksOfRun } from '../pipeline.ts';
import { TaskError } from '../task-error.ts';
import type { AnyTask } from '../types.ts';
import { encode } from '../values/encode.ts';
import { findArtifacts, LocalFiles, placeOutput, type Artifacts } from './local-files.ts';
import { withProcessState } from './process-state.ts';
import { TimeLimit } from './time-limit.ts';
import { ChildJobs, type SendJob } from '../node/child-jobs.ts';
import { localJobSender, withLocalJobs } from './local-jobs.ts';
import type { LocalOptions } from './types.ts';

interface Ended extends NeededModule {
  /** Whether the task or one upstream of it has failed the run. */
  readonly hasFailure?: boolean;
  /** The artifacts of each successful call. It is absent if the task has no files to pass on. */
  readonly calls?: readonly Artifacts[];
}

interface Call {
  readonly task: TaskDefinition;
  readonly module: PipelineModule;
  readonly item?: string;
  readonly index?: number;
}

interface Returned {
  readonly outputs: Outputs;
  readonly artifacts: Artifacts;
}

interface Failed {
  readonly error: TaskError;
  readonly isFinal?: true;
  readonly isPostponed?: true;
}

/** A test whose mock always refuses must end. */
const POSTPONEMENTS_MAX = 100;

const SKIPPED: Ended = { outputs: {}, result: 'skipped', outcome: 'skipped' };

/** @param input The encoded input. */
export async function runInProcess(
  task: AnyTask,
  input: string,
  options: LocalOptions,
): Promise<unknown> {
  const final = definitionOf(task);
  const names = tasksOfRun(final).map(({ name }) => name);
  const stray = Object.keys(options.results ?? {}).find((name) => !names.includes(name));
  if (stray !== undefined)
    throw new TypeError(
      `\`results\` names "${stray}", but the tasks of this run are ${names.join(', ')}`,
    );
  // Another run may have changed the current directory for the length of a call.
  const out = await withProcessState('', {}, async () => options.out && path.resolve(options.out));
  const pipeline = await loadPipeline(pipelineOf(final));
  const files = await LocalFiles.create(await foundSource(pipeline, { out }));
  try {
    const ended = await new LocalRun(pipeline, input, files, options).run(final);
    if (out !== undefined && ended.calls !== undefined)
      for (const output of Object.keys(final.module.outputs ?? {}))
        await placeOutput(final, ended.calls, output, out);
    return neededResult(final, ended);
  } finally {
    await files.remove();
  }
}

class LocalRun {
  readonly #id = randomUUID();
  readonly #pipeline: Pipeline;
  readonly #modules: ReadonlyMap<string, PipelineModule>;
  readonly #input: string;
  readonly #files: LocalFiles;
  readonly #replaced: ReadonlyMap<string, unknown>;
  readonly #signal: AbortSignal;
  readonly #sendJob: SendJob;
  readonly #ended: Record<string, Ended> = Object.create(null);
  #failure: TaskError | undefined;

  constructor(pipeline: Pipeline, input: string, files: LocalFiles, options: LocalOptions) {
    this.#pipeline = pipeline;
    this.#modules = new Map(pipeline.modules.map((module) => [module.name, module]));
    this.#input = input;
    this.#files = files;
    this.#replaced = new Map(Object.entries(options.results ?? {}));
    this.#sendJob = localJobSender(options.onTrigger);
    this.#signal = options.signal ?? new AbortController().signal;
  }

  async run(final: TaskDefinition): Promise<Ended> {
    const ended = await this.#once(final);
    this.#signal.throwIfAborted();
    if (this.#failure !== undefined) throw this.#failure;
    return ended;
  }

  async #once(task: TaskDefinition): Promise<Ended> {
    return (this.#ended[task.name] ??= await this.#runTask(task));
  }

  async #runTask(task: TaskDefinition): Promise<Ended> {
    const { name, condition } = task;
    if (this.#replaced.has(name))
      return { outputs: { [RESULT_OUTPUT]: encode(this.#replaced.get(name), `results.${name}`) } };
    const needs = dependenciesOf(task);
    for (const earlier of [...needs, ...task.after]) await this.#once(earlier);
    const hasFailure = needs.some((need) => this.#ended[need.name]!.hasFailure);
    const isDue = condition === 'always()' || hasFailure === (condition === 'failure()');
    if (!isDue) return { ...SKIPPED, hasFailure };
    if (typeof condition === 'function') {
      const verdict = await this.#retry({ task, module: this.#modules.get(conditionName(task))! });
      if (verdict instanceof TaskError) return { ...this.#fail(verdict), ...SKIPPED };
      if (verdict.outputs[RESULT_OUTPUT] !== true) return SKIPPED;
    }
    const call = { task, module: this.#modules.get(name)! };
    return {
      hasFailure,
      ...(await (task.list ? this.#runItems(call, task.list) : this.#runOne(call))),
    };
  }

  async #runOne(call: Call): Promise<Ended> {
    const returned = await this.#retry(call);
    if (!(returned instanceof TaskError))
      return { outputs: returned.outputs, calls: [returned.artifacts] };
    return call.module.continueOnError ? { outputs: {}, outcome: 'failure' } : this.#fail(returned);
  }

  async #runItems(call: Call, list: TaskDefinition): Promise<Ended> {
    const items = encodeElements(
      neededResult(list, this.#ended[list.name]!),
      `results.${list.name}`,
    );
    const succeeded: Returned[] = [];
    let failed: Ended | undefined;
    for (const [index, item] of items.entries()) {
      const returned = await this.#retry({ ...call, item, index });
      if (!(returned instanceof TaskError)) succeeded.push(returned);
      else if (!call.module.continueOnError) failed = this.#fail(returned);
      if (failed !== undefined && call.task.module['fail-fast'] !== false) break;
    }
    const results = succeeded.map(({ outputs }) => outputs[RESULT_OUTPUT]!);
    return (
      failed ?? {
        outputs: { [RESULT_OUTPUT]: results },
        calls: succeeded.map(({ artifacts }) => artifacts),
      }
    );
  }

  #fail(error: TaskError): Ended {
    this.#failure ??= error;
    return { outputs: {}, result: 'failure', outcome: 'failure', hasFailure: true };
  }

  async #retry(call: Call): Promise<Returned | TaskError> {
    const checkpointDir =
      call.task.module.checkpoint === undefined ? '' : await this.#files.newDirectory();
    for (let attempt = 1, postponements = 0; ;) {
      this.#signal.throwIfAborted();
      const returned = await this.#attempt(call, attempt, checkpointDir);
      if (!('error' in returned)) return returned;
      if (returned.isPostponed) {
        if (++postponements === POSTPONEMENTS_MAX) return returned.error;
        continue;
      }
      const { retry } = call.module;
      if (attempt++ >= retry.attempts || !isWorthRetry(retry, { ...returned, exitCode: null }))
        return returned.error;
    }
  }

  async #attempt(call: Call, attempt: number, checkpointDir: string): Promise<Returned | Failed> {
    const { task, module, item, index } = call;
    const name = index === undefined ? module.name : `${module.name}[${index}]`;
    const isCondition = module.name !== task.name;
    const directory = await this.#files.newDirectory();
    const hasSource = await this.#files.placeSource(module, directory);
    const hasFiles = hasSource || module.files.inputs.length + module.files.outputs.length > 0;
    // The default timeout would only disturb debuggers and fake timers.
    const limit = new TimeLimit(task.module.timeout === undefined ? 0 : module.timeoutMs);
    const { env, unset } = this.#envOf(call);
    const context: ModuleContext = {
      params: { [INPUT_PARAM]: this.#input },
      needs: this.#ended,
      env,
      inputs: isCondition ? {} : await this.#placeInputs(task),
      workDir: hasFiles ? directory : '',
      checkpointDir,
      attempt,
      fence: attempt,
      runId: this.#id,
      runName: this.#pipeline.name,
      module: name,
      idempotencyKey: `${this.#id}/${name}`,
      item,
      signal: AbortSignal.any([this.#signal, limit.signal]),
      log: (...parts) => stdout.write(`${format(...parts)}\n`),
      progress: () => undefined,
    };
    let isFinal = false;
    let isPostponed = false;
    const host = {
      markFinal: () => void (isFinal = true),
      postpone: () => void (isPostponed = true),
    };
    const run = (): Promise<Outputs> =>
      callTask(task, context, { directory, write: (text) => stdout.write(text) }, host);
    const jobs = new ChildJobs(context.idempotencyKey, this.#sendJob);
    const called = withProcessState(context.workDir, { ...context.env, ...context.inputs }, () =>
      limit.apply(() => withLocalJobs(jobs, run), hasFiles),
    );
    try {
      const outputs = await called;
      const checked = valuesOfReturn(outputs);
      if (!checked.ok) throw new OutputProblem(checked.message);
      // As on a node, a missing file is retried.
      isFinal = false;
      return { outputs, artifacts: isCondition ? new Map() : await findArtifacts(task, directory) };
    } catch (thrown) {
      const error = new TaskError(`${name} failed: ${errorMessage(thrown)}${unsetNote(unset)}`, {
        runId: this.#id,
        task: task.name,
        module: name,
        index,
        ...failureReason(thrown, limit),
      });
      if (limit.signal.aborted) return { error };
      return { error, ...(isFinal ? { isFinal } : {}), ...(isPostponed ? { isPostponed } : {}) };
    }
  }

  /** A variable that only a cluster could set may stay unset, because a test may mock its reader. */
  #envOf({ task, module }: Call): { env: Record<string, string>; unset: string[] } {
    const unset: string[] = [];
    const { [INPUT_FILE]: _input, ...env } = { ...this.#pipeline.env, ...module.env };
    const computed = Object.keys(env).filter((name) => env[name]!.includes('${{'));
    for (const name of [computed, task.module.secrets ?? []].flat()) {
      const value = process.env[name];
      if (value === undefined) unset.push(name);
      else env[name] = value;
    }
    for (const name of unset) delete env[name];
    return { env, unset };
  }

  async #placeInputs(task: TaskDefinition): Promise<Record<string, string>> {
    const paths: Record<string, string> = {};
    for (const [key, from] of task.inputs) {
      if (typeof from === 'string' || this.#replaced.has(from.task.name))
        throw new Error(
          `task "${task.name}": inputs.${key} comes from a share or a replaced task, so runLocally has no files for it; replace "${task.name}" in \`results\``,
        );
      const { calls } = this.#ended[from.task.name]!;
      if (calls !== undefined)
        paths[key] = await placeOutput(
          from.task,
          calls,
          from.output,
          await this.#files.newDirectory(),
        );
    }
    return paths;
  }
}

function unsetNote(names: readonly string[]): string {
  if (names.length === 0) return '';
  return `\nThe task gets ${names.join(', ')} from the cluster; if it needs a value in runLocally, set that environment variable`;
}

function failureReason(error: unknown, limit: TimeLimit): { code: string; cause?: unknown } {
  if (limit.signal.aborted) return { code: 'MODULE_TIMEOUT' };
  if (error instanceof OutputProblem) return { code: 'MODULE_OUTPUT' };
  return { code: 'MODULE_THREW', cause: decodeError(encodeError(error)) };
}
