/**
 * Evaluates the key expressions of an execution's caches. This happens on the node that runs the
 * execution.
 */
import { createHash } from 'node:crypto';
import { CACHE_KEY_LENGTH_MAX } from '../../core/cell/spec/limits.ts';
import { SOURCE_VARIABLE } from '../../core/cell/spec/files/source.ts';
import { emptyHashRemark, hashFilesMatcher } from '../../core/patterns/selection.ts';
import { SkeinError } from '../../errors.ts';
import type { EvaluateCacheKeys } from '../../ports/cache-keys.ts';
import type { Execution, ExecutionItem } from '../../ports/executor.ts';
import type { EvaluatedItem, EvaluateEnv } from '../shared/environment.ts';
import { completeNeedsOf, identityOf, needsOf, portableItem } from './execution-message.ts';
import { withoutSecretVariables } from '../../pipeline/expressions/secret-references.ts';

/** Receives the result of each call of `hashFiles()`. */
type OnHash = (patterns: readonly string[], hash: string) => void;

export function cacheKeysWith(evaluate: EvaluateEnv, nodeName: string): EvaluateCacheKeys {
  return (execution) => {
    const { spec } = execution;
    if (spec.caches === undefined) return [];
    return spec.caches.map(({ key, restoreKeys }, cache) => {
      const evaluated = (text: string, at: number, onHash?: OnHash): string => {
        const name = nameOf(cache, at);
        return evaluateTemplates(evaluate, execution, [[name, text]], nodeName, onHash)[name]!;
      };
      const unmatched: string[] = [];
      let hasMatch = false;
      const own = evaluated(key, 0, (patterns, hash) => {
        if (hash === '') unmatched.push(emptyHashRemark(patterns, 'source files'));
        else hasMatch = true;
      });
      // Such a key would stay the same whatever changes.
      if (!hasMatch && unmatched.length > 0) return { whySkipped: unmatched[0]! };
      return [own, ...restoreKeys.map((text, at) => evaluated(text, at + 1))].map(checkedKey);
    });
  };
}

/**
 * Evaluates templates before an execution starts. They may refer to environment variables, so they
 * are evaluated in the same call as `env`.
 * @param named Each template under a name that no real variable can have.
 */
export function evaluateTemplates(
  evaluate: EvaluateEnv,
  execution: Execution,
  named: ReadonlyArray<readonly [string, string]>,
  nodeName: string,
  onHash?: OnHash,
): ReturnType<EvaluateEnv> {
  const { env, spec, params, runId, runName, item } = execution;
  return evaluate(
    { ...withoutSecretVariables({ ...env, ...spec.env }), ...Object.fromEntries(named) },
    {
      params,
      needs: needsOf(execution),
      completeNeeds: completeNeedsOf(execution),
      run: { id: runId, name: runName },
      ...(execution.trigger && { trigger: execution.trigger }),
      ...(item === undefined ? {} : { item: itemOf(item, spec) }),
      ...identityOf(execution, nodeName),
      hashFiles: (patterns) => {
        const hash = hashFiles(execution, patterns);
        onHash?.(patterns, hash);
        return hash;
      },
    },
    named.map(([name]) => name),
  );
}

/**
 * Converts a `foreach` item for use in expressions. Only a file item gets `path`, because
 * expressions treat any item with a path as a file.
 */
function itemOf(item: ExecutionItem, spec: Execution['spec']): EvaluatedItem {
  const portable = portableItem(item, spec);
  return item.file === null ? portable : { ...portable, path: item.file.path };
}

function nameOf(cache: number, at: number): string {
  return `(key ${at} of cache ${cache})`;
}

function checkedKey(key: string): string {
  if (key !== '' && key.length <= CACHE_KEY_LENGTH_MAX && key.isWellFormed()) return key;
  throw new SkeinError(
    'MODULE_SPAWN',
    `a cache key has ${key.length} characters; it must be valid Unicode of 1 to ${CACHE_KEY_LENGTH_MAX} characters`,
  );
}

/**
 * Hashes the source files that match the patterns. No file is read, because a CID is already a
 * digest of the content.
 * @returns 64 hex digits, or '' if no file matches, as in GitHub Actions.
 */
export function hashFiles({ inputs }: Execution, patterns: readonly string[]): string {
  const matches = hashFilesMatcher(patterns);
  const files = inputs.find(({ variable }) => variable === SOURCE_VARIABLE)?.files ?? [];
  const found = files.filter(({ path }) => matches(path));
  if (found.length === 0) return '';
  const hash = createHash('sha256');
  for (const { cid } of found.toSorted((a, b) => (a.path < b.path ? -1 : 1))) hash.update(cid);
  return hash.digest('hex');
}
