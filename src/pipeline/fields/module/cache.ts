/**
 * Reads `cache`. `true` and `strict` enable result caching, and a map declares a dependency cache
 * like those of GitHub Actions and GitLab.
 */
import {
  CACHE_KEY_WRITTEN_MAX,
  CACHES_PER_MODULE_MAX,
  FILES_PER_MODULE_MAX,
  PATTERN_LENGTH_MAX,
  RESTORE_KEYS_MAX,
} from '../../../core/cell/spec/limits.ts';
import type { Json } from '../../../records/json.ts';
import type { KeyedCache } from '../../../records/module.ts';
import { literal, renamedTemplate } from '../../expressions/renaming.ts';
import { withWrittenNumbers } from '../../params/number-params.ts';
import type { InputMap, InputNode } from '../../text/input.ts';
import { Fields } from '../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../text/problems.ts';
import { checkTemplate } from '../references.ts';
import * as types from '../value-types.ts';
import { actionField, kindOfAction, type PipelineAction } from './action/action.ts';
import { defineField } from './field.ts';
import { homeCache } from './home-caches.ts';
import { normalizeRelativePath } from './source.ts';

/** A template and its position in the file. */
interface Written {
  readonly text: string;
  readonly span: Span;
}

export interface Caching {
  /**
   * Whether the module may reuse the result of an earlier execution with the same code and inputs.
   */
  readonly cache: boolean;
  /** Set for `cache: strict`. */
  readonly strictCache?: true;
  /** The dependency caches that are restored before the module runs and saved afterwards. */
  readonly caches: readonly KeyedCache[];
}

export interface CacheDraft extends Caching {
  /** All cache keys and restore keys as written. */
  readonly keys: readonly Written[];
}

const cachePolicies = ['pull-push', 'pull', 'push'] as const;

const cacheEnds = ['on_success', 'on_failure', 'always'] as const;

/** Hints for the keys of GitHub's cache action and of GitLab. */
const foreignCacheKeys: Readonly<Record<string, string>> = {
  path: 'use `paths`',
  fallback_keys: 'use `restore-keys`, a list of key prefixes',
  untracked: 'list the directories in `paths`',
  unprotect: 'all runs of a cluster share their caches; remove it',
  enableCrossOsArchive: 'caches are restored only on the same operating system; remove it',
  'fail-on-cache-miss': 'check the environment variable `SKEIN_CACHE_HIT` in the command',
  'lookup-only': 'check the environment variable `SKEIN_CACHE_HIT` in the command',
  'save-always': 'use `when: always`',
};

const keyOfFilesType = types.map({
  files: {
    type: types.strings,
    description: 'The source files whose contents are hashed into the key.',
    required: true,
  },
  prefix: {
    type: types.text(),
    description: 'Text that precedes the hash in the key.',
    expressions: true,
  },
});
const cacheKeyKeys = types.keyNames(keyOfFilesType);

const cacheType = types.map({
  key: {
    type: types.anyOf(types.nonEmptyText(CACHE_KEY_WRITTEN_MAX), types.number(), keyOfFilesType),
    description:
      "The key under which the cache is saved and found, such as `npm-${{ hashFiles('package-lock.json') }}`.",
    required: true,
    expressions: true,
  },
  'restore-keys': {
    type: types.strings,
    description: 'Key prefixes that are tried in order if no cache matches `key`.',
    expressions: true,
  },
  paths: {
    type: types.strings,
    description: 'The directories, files and patterns to cache, inside the working directory.',
    required: true,
  },
  policy: {
    type: types.choice(cachePolicies),
    description: '`pull` only restores the cache, `push` only saves it, and `pull-push` does both.',
    default: '`pull-push`',
  },
  when: {
    type: types.choice(cacheEnds),
    description: 'Whether the cache is saved after the module succeeds, after it fails, or always.',
    default: '`on_success`',
  },
});
const cacheKeys = types.keyNames(cacheType);

export const cacheField = defineField({
  keys: {
    cache: {
      type: types.anyOf(
        types.boolean,
        types.choice(['strict']),
        cacheType,
        types.list(types.anyOf(types.boolean, types.choice(['strict']), cacheType), {
          minItems: 1,
          maxItems: CACHES_PER_MODULE_MAX + 1,
        }),
      ),
      description:
        '`true` reuses the result of an earlier execution with the same code and inputs, and is not allowed with `effectful`. `strict` also withholds the pipeline file, the position of an item and the parameters that the module does not name, so that changing them repeats nothing. A map declares a dependency cache: directories that are saved for later runs. A list combines several maps, and `true` or `strict`. Not allowed with `call`.',
      reference: 'src/pipeline/fields/module/cache.md',
      default: '`false`',
    },
  },
  dependsOn: [actionField],
  draft: (fields, problems, { action }): { readonly caching: CacheDraft } => ({
    caching: checkCache(fields, action, problems),
  }),
  read: (_fields, _problems, { caching: { keys: _keys, ...caching } }): Caching => caching,
  check({ caching }, { scope, text, problems }) {
    for (const { text: key, span } of caching.keys) {
      const label = `${scope.label}: \`cache\``;
      checkTemplate(key, span, text, { ...scope, label, isCacheKey: true }, problems);
    }
  },
  rewrite: ({ caches }, rename) => ({
    caches: caches.map((cache) => withKeys(cache, (key) => renamedTemplate(key, rename))),
  }),
  templates: ({ caches }) => caches.flatMap(({ key, restoreKeys }) => [key, ...restoreKeys]),
  compile({ cache, strictCache, caches }, { numbers }) {
    const result = cache ? { cache, ...(strictCache && { strictCache }) } : {};
    if (caches.length === 0) return result;
    const withNumbers = (key: string): string => withWrittenNumbers({ key }, numbers)['key']!;
    return { ...result, caches: caches.map((each) => withKeys(each, withNumbers)) };
  },
  toJson({ cache, strictCache, caches }) {
    const result = strictCache ? 'strict' : cache;
    if (caches.length === 0) return { cache: result };
    return { cache: [...(cache ? [result] : []), ...caches.map(cacheToJson)] };
  },
});

export function withKeys(cache: KeyedCache, change: (key: string) => string): KeyedCache {
  return { ...cache, key: change(cache.key), restoreKeys: cache.restoreKeys.map(change) };
}

function cacheToJson({ key, restoreKeys, paths, policy, when }: KeyedCache): Json {
  return { key, 'restore-keys': restoreKeys, paths, policy, when };
}

const ALLOWED = 'true, strict, { key: TEXT, paths: [DIRECTORY] }, or a list of those';

function checkCache(fields: Fields, action: PipelineAction, problems: Problems): CacheDraft {
  const node = fields.get('cache');
  const none = { caches: [], keys: [] };
  if (node === undefined) return { cache: false, ...none };
  const entries = node.kind === 'list' ? node.items : [node];
  const wrong = entries.find((entry) => entry.kind !== 'map' && resultOf(entry) === undefined);
  if (wrong !== undefined || entries.length === 0) {
    fields.wrong(wrong ?? node, 'cache', 'must be a boolean, `strict`, a map or a list of those', {
      allowed: ALLOWED,
    });
    return { cache: false, ...none };
  }
  const [first, second] = entries.filter((entry) => entry.kind !== 'map');
  if (second !== undefined)
    fields.wrong(second, 'cache', 'says twice whether the result is cached', {
      allowed: 'one of true and strict, and any dependency caches',
    });
  const wanted = first && resultOf(first);
  const result = {
    cache: checkSameWork(Boolean(wanted), fields, action, problems),
    ...(wanted === 'strict' && { strictCache: true as const }),
  };
  const maps = entries.filter((entry) => entry.kind === 'map');
  if (maps.length === 0) return { ...result, ...none };
  if (maps.length > CACHES_PER_MODULE_MAX)
    fields.wrong(node, 'cache', `has ${maps.length} entries`, {
      allowed: `at most ${CACHES_PER_MODULE_MAX}`,
    });
  if (!kindOfAction(action).hasFiles)
    problems.add(
      fields.keySpan('cache'),
      `${fields.label('cache')} with \`paths\` is not supported for registered functions`,
      { hint: 'they have no working directory; use `run` or `uses: ./file.ts#function`' },
    );
  const drafts = maps.map((map) => checkKeyed(map, fields.label('cache'), problems));
  return {
    ...result,
    caches: drafts.map(({ cache }) => cache),
    keys: drafts.flatMap(({ keys }) => keys),
  };
}

/** Returns what an entry says about the module's result, or undefined if it is not such an entry. */
function resultOf(entry: InputNode): boolean | 'strict' | undefined {
  if (entry.kind !== 'scalar') return undefined;
  return typeof entry.value === 'boolean' || entry.value === 'strict' ? entry.value : undefined;
}

function checkSameWork(
  isWanted: boolean,
  fields: Fields,
  action: PipelineAction,
  problems: Problems,
): boolean {
  if (!isWanted) return false;
  const effectful = fields.get('effectful');
  const span = fields.keySpan('cache');
  if (effectful?.kind === 'scalar' && effectful.value === true) {
    problems.add(span, `${fields.label('cache')} and \`effectful\` cannot be used together`, {
      hint: 'a cached result would skip the side effects; remove one of them',
    });
  }
  if (!kindOfAction(action).cacheable)
    problems.add(span, `${fields.label('cache')} is not supported for registered functions`, {
      hint: 'results are cached by their code, and Skein cannot see the code of a registered function; use `uses: ./file.ts#function`',
    });
  return true;
}

function checkKeyed(
  map: InputMap,
  where: string,
  problems: Problems,
): { readonly cache: KeyedCache; readonly keys: readonly Written[] } {
  const fields = new Fields(map, where, { known: cacheKeys, foreign: foreignCacheKeys }, problems);
  const key = checkKey(fields, map.span, problems);
  const restoreKeys = linesOf(fields, 'restore-keys', RESTORE_KEYS_MAX);
  const paths = linesOf(fields, 'paths', FILES_PER_MODULE_MAX);
  const given = fields.get('paths');
  if (given === undefined || (given.kind === 'list' && given.items.length === 0))
    problems.add(map.span, `${where} has no \`paths\``, {
      allowed: 'directories, files and patterns inside the working directory',
    });
  for (const path of paths) checkPath(path, fields, problems);
  return {
    cache: {
      key: key.text,
      restoreKeys: restoreKeys.map(({ text }) => text),
      paths: paths.map(({ text }) => normalizeRelativePath(text)),
      policy: oneOf(fields, 'policy', cachePolicies),
      when: oneOf(fields, 'when', cacheEnds),
    },
    keys: [key, ...restoreKeys],
  };
}

function checkKey(fields: Fields, span: Span, problems: Problems): Written {
  const node = fields.get('key');
  if (node === undefined) {
    problems.add(span, `${fields.where} has no \`key\``, {
      allowed:
        "a string that may contain expressions, such as npm-${{ hashFiles('package-lock.json') }}",
    });
    return { text: '-', span };
  }
  const text = node.kind === 'map' ? keyOfFiles(node, fields, problems) : textOf(node, fields);
  if (text === '' || text.length > CACHE_KEY_WRITTEN_MAX || !text.isWellFormed()) {
    fields.wrong(node, 'key', 'is empty, too long or not valid Unicode', {
      allowed: `1 to ${CACHE_KEY_WRITTEN_MAX} characters`,
    });
    return { text: '-', span: node.span };
  }
  return { text, span: node.span };
}

/** Returns a cache `key` as text, even if YAML parsed it as a number or a boolean. */
function textOf(node: InputNode, fields: Fields): string {
  if (node.kind === 'scalar' && node.value !== null && typeof node.value !== 'string')
    return node.source;
  return fields.text('key') ?? '-';
}

/** Converts GitLab's form, `key: { files: [package-lock.json], prefix: npm }`, into a template. */
function keyOfFiles(map: InputMap, cache: Fields, problems: Problems): string {
  const fields = new Fields(map, cache.label('key'), { known: cacheKeyKeys }, problems);
  const files = fields.texts('files', FILES_PER_MODULE_MAX) ?? [];
  if (files.length === 0) {
    problems.add(map.span, `${fields.where} has no \`files\``, {
      allowed: '{ files: [package-lock.json] }',
    });
    return '-';
  }
  const prefix = fields.text('prefix');
  const named = files.map(({ text }) => literal(text)).join(', ');
  return `${prefix === undefined ? '' : `${prefix}-`}\${{ hashFiles(${named}) || 'default' }}`;
}

/** Reads a list, or a string with one entry per line as in GitHub Actions. */
function linesOf(fields: Fields, key: string, max: number): readonly Written[] {
  const given = fields.texts(key, max) ?? [];
  const lines = given.flatMap(({ text, span }) =>
    text
      .split('\n')
      .map((line) => ({ text: line.trim(), span }))
      .filter((line) => line.text !== ''),
  );
  const node = fields.get(key);
  if (node !== undefined && given.length > 0 && (lines.length === 0 || lines.length > max)) {
    fields.wrong(node, key, lines.length === 0 ? 'is empty' : `has ${lines.length} lines`, {
      allowed: `1 to ${max}`,
    });
    return [];
  }
  return lines;
}

function checkPath({ text, span }: Written, fields: Fields, problems: Problems): void {
  const refuse = (says: string, hint?: string): void =>
    problems.add(span, `${fields.label('paths')}: ${quote(text)} ${says}`, {
      allowed: 'directories, files and patterns inside the working directory',
      hint,
    });
  if (text.length > PATTERN_LENGTH_MAX) refuse(`has more than ${PATTERN_LENGTH_MAX} characters`);
  else if (text.includes('${{'))
    refuse('contains an expression, which is allowed only in `key` and `restore-keys`');
  else if (text.startsWith('!'))
    refuse(
      'is an exclusion, which is not supported',
      'delete those files at the end of the command',
    );
  else if (/[\p{Cc}\\]/u.test(text) || !text.isWellFormed())
    refuse('contains a backslash, a control character or an unpaired surrogate');
  else if (/^(?:~|\/|[A-Za-z]:)/.test(text) || text.split('/').includes('..'))
    refuse('is outside the working directory', insteadOf(text));
  else if (normalizeRelativePath(text) === '')
    refuse('is the whole working directory', 'list the paths inside it');
}

function insteadOf(path: string): string {
  const home = homeCache(path);
  return home === undefined
    ? 'other modules share that path; configure the tool to use the working directory, `$SKEIN_WORK_DIR`'
    : `start the command with ${quote(home.setting)} and cache ${quote(home.path)} instead`;
}

function oneOf<const T extends string>(fields: Fields, key: string, words: readonly T[]): T {
  const text = fields.text(key);
  const found = words.find((word) => word === text);
  if (text !== undefined && found === undefined)
    fields.wrong(fields.get(key)!, key, 'has an unknown value', { allowed: words.join(', ') });
  return found ?? words[0]!;
}
