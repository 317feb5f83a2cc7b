/** Translates the well-known GitHub actions that have an equivalent in a pipeline. */
import { quote } from '../../text/problems.ts';
import { at, markRead, textAt, textOf } from '../yaml-access.ts';
import { noNote, oneLine, unless, type Hints } from '../notes.ts';
import { word } from '../shell-text.ts';
import { comments, type ActionStep, type JobSettings } from './action-step.ts';
import { readDownload, readUpload } from './artifacts.ts';
import { readCache } from './caches.ts';
import { addContainer } from './services.ts';
import { readSetup, setups } from './setups.ts';

interface Action {
  /**
   * Translates the step and returns lines for the module's command, which may include shell
   * comments.
   */
  readonly read: (given: ActionStep, into: JobSettings) => readonly string[];
  /** Hints for the unsupported keys of the step's `with`. */
  readonly hints?: Hints;
}

const cacheHints: Hints = {
  enableCrossOsArchive: unless(/^false$/, 'a cache is restored only on the same platform'),
  'fail-on-cache-miss': unless(/^false$/, 'test "$SKEIN_CACHE_HIT" in the command'),
  'lookup-only': unless(/^false$/, 'test "$SKEIN_CACHE_HIT" in the command'),
  'save-always': unless(/^false$/, 'set `when: always` on the cache'),
  'upload-chunk-size': noNote,
};

const actions: Readonly<Record<string, Action>> = {
  'actions/checkout': {
    read: (_given, into) => {
      into.hasSource = true;
      return [];
    },
    hints: {
      repository:
        'the source files come from the pipeline directory; clone other repositories in the command',
      ref: 'the source files are uploaded as they are; check out other refs in the command',
      path: 'the source files are placed directly in the working directory',
      'fetch-depth': unless(
        /^1$/,
        '.git is not uploaded by default; set `source: [., .git]` if a command needs it',
      ),
      'fetch-tags': unless(
        /^false$/,
        '.git is not uploaded by default; set `source: [., .git]` if a command needs it',
      ),
      submodules: unless(
        /^false$/,
        'your local files are uploaded; run `git submodule update --init` before submitting',
      ),
      lfs: unless(
        /^false$/,
        'your local files are uploaded; fetch the LFS files before submitting',
      ),
      'sparse-checkout': 'list the files under `source`',
      filter: noNote,
      // No checkout takes place, so options for credentials, cleaning and progress output do not
      // matter.
      clean: noNote,
      token: noNote,
      'ssh-key': noNote,
      'persist-credentials': noNote,
      'show-progress': noNote,
      'set-safe-directory': noNote,
      '*': 'the source files are uploaded as they are',
    },
  },
  'actions/upload-artifact': {
    read: readUpload,
    hints: {
      'retention-days': 'each node keeps artifacts for the time set by its --blob-retention option',
      'compression-level': noNote,
      overwrite: noNote,
      'include-hidden-files': noNote,
    },
  },
  'actions/download-artifact': {
    read: readDownload,
    hints: { 'github-token': noNote, 'merge-multiple': noNote },
  },
  'dorny/paths-filter': {
    read: (given) => everythingChanged(given, /^([\w-]+):/gm, 'filters'),
    hints: { '*': noNote },
  },
  'tj-actions/changed-files': {
    read: (given) => everythingChanged(given, /()$/g, 'files', ['any_changed', 'any_modified']),
    hints: { '*': noNote },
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
    hints: { version: 'the module uses the golangci-lint installed on the node' },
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

/**
 * Suggested replacements for actions that depend on GitHub itself or are too complex to translate.
 */
const insteadOf: Readonly<Record<string, string>> = {
  'actions/github-script': 'call `gh api` in a command, on a node that has gh installed',
  'actions/create-release': 'call `gh release create` in a command',
  'softprops/action-gh-release': 'call `gh release create` in a command',
  'docker/build-push-action': 'call `docker build` and `docker push` in a command',
  'docker/login-action': 'call `docker login` on the nodes that may push',
  'codecov/codecov-action': 'call `codecov` in a command, or leave it out',
  'coverallsapp/github-action': 'call `coveralls` in a command, or leave it out',
};

/**
 * Translates a `uses` step and returns lines for the module's command, which may include shell
 * comments.
 */
export function readAction(given: ActionStep, into: JobSettings): string[] {
  const { uses, step, notes } = given;
  const name = uses.replace(/@.*$/, '');
  const action = Object.hasOwn(actions, name) ? actions[name] : undefined;
  const options = at(step, 'with');
  if (action !== undefined) {
    const lines = action.read(given, into);
    const lost = notes.unread(options, action.hints ?? {}, name);
    markRead(options);
    return [...comments(lost), ...lines];
  }
  if (Object.hasOwn(setups, name)) return readSetup(name, given, into);
  markRead(options);
  const instead = uses.startsWith('docker://')
    ? 'call docker in a command'
    : Object.hasOwn(insteadOf, name)
      ? insteadOf[name]!
      : 'replace it with equivalent commands';
  return [
    ...comments([
      notes.add(at(step, 'uses')!, `the action ${quote(name)} is not supported`, instead),
    ]),
    // If this action was the job's only work, the job must fail so that it is not mistaken for a
    // success.
    `echo ${word(`left out: ${oneLine(name)}`)} >&2${given.isAlone ? '; false' : ''}`,
  ];
}

/**
 * Whether `uses` names a supported action that does real work, as opposed to setup such as checkout
 * or caching.
 */
export function isWork(uses: string): boolean {
  const name = uses.replace(/@.*$/, '');
  return (
    Object.hasOwn(actions, name) &&
    !/^(?:actions\/(?:checkout|cache)|docker\/setup-|supercharge\/)/.test(name)
  );
}

/**
 * Returns the value of a `with` key for use as command arguments. The value is not quoted, so the
 * shell splits it into words as the original action does.
 */
function argument({ step, value }: ActionStep, key: string): string {
  const node = at(step, 'with', key);
  return node === undefined ? '' : value(textOf(node) ?? '', node).trim();
}

function needsDocker(_given: ActionStep, into: JobSettings): readonly string[] {
  into.tools.set('docker', '*');
  return [];
}

/**
 * Translates an action that detects changed files. A run has no base commit to compare with, so
 * every filter reports a change.
 */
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
    `changed files cannot be detected (${all.join(', ')})`,
    'everything counts as changed; to compare commits, set `source: [., .git]` and call git',
  );
  return [...comments([note]), ...all.map((name) => `echo "${name}=true" >> "$GITHUB_OUTPUT"`)];
}

function readRedis(given: ActionStep, into: JobSettings): readonly string[] {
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
