/**
 * Decides which calls may share a process. A process remembers what it has read, so it serves
 * one version of one pipeline or file of tasks for one submitter. A result that was made from another
 * call's values must never be cached, so cached calls share a process only if they differ in nothing
 * but their item.
 */
import { createHash, hash } from 'node:crypto';
import { usesPackages } from '../../../core/cell/cache/scope.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { sourceFilesOf } from '../../hooks/source.ts';
import { ITEM_PATH_VARIABLE, type PlacedFile } from '../../shared/messages.ts';
import type { Task } from '../driver.ts';
import type { CachedCall, CallHead } from './messages.ts';
import { stringify } from '../../../core/lib/values/output-values.ts';

/** @param needsKey The digest of the dependencies' values and their types, if it is known. */
export function cachedCallOf({ execution, needs }: Task, needsKey?: string): CachedCall {
  const { spec, params, runName, env, trigger, withheld, reusablePackages = [] } = execution;
  // A dependency without values may have changed anything that the process has read elsewhere.
  const isPerRun = Object.values(execution.needs).some(
    (values) => Object.keys(values).length === 0,
  );
  const watched = (execution.watchedParams ?? []).filter((name) => Object.hasOwn(params, name));
  const given = [
    (isPerRun || execution.replacesResults === true) && execution.runId,
    params,
    watched,
    execution.secrets,
    needsKey ?? [needs(), execution.types?.needs],
    execution.types?.params,
    runName,
    env,
    spec.env,
    trigger,
    withheld?.index,
    execution.shares?.version,
  ];
  return {
    given: hash('sha256', stringify(given)),
    watched,
    withheld: withheld?.params ?? [],
    ...(usesPackages(spec) && { packages: reusablePackages }),
  };
}

/** Returns text that is equal for calls that may share a process, in any language. */
export function variantOf(head: CallHead): string {
  const source = digestOf(sourceFilesOf(head.inputs));
  return (
    JSON.stringify([head.owner, source, head.environment?.prefix, head.npm?.id]) +
    cachedVariantOf(head)
  );
}

function cachedVariantOf({ cached, inputs, export: name }: CallHead): string {
  if (cached === undefined) return '';
  const files = inputs
    .filter(({ variable }) => variable !== ITEM_PATH_VARIABLE)
    .map((input) => [input.variable, digestOf(input.files)]);
  return JSON.stringify([name, cached.given, files]);
}

const digests = new WeakMap<readonly PlacedFile[], string>();

/** Identifies the content of files. The path of a blob contains its hash. */
function digestOf(files: readonly PlacedFile[]): string {
  if (files.length === 0) return '';
  return getOrCreate(digests, files, () => {
    const entries = files.map(({ path, source, link, executable, marks }) => [
      path,
      source,
      link,
      executable,
      marks?.mode,
    ]);
    return createHash('sha256').update(JSON.stringify(entries)).digest('hex');
  });
}
