/**
 * Translates `actions/cache` into dependency caches. Those hold only paths in the working
 * directory, so paths in the home directory travel in an archive there.
 */
import { createHash } from 'node:crypto';
import { CACHES_PER_MODULE_MAX, RESTORE_KEYS_MAX } from '../../../core/cell/spec/limits.ts';
import { namesOf } from '../../../pipeline/expressions/renaming.ts';
import { ExpressionProblem, hasExpression } from '../../../pipeline/expressions/syntax.ts';
import { attempt } from '../../untranslatable.ts';
import { has, at, textAt, type YamlMap } from '../../yaml-access.ts';
import type { ActionCommand, ActionTranslation } from '../action-use.ts';
import { actionNameOf, scriptsOf, type ActionCall } from './action-call.ts';
import { CHECKOUT } from './checkout.ts';
import { GLOB, isPlainGlob, pathOf, segmentsOf, shellWord } from './paths.ts';

interface Cache {
  /** The translated key, without the project's name. */
  readonly key: string;
  readonly restoreKeys?: readonly string[];
  readonly paths: readonly string[];
  readonly policy?: 'pull' | 'push' | undefined;
  readonly isSavedAlways?: boolean;
}

const POLICIES: Readonly<Record<string, Cache['policy']>> = { restore: 'pull', save: 'push' };
const BY_HAND = 'add a `cache` with paths in the working directory';
/** The values that a key may read, because they are known before the first step. */
const KEY_CONTEXTS = new Set(['matrix', 'inputs', 'needs', 'env', 'github', 'vars']);

export function translateCache(call: ActionCall): ActionTranslation {
  const { module, condition, index } = call.use;
  const policy = POLICIES[call.name.split('/')[2] ?? ''];
  const paths = call
    .lines('path')
    .map((line) => pathOf(segmentsOf(line.replace(/^\$HOME\b/, '~'))));
  const written = call.text('key') ?? '';
  const restoreKeys = call.lines('restore-keys');
  const isRequired = call.flag('fail-on-cache-miss');
  const isSavedAlways = call.flag('save-always') || /\balways\(/.test(condition ?? '');
  if (call.flag('lookup-only')) call.refuse('lookup-only', 'is not supported', BY_HAND);
  if (written === '' || paths.length === 0) call.refuse('uses', 'lacks `key` or `path`', BY_HAND);
  call.finish('enableCrossOsArchive upload-chunk-size');

  const restored = module.caches.findLast((cache) => hasPaths(cache, cachedPaths(paths)));
  const isPrimaryKey = /^\$\{\{\s*steps\.[\w-]+\.outputs\.cache-primary-key\s*\}\}$/.test(written);
  const keys = isPrimaryKey ? [] : [written, ...restoreKeys].map((text) => keyOf(call, text));
  const problem =
    pathProblem(call, paths) ??
    conditionProblem(call, policy === 'push') ??
    (keys.includes(undefined) || (isPrimaryKey && restored === undefined)
      ? 'its key is not known before the first step'
      : undefined) ??
    (restoreKeys.length > RESTORE_KEYS_MAX || module.caches.length >= CACHES_PER_MODULE_MAX
      ? 'the module has too many caches or keys'
      : undefined);
  if (problem !== undefined) {
    // A miss is always possible, unless the cache carries files between the jobs of one run.
    const carriesFiles = restoreKeys.length === 0 && /\bgithub\.(?:sha|run_id)\b/.test(written);
    if (isRequired || carriesFiles) call.refuse('uses', `is left out, because ${problem}`, BY_HAND);
    else call.mention('uses', `is left out, because ${problem}`, `it always misses; ${BY_HAND}`);
    return { outputs: { 'cache-hit': "''" } };
  }
  if (policy === 'push' && scriptsOf(call.steps.slice(index + 1)) !== '')
    call.mention('uses', 'saves when the module ends', 'it includes what later steps change');
  const key = keys[0] ?? (restored!['key'] as string).slice(call.workflow.project.length + 1);
  const commands = addCache(call, {
    key,
    restoreKeys: keys.slice(1) as string[],
    paths,
    policy,
    isSavedAlways,
  });
  if (isRequired)
    commands.push({ name: 'Require the cache', run: '[ "$SKEIN_CACHE_HIT" = true ]' });
  if (policy === 'push' || !has(call.use.step, 'id')) return { commands };
  const run = 'echo "cache-hit=$SKEIN_CACHE_HIT" >> "$GITHUB_OUTPUT"';
  return { commands: [...commands, { name: 'Look up the cache', run }], writesOutputs: true };
}

function pathProblem({ steps }: ActionCall, paths: readonly string[]): string | undefined {
  const unusable = paths.find(
    (path) =>
      hasExpression(path) ||
      !isPlainGlob(path) ||
      /^(?:[!/$]|[.~]$|~[^/]|[A-Za-z]:)|(?:^|\/)\.\.(?:\/|$)|^~.*\*\*|\p{Cc}/u.test(path),
  );
  if (unusable !== undefined) return `the path ${unusable} cannot be cached`;
  const isMoved = steps.some(
    (step) => actionNameOf(step) === CHECKOUT && has(at(step, 'with'), 'path'),
  );
  return isMoved ? 'the job moves its source files' : undefined;
}

function conditionProblem({ use }: ActionCall, isSaving: boolean): string | undefined {
  if (use.condition === undefined) return undefined;
  // A cache is saved only after a miss anyway.
  const rest = (textAt(use.step, 'if') ?? '').replaceAll(
    /steps\.[\w-]+\.outputs\.cache-hit != 'true'|always\(\)|success\(\)|&&|\$\{\{|\}\}|\s/g,
    '',
  );
  return isSaving && rest === '' ? undefined : 'it has a condition';
}

/** Translates a key, or returns undefined if it reads a value that only a step can know. */
function keyOf(call: ActionCall, written: string): string | undefined {
  const { job, index, scope } = call.use;
  const node = call.nodeOf('key');
  // A cache is restored only on the same platform and with the same versions of the required tools.
  const text = written
    .replaceAll(/\$\{\{\s*runner\.(?:os|arch)\s*\}\}/gi, 'any')
    .replaceAll(/\$\{\{\s*steps\.[\w-]+\.outputs\.\w+-version\s*\}\}/g, 'any')
    .replaceAll(/\$\{\{\s*env\.[\w-]+\s*\}\}/g, (whole) => {
      const values = scope.possibleTexts(node, whole);
      return values?.length === 1 ? values[0]! : whole;
    });
  const scripts = scriptsOf(call.steps.slice(0, index));
  const isEnvFixed = !scripts.includes('GITHUB_ENV');
  const isEarly = attempt(() => namesOf(text), ExpressionProblem)?.every(
    ({ context }) => KEY_CONTEXTS.has(context) && (context !== 'env' || isEnvFixed),
  );
  if (isEarly !== true || (/hashFiles/i.test(text) && !checksOut(call))) return undefined;
  const key = job.template(node, undefined, text);
  if (namesOf(key ?? '').some(({ context }) => ['paths', 'node', 'module'].includes(context)))
    return undefined;
  // `hashFiles` sees only source files here, so a file that a step generates must not give a hit.
  return scripts === ''
    ? key
    : key?.replaceAll(/(\$\{\{ hashFiles\([^)]*\)) \}\}/g, '$1 || run.id }}');
}

/** Whether the job has source files, which `hashFiles` needs in a key. */
export function checksOut({ steps }: ActionCall): boolean {
  return steps.some((step) => actionNameOf(step) === CHECKOUT);
}

function isInHome(path: string): boolean {
  return path.startsWith('~/');
}

/** Returns the paths for the module's `cache`. The archive's name depends on what it holds. */
function cachedPaths(paths: readonly string[]): string[] {
  const home = paths.filter(isInHome);
  const digest = createHash('sha256').update(home.join('\n')).digest('hex').slice(0, 6);
  const archive = home.length === 0 ? [] : [`.home-${digest}.tar`];
  return [...paths.filter((path) => !isInHome(path)), ...archive];
}

/** Adds a cache to the module, and returns the commands that restore its home directory paths. */
export function addCache(call: ActionCall, cache: Cache): ActionCommand[] {
  const { caches, finalSteps } = call.use.module;
  const { restoreKeys = [], policy, isSavedAlways = false } = cache;
  const scoped = (key: string): string => `${call.workflow.project}-${key}`;
  const key = scoped(cache.key);
  const paths = cachedPaths(cache.paths);
  const when = isSavedAlways ? { when: 'always' } : {};
  const same = caches.findIndex((other) => other['key'] === key);
  const { policy: earlier, ...other } = caches[same] ?? {};
  if (same === -1)
    caches.push({
      key,
      ...(restoreKeys.length > 0 && { 'restore-keys': restoreKeys.map(scoped) }),
      paths,
      ...(policy !== undefined && { policy }),
      ...when,
    });
  else if (earlier === 'pull' && policy === 'push' && hasPaths(other, paths))
    caches[same] = { ...other, ...when };
  // The keys of one module must differ.
  else return hasPaths(other, paths) ? [] : addCache(call, { ...cache, key: `${cache.key}-2` });
  const home = cache.paths.filter(isInHome);
  if (home.length === 0) return [];
  const archive = paths.at(-1)!;
  const words = home.map((path) => shellWord(path.slice(2), GLOB)).join(' ');
  if (policy !== 'pull')
    finalSteps.push({
      name: `Save ${home.join(', ')}`,
      ...(isSavedAlways && { if: 'always()' }),
      'continue-on-error': true,
      shell: 'sh',
      run: [
        'cd ~',
        `for path in ${words}; do [ ! -e "$path" ] || set -- "$@" "$path"; done`,
        `[ "$SKEIN_CACHE_HIT" = true ] || [ $# = 0 ] || tar -cf "$SKEIN_WORK_DIR/${archive}" "$@"`,
      ].join('\n'),
    });
  const run = `[ ! -f ${archive} ] || { tar -xf ${archive} -C ~; rm ${archive}; }`;
  return policy === 'push' ? [] : [{ name: `Restore ${home.join(', ')}`, run }];
}

function hasPaths(cache: YamlMap, paths: readonly string[]): boolean {
  return JSON.stringify(cache['paths']) === JSON.stringify(paths);
}
