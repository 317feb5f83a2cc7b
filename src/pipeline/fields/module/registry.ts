/** The fields of a module. Messages and the reference page list the keys in this order. */
import type { Vocabulary } from '../../text/map-reader.ts';
import { foreignModuleKeys, reservedModuleKeys } from '../unsupported-keys.ts';
import { expressionKeysText, keysOf } from '../registry.ts';
import { actionField, callField } from './action/action.ts';
import { containerField } from './action/container.ts';
import { fixedPathField } from './action/fixed-path.ts';
import { homeField } from './action/home.ts';
import { packagesField } from './action/packages.ts';
import { sandboxField } from './action/sandbox.ts';
import { withField } from './action/with.ts';
import { affinityField } from './affinity.ts';
import { workerField } from './action/worker.ts';
import { cacheField } from './cache.ts';
import { checkpointField } from './checkpoint.ts';
import { conditionField, continueOnErrorField } from './condition.ts';
import { declaredField } from './declared.ts';
import { deferredField } from './deferred-values.ts';
import { durationField } from './duration.ts';
import { effectfulField } from './effectful.ts';
import { envField } from './env.ts';
import { filesField, outputsOnFailureField } from './files.ts';
import { graceField } from './grace.ts';
import { failedFilesField } from './items/failed-files.ts';
import { failedValuesField } from './items/failed-values.ts';
import { itemsField } from './items/items.ts';
import { nameField } from './name.ts';
import { afterField, needsField, togetherField } from './needs.ts';
import { hedgeField, policyField } from './policy.ts';
import { requiresField } from './requires.ts';
import { retryField } from './retry.ts';
import { secretsField } from './secrets.ts';
import { sourceField } from './source.ts';
import { timeoutField } from './timeout.ts';
import { todoField } from './todo.ts';
import { waitField } from './action/wait.ts';
import { publishField } from './publish.ts';

export const moduleFields = [
  nameField,
  actionField,
  withField,
  callField,
  workerField,
  containerField,
  packagesField,
  sandboxField,
  homeField,
  fixedPathField,
  needsField,
  afterField,
  togetherField,
  requiresField,
  affinityField,
  timeoutField,
  graceField,
  retryField,
  effectfulField,
  envField,
  secretsField,
  durationField,
  policyField,
  hedgeField,
  cacheField,
  checkpointField,
  sourceField,
  filesField,
  outputsOnFailureField,
  publishField,
  conditionField,
  continueOnErrorField,
  failedValuesField,
  failedFilesField,
  itemsField,
  declaredField,
  deferredField,
  waitField,
  todoField,
] as const;

export const moduleKeys = keysOf(moduleFields);

export const MODULE_KEYS_SUMMARY =
  'run, needs, inputs, outputs, foreach, strategy, requires, env, timeout, retry, and others that `skein pipeline schema` lists';

export const moduleVocabulary: Vocabulary = {
  known: Object.keys(moduleKeys),
  summary: MODULE_KEYS_SUMMARY,
  later: reservedModuleKeys,
  foreign: foreignModuleKeys,
  expressions: `a module accepts expressions only in ${expressionKeysText(moduleKeys)}`,
};
