/**
 * The driver of `uses:` modules, for any language. Each call runs in a pooled process that has
 * loaded the function's bundle.
 */
import { hash } from 'node:crypto';
import type { ModuleSpec } from '../../../core/cell/spec/types.ts';
import { assert } from '../../../core/lib/assert.ts';
import { executorIdOf } from '../../../core/lib/gpus/warm.ts';
import type { Execution } from '../../../ports/executor.ts';
import type { JobHead } from '../../shared/messages.ts';
import type { ActionOf, Driver, Runner, RunnerTools, Task } from '../driver.ts';
import type { JobFactory, JobTools } from '../job.ts';
import { CallJob } from './call-job.ts';
import { HostPool } from './host-pool.ts';
import type { Language } from './language.ts';
import type { BundleHead, CallHead, NeedsHead, NpmArchive } from './messages.ts';
import { ResultBatch } from './result-batch.ts';
import { SentBundles } from './sent-bundles.ts';
import { SharedNeeds } from './shared-needs.ts';
import { CallStreams } from './streams/call-streams.ts';
import { itemBase } from '../../../core/cell/spec/files/item-files.ts';
import { itemFileOf } from '../../../core/lib/paths/item-file.ts';
import { givenIdentity } from '../../shared/environment.ts';
import { cachedCallOf, variantOf } from './variants.ts';
import { typedContext } from './typed-context.ts';
import { stringify } from '../../../core/lib/values/output-values.ts';
import { isTaskModule, TASK_VARIABLE } from '../../../core/cell/spec/task-modules.ts';
import { childJobHandler } from './child-job-handler.ts';

type FunctionType = 'bundle' | 'python';

/** Returns the fields that a language adds to the head of a call. */
type ExtraHead = (task: Task) => object;

export function pooledDriver<Type extends FunctionType>(
  language: Language,
  extraHead?: ExtraHead,
): Driver<ActionOf<Type>> {
  return {
    createRunner: (tools) => createRunner(tools, extraHead),
    createJobFactory: (tools) => createJobFactory(tools, language),
  };
}

function createRunner(
  { send, pathOf, startChildJob }: RunnerTools,
  extraHead?: ExtraHead,
): Runner<ActionOf<FunctionType>> {
  /** The bundle hash of each execution in progress. */
  const running = new Map<Execution, string>();
  const bundles = new SentBundles({ send, pathOf, inUse: () => new Set(running.values()) });
  const sharedNeeds = new SharedNeeds(send);
  return {
    start(task) {
      const { execution, action } = task;
      const { sourceName } = action;
      const { npmPackages } = execution.spec;
      const { bundle } = npmPackages ?? action;
      const sendBundle = (): void => bundles.ensure(bundle, execution.bundle(bundle), sourceName);
      sendBundle();
      const needsKey = sharedNeeds.ensure(task);
      const isTask = isTaskModule(execution.spec);
      const head: Omit<CallHead, keyof JobHead> = {
        bundle,
        export: action.export,
        sourceName,
        ...(npmPackages && { npm: archiveOf(npmPackages.parts, execution, pathOf) }),
        // A run is named after its task, and the tasks of a file share their processes.
        owner: `${execution.submitter ?? ''} ${isTask ? '' : execution.runName}`,
        ...(isTask && {
          task: { name: task.env[TASK_VARIABLE] ?? '', isRetry: execution.attempt > 1 },
        }),
        ...(executorIdOf(execution.spec) !== undefined && { keepsGpus: true }),
        tellsMemory: handlesMemoryErrors(execution.spec),
        ...(execution.spec.cache === true && { cached: cachedCallOf(task, needsKey) }),
        ...(execution.types && { keepsTypes: true }),
        ...(needsKey !== undefined && { needsKey }),
        ...extraHead?.(task),
      };
      const handle = task.startJob({
        head,
        body: contextOf(task, needsKey === undefined),
        ...(isTask && { onRequest: childJobHandler(task, startChildJob) }),
        onAbsent() {
          bundles.forget(bundle);
          sendBundle();
        },
        onEnd(outcome) {
          running.delete(execution);
          sharedNeeds.release(execution);
          // The disk may have been too full for the bundle, so the next call sends it again.
          if (outcome?.error?.code === 'NODE_EXHAUSTED') bundles.forget(bundle);
        },
      });
      running.set(execution, bundle);
      if (needsKey !== undefined) sharedNeeds.hold(execution, needsKey);
      return handle;
    },
    supervisorStarted() {
      bundles.clear();
      sharedNeeds.clear();
    },
  };
}

function archiveOf(
  names: readonly string[],
  { bundle }: Execution,
  pathOf: RunnerTools['pathOf'],
): NpmArchive {
  const parts = names.map((name) => {
    const blob = bundle(name);
    if (typeof blob !== 'object') throw new Error(`the run does not contain the packages ${name}`);
    return pathOf(blob.cid);
  });
  return { id: hash('sha256', names.join(' ')).slice(0, 32), parts };
}

function createJobFactory(tools: JobTools, language: Language): JobFactory {
  const pool = new HostPool(tools, language);
  const results = new ResultBatch();
  const streams = new CallStreams(pool, tools);
  const sharedNeeds = new Map<string, string>();
  const callTools: JobTools = {
    ...tools,
    onEnd: (id, ...end) => results.end(id, () => tools.onEnd(id, ...end)),
  };
  const onWriteFailed = (error: unknown): void =>
    tools.notify({
      level: 'error',
      event: 'bundle-not-written',
      message: `could not write a function bundle to disk: ${String(error)}`,
    });
  return {
    create(id, given, headText) {
      const head = given as CallHead;
      // The results of a stream arrive together anyway.
      if (head.stream === undefined) results.begin(id);
      const variant = (language.variantOf?.(head) ?? '') + variantOf(head);
      const job = new CallJob(id, head, headText, callTools, pool, variant);
      job.streams = streams;
      if (head.needsKey !== undefined) {
        job.sharedNeeds = sharedNeeds.get(head.needsKey);
        assert(job.sharedNeeds !== undefined, 'shared values must precede the calls that use them');
      }
      pool.expect(job);
      return job;
    },
    receive(message, body) {
      if ('needsKey' in message) {
        const { needsKey, drop } = message as NeedsHead;
        return void (drop === true
          ? sharedNeeds.delete(needsKey)
          : sharedNeeds.set(needsKey, body));
      }
      const { hash, file, drop } = message as BundleHead;
      if (drop === true) return pool.bundles.drop(hash);
      try {
        tools.root.ensure();
        if (file === undefined) pool.bundles.write(hash, JSON.parse(body) as string);
        else pool.bundles.copy(hash, file).catch(onWriteFailed);
      } catch (error) {
        onWriteFailed(error);
      }
      pool.sentAgain(hash);
    },
    closeStream: (stream) => streams.close(stream),
    hasPooled: () => !pool.isEmpty,
    freeGpus: (keys) => pool.freeGpus(keys),
    freeMemory: () => pool.freeMemory(),
    stop: () => pool.stop(),
  };
}

/** Returns the data fields of the function's `ModuleContext` as JSON text. */
function contextOf({ execution, env, needs, expressionContext }: Task, hasNeeds: boolean): string {
  const { params, attempt, fence, runId, runName, idempotencyKey, spec, item } = execution;
  const { name, index } = givenIdentity(execution);
  const context = {
    params,
    ...(hasNeeds && { needs: needs() }),
    env,
    attempt,
    fence,
    runId,
    runName,
    module: name,
    idempotencyKey,
    ...(item === undefined ? {} : { item: item.value, itemIndex: index }),
    ...(item?.rowFiles && { item: expressionContext().item!.value }),
    ...(item?.file == null ? {} : { itemFile: itemFileOf(item.file.path, itemBase(spec)) }),
  };
  return execution.types ? typedContext(context, execution.types) : stringify(context);
}

/**
 * Whether the module's `retry` setting lists MODULE_MEMORY or has a memory factor. If not, a
 * function that throws after an OOM kill fails with MODULE_THREW, as pipelines written before
 * MODULE_MEMORY existed expect.
 */
function handlesMemoryErrors({ retry }: ModuleSpec): boolean {
  const { only = [], never = [], memoryFactor } = retry;
  return memoryFactor !== undefined || [...only, ...never].includes('MODULE_MEMORY');
}
