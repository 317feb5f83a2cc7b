/** The top-level fields of a pipeline. Messages and the reference page list the keys in this order. */
import type { Vocabulary } from '../../text/map-reader.ts';
import { foreignPipelineKeys, reservedPipelineKeys } from '../unsupported-keys.ts';
import { dependenciesFirst, expressionKeysText, keysOf } from '../registry.ts';
import { concurrencyField } from './concurrency.ts';
import { deadlineField } from './deadline.ts';
import { defaultsField } from './defaults.ts';
import { pipelineEnvField } from './env.ts';
import type { PipelineField } from './field.ts';
import { modulesField } from './modules.ts';
import { pipelineNameField } from './name.ts';
import { onField } from './on/on.ts';
import { notifyField } from './notify.ts';
import { outputsField } from './outputs.ts';
import { paramsField } from './params.ts';
import { runPolicyField } from './policy.ts';
import { retentionField } from './retention.ts';
import { schemaField } from './schema.ts';
import { pipelineSourceField } from './source.ts';
import { pipelineTodoField } from './todo.ts';
import { independentRowsField } from './independent-rows.ts';

export const pipelineFields = [
  pipelineNameField,
  pipelineTodoField,
  paramsField,
  pipelineEnvField,
  defaultsField,
  pipelineSourceField,
  runPolicyField,
  independentRowsField,
  concurrencyField,
  deadlineField,
  onField,
  notifyField,
  retentionField,
  outputsField,
  modulesField,
  schemaField,
] as const;

export const pipelineKeys = keysOf(pipelineFields);

export const pipelineVocabulary: Vocabulary = {
  known: Object.keys(pipelineKeys),
  later: reservedPipelineKeys,
  foreign: foreignPipelineKeys,
  expressions: `the top level accepts expressions only in ${expressionKeysText(pipelineKeys)}`,
};

/**
 * The order in which the top-level fields are read. `defaults` comes last, so that its errors are
 * listed directly before those of the modules.
 */
export const pipelineReadOrder = dependenciesFirst<PipelineField>([
  ...pipelineFields.filter((field) => field !== defaultsField),
  defaultsField,
]);
