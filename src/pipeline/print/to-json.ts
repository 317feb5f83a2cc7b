/** Converts the model to the file format, with all defaults written out. Loading it gives the same model. */
import type { Json } from '../../records/json.ts';
import { withDeferredExpressions } from '../fields/module/deferred-values.ts';
import { jsonOrder } from '../fields/module/order.ts';
import { pipelineFields } from '../fields/pipeline/registry.ts';
import type { Pipeline, PipelineModule } from '../model.ts';

/** A pipeline whose modules are generated must be expanded first. */
export function pipelineToJson(pipeline: Pipeline): Record<string, Json> {
  const json: Record<string, Json> = {};
  for (const field of pipelineFields) Object.assign(json, field.toJson?.(pipeline));
  // The list form keeps the order. An object would put modules with numeric names first.
  return { ...json, modules: pipeline.modules.map((module) => moduleToJson(module, pipeline)) };
}

function moduleToJson(module: PipelineModule, pipeline: Pipeline): Json {
  const json: Record<string, Json> = {};
  for (const field of jsonOrder) Object.assign(json, field.toJson?.(module, pipeline));
  return withDeferredExpressions(json, module);
}
