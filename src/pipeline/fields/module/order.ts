/**
 * The order in which the module fields are read, checked, compiled and printed. These orders keep
 * error lists, run specifications and printed pipelines stable from one release to the next. A
 * new field needs no entry here.
 */
import { dependenciesFirst } from '../registry.ts';
import { actionField } from './action/action.ts';
import { withField } from './action/with.ts';
import { cacheField } from './cache.ts';
import { checkpointField } from './checkpoint.ts';
import { conditionField, continueOnErrorField } from './condition.ts';
import { declaredField } from './declared.ts';
import { deferredField } from './deferred-values.ts';
import { durationField } from './duration.ts';
import { effectfulField } from './effectful.ts';
import { envField } from './env.ts';
import type { ModuleField } from './field.ts';
import { filesField, outputsOnFailureField } from './files.ts';
import { itemsField } from './items/items.ts';
import { nameField } from './name.ts';
import { afterField, needsField, togetherField } from './needs.ts';
import { hedgeField, policyField } from './policy.ts';
import { moduleFields } from './registry.ts';
import { requiresField } from './requires.ts';
import { retryField } from './retry.ts';
import { secretsField } from './secrets.ts';
import { sourceField } from './source.ts';
import { timeoutField } from './timeout.ts';

/**
 * Returns all module fields: those in `first`, then the remaining ones in registry order, then
 * those in `last`.
 */
function ordered(
  first: readonly ModuleField[],
  last: readonly ModuleField[] = [],
): readonly ModuleField[] {
  const listed = new Set([...first, ...last]);
  return [...first, ...moduleFields.filter((field) => !listed.has(field)), ...last];
}

export const readOrder = dependenciesFirst(
  ordered(
    [
      nameField,
      actionField,
      needsField,
      afterField,
      filesField,
      itemsField,
      conditionField,
      withField,
      cacheField,
    ],
    [
      checkpointField,
      outputsOnFailureField,
      continueOnErrorField,
      durationField,
      policyField,
      hedgeField,
      sourceField,
      declaredField,
      envField,
      secretsField,
    ],
  ),
);

export const checkOrder = ordered([withField, envField], [actionField]);

export const templateOrder = ordered([envField]);

export const compileOrder = ordered(
  [
    nameField,
    needsField,
    actionField,
    envField,
    requiresField,
    timeoutField,
    retryField,
    effectfulField,
    durationField,
    policyField,
    filesField,
    sourceField,
    cacheField,
    checkpointField,
    outputsOnFailureField,
    conditionField,
    continueOnErrorField,
  ],
  [afterField, togetherField, declaredField, itemsField, deferredField],
);

export const jsonOrder = ordered(
  [nameField, actionField, needsField, afterField, togetherField, envField],
  [
    cacheField,
    checkpointField,
    outputsOnFailureField,
    conditionField,
    continueOnErrorField,
    durationField,
    policyField,
    filesField,
    sourceField,
    itemsField,
    hedgeField,
    declaredField,
  ],
);
