/** `actions/cache`, and what actions that install a program keep: the caches of a module. */
import type { InputNode } from '../../text/input.ts';
import { homeCache } from '../../fields/module/home-caches.ts';
import { quote } from '../../text/problems.ts';
import { literal } from '../../expressions/renaming.ts';
import { at, has, namedIn, textAt, textOf } from '../node.ts';
import { comments, type ActionStep, type JobNeeds } from './action-step.ts';
import { Unsayable } from './expressions.ts';

const HASH_FILES = /hashFiles\((?:\s*'[^']*'\s*,?)*\)/gi;

export function readCache(given: ActionStep, into: JobNeeds): readonly string[] {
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
    if (!(error instanceof Unsayable)) throw error;
    const what = `the key of a cache: ${error.message}`;
    lost.push(
      notes.add(key ?? step, what, 'write `cache: { key, paths }` with what is known before'),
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

/** What lies in the home of a user is put into the work folder, and the program is told so. */
function placeOf(
  written: string,
  node: InputNode,
  { notes }: ActionStep,
  into: JobNeeds,
  lost: string[],
): readonly string[] {
  const path = written.replace(/^\$\{\{\s*github\.workspace\s*\}\}\//, '');
  const home = homeCache(path);
  if (home !== undefined) {
    if (!into.exports.includes(home.setting)) into.exports.push(home.setting);
    return [home.path];
  }
  if (!/^(?:[!~/]|[A-Za-z]:)|\$\{\{|(?:^|\/)\.\.(?:\/|$)/.test(path)) return [path];
  const instead = 'let the program keep it below "$SKEIN_WORK_DIR", and name that under `paths`';
  lost.push(notes.add(node, `the cache of ${quote(path)}`, instead));
  return [];
}

/** A cache is found on the same system only, so its key need not name that. */
function keyOf(written: string, node: InputNode, { step, value }: ActionStep): string {
  const own = new Map(namedIn(at(step, 'env')).map((each) => [each.key, textOf(each.value) ?? '']));
  const calls: string[] = [];
  const text = written
    .trim()
    .replaceAll(/\$\{\{\s*runner\.(?:os|arch)\s*\}\}[-_]?/g, '')
    .replaceAll(/\$\{\{\s*env\.([\w-]+)\s*\}\}/g, (whole, name: string) => own.get(name) ?? whole)
    .replaceAll(HASH_FILES, (call) => `'(digest ${calls.push(call) - 1})'`);
  // One that is a value by itself has lost its quotes, and the braces with them.
  return value(text, node).replaceAll(
    /('?)\(digest (\d+)\)\1/g,
    (_whole, quote: string, at: string) =>
      quote === '' ? `\${{ ${calls[Number(at)]!} }}` : calls[Number(at)]!,
  );
}

interface Manager {
  /** What says which packages there are. */
  readonly files: readonly string[];
  readonly paths: readonly string[];
}

/** By the tool that an action installs, and the value of its `cache`. */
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

/** `cache: npm` of `actions/setup-node`, and the like. What is not known is left to be told. */
export function readSetupCache(tool: string, { step }: ActionStep, into: JobNeeds): void {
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

/** Without marking it as read. */
function textIn(options: InputNode | undefined, key: string): string {
  const found =
    options?.kind === 'map' ? options.entries.find((entry) => entry.key === key) : undefined;
  return textOf(found?.value) ?? '';
}
