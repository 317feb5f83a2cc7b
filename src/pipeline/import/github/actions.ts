/** Steps that name an action: those that a pipeline has other words for. */
import { quote } from '../../text/problems.ts';
import { at, taken, textAt, textOf } from '../node.ts';
import { nothing, oneLine, unless, type Hints } from '../notes.ts';
import { word } from '../shell-text.ts';
import { comments, type ActionStep, type JobNeeds } from './action-step.ts';
import { readDownload, readUpload } from './artifacts.ts';
import { readCache } from './caches.ts';
import { addContainer } from './services.ts';
import { readSetup, setups } from './setups.ts';

interface Action {
  /** @returns lines of the command, also comments. */
  readonly read: (given: ActionStep, into: JobNeeds) => readonly string[];
  /** Of what stands in `with`. */
  readonly hints?: Hints;
}

const cacheHints: Hints = {
  enableCrossOsArchive: unless(/^false$/, 'a cache is found on the same system only'),
  'fail-on-cache-miss': unless(/^false$/, 'test "$SKEIN_CACHE_HIT" in the command'),
  'lookup-only': unless(/^false$/, 'test "$SKEIN_CACHE_HIT" in the command'),
  'save-always': unless(/^false$/, 'write `when: always` into the cache'),
  'upload-chunk-size': nothing,
};

const actions: Readonly<Record<string, Action>> = {
  'actions/checkout': {
    read: (_given, into) => {
      into.hasSource = true;
      return [];
    },
    hints: {
      repository: 'the files beside the pipeline come along; call git in the command for others',
      ref: 'the files beside the pipeline come along as they are; call git in the command for others',
      path: 'the files lie in the work folder itself',
      'fetch-depth': unless(
        /^1$/,
        '.git does not come along with `source`: name it there, as [., .git], where a command needs it',
      ),
      'fetch-tags': unless(
        /^false$/,
        '.git does not come along with `source`: name it there, as [., .git], where a command needs it',
      ),
      submodules: unless(
        /^false$/,
        'what lies in your folder comes along: fetch it there once, with git submodule update --init',
      ),
      lfs: unless(/^false$/, 'what lies in your folder comes along: fetch it there once'),
      'sparse-checkout': 'name the files under `source`',
      filter: nothing,
      // Nobody checks anything out, so there is nothing to log in to, to clean or to show.
      clean: nothing,
      token: nothing,
      'ssh-key': nothing,
      'persist-credentials': nothing,
      'show-progress': nothing,
      'set-safe-directory': nothing,
      '*': 'the files beside the pipeline come along as they are',
    },
  },
  'actions/upload-artifact': {
    read: readUpload,
    hints: {
      'retention-days': 'each node keeps files as long as its --blob-retention says',
      'compression-level': nothing,
      overwrite: nothing,
      'include-hidden-files': nothing,
    },
  },
  'actions/download-artifact': {
    read: readDownload,
    hints: { 'github-token': nothing, 'merge-multiple': nothing },
  },
  'dorny/paths-filter': {
    read: (given) => everythingChanged(given, /^([\w-]+):/gm, 'filters'),
    hints: { '*': nothing },
  },
  'tj-actions/changed-files': {
    read: (given) => everythingChanged(given, /()$/g, 'files', ['any_changed', 'any_modified']),
    hints: { '*': nothing },
  },
  'supercharge/redis-github-action': { read: (given, into) => readRedis(given, into) },
  'actions-rs/cargo': {
    read: (given, into) => {
      into.tools.set('cargo', into.tools.get('cargo') ?? '*');
      return [['cargo', argument(given, 'command'), argument(given, 'args')].join(' ').trimEnd()];
    },
  },
  'golangci/golangci-lint-action': {
    read: (given) => [`golangci-lint run ${argument(given, 'args')}`.trimEnd()],
    hints: { version: 'the module finds the golangci-lint that the node has' },
  },
  'pre-commit/action': {
    read: (given) => [
      `pre-commit run --show-diff-on-failure ${argument(given, 'extra_args') || '--all-files'}`,
    ],
  },
  'docker/setup-buildx-action': { read: needsDocker, hints: { '*': 'set it up on the nodes' } },
  'docker/setup-qemu-action': { read: needsDocker, hints: { '*': 'set it up on the nodes' } },
  'actions/cache': { read: readCache, hints: cacheHints },
  'actions/cache/restore': { read: readCache, hints: cacheHints },
  'actions/cache/save': { read: readCache, hints: cacheHints },
};

/** What does the work of actions that need GitHub itself, or much text. */
const insteadOf: Readonly<Record<string, string>> = {
  'actions/github-script': 'call `gh api` in a command, where a node has gh',
  'actions/create-release': 'call `gh release create` in a command',
  'softprops/action-gh-release': 'call `gh release create` in a command',
  'docker/build-push-action': 'call `docker build` and `docker push` in a command',
  'docker/login-action': 'call `docker login` on the nodes that may push',
  'codecov/codecov-action': 'call `codecov` in a command, or leave it out',
  'coverallsapp/github-action': 'call `coveralls` in a command, or leave it out',
};

/** @returns lines of the command, also comments. */
export function readAction(given: ActionStep, into: JobNeeds): string[] {
  const { uses, step, notes } = given;
  const name = uses.replace(/@.*$/, '');
  const action = Object.hasOwn(actions, name) ? actions[name] : undefined;
  const options = at(step, 'with');
  if (action !== undefined) {
    const lines = action.read(given, into);
    const lost = notes.unread(options, action.hints ?? {}, name);
    taken(options);
    return [...comments(lost), ...lines];
  }
  if (Object.hasOwn(setups, name)) return readSetup(name, given, into);
  taken(options);
  const instead = uses.startsWith('docker://')
    ? 'call docker in a command'
    : Object.hasOwn(insteadOf, name)
      ? insteadOf[name]!
      : 'write the commands that it stands for in this place';
  return [
    ...comments([notes.add(at(step, 'uses')!, `there is no action ${quote(name)}`, instead)]),
    // A job of which nothing is left must not look as if it had gone well.
    `echo ${word(`left out: ${oneLine(name)}`)} >&2${given.isAlone ? '; false' : ''}`,
  ];
}

/** Whether an action does a part of the work here, and not only prepares for others. */
export function isWork(uses: string): boolean {
  const name = uses.replace(/@.*$/, '');
  return (
    Object.hasOwn(actions, name) &&
    !/^(?:actions\/(?:checkout|cache)|docker\/setup-|supercharge\/)/.test(name)
  );
}

/** Arguments, which the other side splits into words, too. */
function argument({ step, value }: ActionStep, key: string): string {
  const node = at(step, 'with', key);
  return node === undefined ? '' : value(textOf(node) ?? '', node).trim();
}

function needsDocker(_given: ActionStep, into: JobNeeds): readonly string[] {
  into.tools.set('docker', '*');
  return [];
}

/** A run compares with nothing, so all that such an action watches counts as changed. */
function everythingChanged(
  { step, notes }: ActionStep,
  names: RegExp,
  key: string,
  more: readonly string[] = [],
): readonly string[] {
  const found = [...(textAt(step, 'with', key) ?? '').matchAll(names)].map(([, name]) => name!);
  const all = [...found.filter((name) => name !== ''), ...more];
  const note = notes.add(
    at(step, 'uses')!,
    `what has changed is not known (${all.join(', ')})`,
    'all of it counts as changed; compare with git where that matters, with `source: [., .git]`',
  );
  return [...comments([note]), ...all.map((name) => `echo "${name}=true" >> "$GITHUB_OUTPUT"`)];
}

function readRedis(given: ActionStep, into: JobNeeds): readonly string[] {
  const { step, word: asWord } = given;
  const node = at(step, 'with', 'redis-version') ?? step;
  const image = textAt(step, 'with', 'redis-image') ?? 'redis';
  const version = textAt(step, 'with', 'redis-version') ?? 'latest';
  const port = textAt(step, 'with', 'redis-port') ?? '6379';
  addContainer(
    { name: 'redis', image: asWord(`${image}:${version}`, node), ports: [`${port}:6379`] },
    into,
  );
  return [];
}
