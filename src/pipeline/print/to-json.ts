/**
 * Converts a parsed pipeline back to the pipeline file format, with all defaults written out.
 * Loading the result gives the same pipeline.
 */
import type { Json } from '../../records/json.ts';
import { withDeferredExpressions } from '../fields/module/deferred-values.ts';
import { jsonOrder } from '../fields/module/order.ts';
import { pipelineFields } from '../fields/pipeline/registry.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { withoutExecutionKeys } from '../fields/module/action/wait.ts';
import { withOnlyWorkerKeys } from '../fields/module/action/worker.ts';

/**
 * Returns the pipeline as JSON. If a `modules` function generates the modules, call
 * `expandPipeline` first.
 */
export function pipelineToJson(pipeline: Pipeline): Record<string, Json> {
  const json: Record<string, Json> = {};
  for (const field of pipelineFields) Object.assign(json, field.toJson?.(pipeline));
  // Write `modules` as a list to keep their order. A JavaScript object would move numeric names to
  // the front.
  return { ...json, modules: pipeline.modules.map((module) => moduleToJson(module, pipeline)) };
}

function moduleToJson(module: PipelineModule, pipeline: Pipeline): Json {
  const json: Record<string, Json> = {};
  for (const field of jsonOrder) Object.assign(json, field.toJson?.(module, pipeline));
  return withDeferredExpressions(withOnlyWorkerKeys(withoutExecutionKeys(json)), module);
}
