/**
 * Translates `actions/cache` and the `cache` option of setup actions into a module's dependency
 * caches.
 */
import type { InputNode } from '../../text/input.ts';
import { homeCache } from '../../fields/module/home-caches.ts';
import { quote } from '../../text/problems.ts';
import { literal } from '../../expressions/renaming.ts';
import { at, has, readEntries, textAt, textOf } from '../yaml-access.ts';
import { comments, type ActionStep, type JobSettings } from './action-step.ts';
import { UntranslatableError } from './expressions.ts';

const HASH_FILES = /hashFiles\((?:\s*'[^']*'\s*,?)*\)/gi;

export function readCache(given: ActionStep, into: JobSettings): readonly string[] {
  const { step, notes, uses } = given;
  const name = uses.replace(/@.*$/, '');
  const path = at(step, 'with', 'path');
  const key = at(step, 'with', 'key');
  const restoreKeys = at(step, 'with', 'restore-keys');
  const lost: string[] = [];
  try {
    const paths = linesOf(path).flatMap((each) => placeOf(each, path!, given, into, lost));
    if (paths.length > 0 && key !== undefined) {
      into.hasSource ||= /hashFiles/i.test(textOf(key) ?? '');
      into.caches.push({
        key: keyOf(textOf(key) ?? '', key, given),
        ...(restoreKeys === undefined
          ? {}
          : {
              'restore-keys': linesOf(restoreKeys).map((each) => keyOf(each, restoreKeys, given)),
            }),
        paths,
        ...(name.endsWith('/restore') ? { policy: 'pull' } : {}),
        ...(name.endsWith('/save') ? { policy: 'push' } : {}),
      });
    }
  } catch (error) {
    if (!(error instanceof UntranslatableError)) throw error;
    const what = `the cache key cannot be converted: ${error.message}`;
    lost.push(
      notes.add(
        key ?? step,
        what,
        'set `cache: { key, paths }` using values that are known before the command starts',
      ),
    );
  }
  const told = has(step, 'id') ? ['echo "cache-hit=$SKEIN_CACHE_HIT" >> "$GITHUB_OUTPUT"'] : [];
  return [...comments(lost), ...told];
}

function linesOf(node: InputNode | undefined): string[] {
  return (textOf(node) ?? '')
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
}

/**
 * Maps a cached path into the working directory. For a well-known cache in the home directory, it
 * also exports the variable that points the tool at the new location. Other outside paths are
 * reported and dropped.
 */
function placeOf(
  written: string,
  node: InputNode,
  { notes }: ActionStep,
  into: JobSettings,
  lost: string[],
): readonly string[] {
  const path = written.replace(/^\$\{\{\s*github\.workspace\s*\}\}\//, '');
  const home = homeCache(path);
  if (home !== undefined) {
    if (!into.exports.includes(home.setting)) into.exports.push(home.setting);
    return [home.path];
  }
  if (!/^(?:[!~/]|[A-Za-z]:)|\$\{\{|(?:^|\/)\.\.(?:\/|$)/.test(path)) return [path];
  const instead =
    'make the tool cache inside "$SKEIN_WORK_DIR", and list that directory under `paths`';
  lost.push(notes.add(node, `the cache path ${quote(path)} was dropped`, instead));
  return [];
}

/**
 * Translates a cache key. `runner.os` and `runner.arch` are removed, because a cache is only ever
 * restored on the same platform.
 */
function keyOf(written: string, node: InputNode, { step, value }: ActionStep): string {
  const own = new Map(
    readEntries(at(step, 'env')).map((each) => [each.key, textOf(each.value) ?? '']),
  );
  const calls: string[] = [];
  const text = written
    .trim()
    .replaceAll(/\$\{\{\s*runner\.(?:os|arch)\s*\}\}[-_]?/g, '')
    .replaceAll(/\$\{\{\s*env\.([\w-]+)\s*\}\}/g, (whole, name: string) => own.get(name) ?? whole)
    .replaceAll(HASH_FILES, (call) => `'(digest ${calls.push(call) - 1})'`);
  // Replace the `(digest N)` placeholders with the original `hashFiles` calls. A placeholder that
  // lost its quotes is no longer inside an expression, so wrap it in `${{ }}` again.
  return value(text, node).replaceAll(
    /('?)\(digest (\d+)\)\1/g,
    (_whole, quote: string, at: string) =>
      quote === '' ? `\${{ ${calls[Number(at)]!} }}` : calls[Number(at)]!,
  );
}

interface Manager {
  /** Glob patterns for the files that list the packages. They are hashed into the cache key. */
  readonly files: readonly string[];
  readonly paths: readonly string[];
}

/**
 * Package managers, by the tool that a setup action installs and then by the value of its `cache`
 * option.
 */
const managers: Readonly<Record<string, Readonly<Record<string, Manager>>>> = {
  node: {
    npm: { files: ['**/package-lock.json'], paths: ['~/.npm'] },
    pnpm: { files: ['**/pnpm-lock.yaml'], paths: ['~/.local/share/pnpm/store'] },
    yarn: { files: ['**/yarn.lock'], paths: ['~/.cache/yarn'] },
  },
  python3: {
    pip: { files: ['**/requirements.txt'], paths: ['~/.cache/pip'] },
    poetry: { files: ['**/poetry.lock'], paths: ['~/.cache/pypoetry'] },
  },
  java: { gradle: { files: ['**/*.gradle*'], paths: ['~/.gradle'] } },
  go: { true: { files: ['**/go.sum'], paths: ['~/go/pkg/mod', '~/.cache/go-build'] } },
};

/**
 * Translates the `cache` option of a setup action, such as `cache: npm`. An unknown value is left
 * unread, so that it is reported as unsupported.
 */
export function readSetupCache(tool: string, { step }: ActionStep, into: JobSettings): void {
  const options = at(step, 'with');
  const manager = managers[tool]?.[textIn(options, 'cache')];
  if (manager === undefined) return;
  const name = textAt(step, 'with', 'cache')!;
  const given = linesOf(at(step, 'with', 'cache-dependency-path'));
  const files = given.length > 0 ? given : manager.files;
  const paths = manager.paths.map((path) => homeCache(path)!);
  into.hasSource = true;
  into.exports.push(...paths.map(({ setting }) => setting));
  into.caches.push({
    key: `${tool}-${name}-\${{ hashFiles(${files.map(literal).join(', ')}) }}`,
    paths: paths.map(({ path }) => path),
  });
}

/** Returns the text of an option without marking the key as read. */
function textIn(options: InputNode | undefined, key: string): string {
  const found =
    options?.kind === 'map' ? options.entries.find((entry) => entry.key === key) : undefined;
  return textOf(found?.value) ?? '';
}
