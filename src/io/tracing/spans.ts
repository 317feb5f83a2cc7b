/**
 * Converts a finished run into spans, following OpenTelemetry's conventions for CI/CD. Spans hold
 * only names, times and codes. Parameters, items, outputs and messages may contain secrets.
 */
import { moduleName, specOf } from '../../core/cell/state/accessors.ts';
import {
  executionsOf,
  type ExecutionTimes,
} from '../../core/cell/state/history/execution-history.ts';
import type { ModuleRecord, RunRecord } from '../../core/cell/state/state.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { executionSpanId, moduleSpanId, runSpanId, traceIdOf } from './ids.ts';

export interface Span {
  readonly traceId: string;
  readonly spanId: string;
  /** Undefined for the span of the run. */
  readonly parentId: string | undefined;
  readonly name: string;
  /** When the span began and ended, in Unix milliseconds. */
  readonly startedAt: number;
  readonly endedAt: number;
  /** The span has failed if `error.type` is set. */
  readonly attributes: Readonly<Record<string, string | number | boolean | undefined>>;
}

export type NodeNames = ReadonlyMap<NodeId, string>;

/** `failure` is the module's own fault, and `error` is the cluster's. */
const results: Readonly<Record<string, string>> = {
  succeeded: 'success',
  failed: 'failure',
  skipped: 'skip',
  lost: 'error',
  returned: 'error',
};

function resultOf(end: string, code = ''): string {
  return code === 'MODULE_TIMEOUT' ? 'timeout' : (results[end] ?? 'cancellation');
}

/** Yields the span of the run, followed by those of its modules. */
export function* spansOf(run: RunRecord, nodeNames: NodeNames): Generator<Span, void> {
  const { runId, spec, phase } = run;
  const traceId = traceIdOf(runId);
  yield {
    traceId,
    spanId: runSpanId(runId),
    parentId: undefined,
    name: `RUN ${spec.name}`,
    startedAt: run.submittedAt,
    endedAt: run.finishedAt,
    attributes: {
      'cicd.pipeline.name': spec.name,
      'cicd.pipeline.action.name': 'RUN',
      'cicd.pipeline.run.id': runId,
      'cicd.pipeline.result': resultOf(phase),
      'error.type': phase === 'failed' ? 'module_failed' : undefined,
    },
  };
  for (const module of run.modules) {
    const common = {
      traceId,
      parentId: module.item === -1 ? runSpanId(runId) : moduleSpanId(runId, specOf(module).name),
      // All items of a module share a span name, because back ends index spans by name.
      name: specOf(module).name,
    };
    const executions = executionsOf(module);
    const hasOwnSpan =
      executions.length === 0 || module.reusedFrom !== 0 || run.expansions.has(module.index);
    if (hasOwnSpan) yield { ...common, ...describeModule(module) };
    for (const execution of executions)
      yield { ...common, ...describeExecution(module, execution, nodeNames) };
  }
}

type Details = Pick<Span, 'spanId' | 'startedAt' | 'endedAt' | 'attributes'>;

function taskAttributes(
  module: ModuleRecord,
  id: string,
  end: string,
  code: string,
): Span['attributes'] {
  const result = resultOf(end, code);
  const hasFailed = ['failure', 'error', 'timeout'].includes(result);
  return {
    'cicd.pipeline.name': module.run.spec.name,
    'cicd.pipeline.run.id': module.run.runId,
    'cicd.pipeline.task.name': moduleName(module),
    'cicd.pipeline.task.run.id': id,
    'cicd.pipeline.task.run.result': result,
    'error.type': hasFailed ? code || end : undefined,
  };
}

/** Describes a module that did not run itself: it was cached or skipped, waited, or has items. */
function describeModule(module: ModuleRecord): Details {
  const { run, phase, outcome, reusedFrom } = module;
  const spanId = moduleSpanId(run.runId, moduleName(module));
  const endedAt = Math.max(run.submittedAt, module.finishedAt || run.finishedAt);
  const isCached = reusedFrom !== 0;
  return {
    spanId,
    startedAt: isCached ? endedAt : module.startedAt || endedAt,
    endedAt,
    attributes: {
      ...taskAttributes(module, spanId, phase, outcome?.error?.code ?? ''),
      'skein.module.cached': isCached || undefined,
    },
  };
}

function describeExecution(
  module: ModuleRecord,
  { fence, attempt, nodeId, end, code, readyAt, claimedAt, endedAt }: ExecutionTimes,
  nodeNames: NodeNames,
): Details {
  const { run, acceptedFence, outcome } = module;
  const spanId = executionSpanId(run.runId, fence);
  return {
    spanId,
    // The log keeps no times for the oldest executions of a module that ran very often.
    startedAt: claimedAt || run.submittedAt,
    endedAt: claimedAt === 0 ? run.submittedAt : endedAt || run.finishedAt,
    attributes: {
      ...taskAttributes(module, spanId, end, code),
      'cicd.worker.id': nodeId || undefined,
      'cicd.worker.name': nodeId === '' ? undefined : nodeNames.get(nodeId),
      'process.exit.code': fence === acceptedFence ? (outcome?.exitCode ?? undefined) : undefined,
      'skein.module.attempt': attempt,
      'skein.module.wait_ms': readyAt === 0 ? undefined : Math.max(0, claimedAt - readyAt),
    },
  };
}
