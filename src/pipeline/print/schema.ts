/**
 * The pipeline format as a JSON Schema, for completion and validation in editors. The schema
 * validates individual values only. Rules that span the whole file, such as the absence of cycles,
 * are checked by the loader.
 */
import { moduleKeys } from '../fields/module/registry.ts';
import { pipelineKeys } from '../fields/pipeline/registry.ts';
import type { JsonSchema } from '../fields/value-types.ts';
import * as types from '../fields/value-types.ts';

/** Returns the schema in JSON Schema draft 7, the version that editors support best. */
export function pipelineSchema(): Record<string, unknown> {
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Skein pipeline',
    ...types.map(pipelineKeys).schema,
    ...exactlyOneOf('modules', 'jobs'),
    definitions: {
      module: {
        ...types.map(moduleKeys).schema,
        ...exactlyOneOf('run', 'steps', 'uses', 'call', 'worker'),
      },
    },
  };
  // Return a deep copy. The schema shares objects between fields, so a caller could otherwise
  // modify them, and YAML output would contain aliases.
  return JSON.parse(JSON.stringify(schema)) as Record<string, unknown>;
}

function exactlyOneOf(...keys: readonly string[]): JsonSchema {
  return { oneOf: keys.map((key) => ({ required: [key] })) };
}
