/**
 * The pipeline format as a JSON Schema, for completion and validation in editors. It describes
 * single values only. The loader checks whatever needs the whole file, such as cycles.
 */
import { moduleKeys } from '../fields/module/registry.ts';
import { pipelineKeys } from '../fields/pipeline/registry.ts';
import type { JsonSchema } from '../fields/value-types.ts';
import * as types from '../fields/value-types.ts';

/** Returns a schema of draft 7, which editors support best. */
export function pipelineSchema(): Record<string, unknown> {
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Skein pipeline',
    ...types.map(pipelineKeys).schema,
    ...exactlyOneOf('modules', 'jobs'),
    definitions: {
      module: { ...types.map(moduleKeys).schema, ...exactlyOneOf('run', 'uses', 'call') },
    },
  };
  // Fields share objects, which a caller must not be able to change and YAML would print as aliases.
  return JSON.parse(JSON.stringify(schema)) as Record<string, unknown>;
}

function exactlyOneOf(...keys: readonly string[]): JsonSchema {
  return { oneOf: keys.map((key) => ({ required: [key] })) };
}
