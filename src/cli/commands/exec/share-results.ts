/** Lists the paths at which an item on a share may leave a half-written result. */
import { posix } from 'node:path';
import { SHARE_RESULTS_MAX } from '../../../core/cell/spec/limits.ts';
import { isSharePath } from '../../../core/cell/spec/shares/share-path.ts';
import { placeholderVariables } from '../../../core/lib/paths/exec-item.ts';
import { usageError } from '../../../errors.ts';
import type { Mention } from './command/findings.ts';
import { readCommand } from './command/read-command.ts';
import { hasPlaceholder } from './inputs/placeholders.ts';
import type { Invocation } from './invocation.ts';

/** These placeholders are paths on the share. */
const STARTS_AT_ITEM = /^\{(?:\.|\/\/)?\}/;

type ShareCommand = Pick<Invocation, 'words' | 'isShell' | 'env'>;

export interface ResultPaths {
  /** The paths that a node renames before an item runs again. */
  readonly paths: readonly string[];
  /** The paths that are left alone only because an option says that they hold state. */
  readonly states: readonly string[];
}

/**
 * Sorts the paths with placeholders that may be on a share. Guessed ones count too, because a node
 * renames only a file that has appeared since the item started.
 * @param kept The values of `--keep-file`.
 */
export function shareResultsOf(command: ShareCommand, kept: readonly string[] = []): ResultPaths {
  const files = filesOf(command).filter(
    (mentions) => !isMarker(mentions) && !kept.some((text) => isNamedBy(text, mentions)),
  );
  const results = files.filter((mentions) => !isState(mentions));
  return {
    paths: results.map(pathOf).slice(0, SHARE_RESULTS_MAX),
    states: files.filter(isState).map(pathOf),
  };
}

/**
 * A misspelt `--keep-file` would let the file be renamed after all.
 * @throws SkeinError OPTION_INVALID
 */
export function checkKeptFiles(command: ShareCommand, kept: readonly string[] = []): void {
  if (kept.length === 0) return;
  const files = filesOf(command);
  const unknown = kept.find((text) => !files.some((mentions) => isNamedBy(text, mentions)));
  if (unknown === undefined) return;
  const { paths } = shareResultsOf(command);
  throw usageError(
    `--keep-file ${unknown} is not a path on a share that the command names with a placeholder`,
    paths.length === 0
      ? 'Omit the option: Skein renames no file of this command.'
      : `Write it as the command does. Skein may rename only ${paths.join(', ')}.`,
  );
}

/** Returns the mentions of each file, in the order of the command. */
function filesOf(command: ShareCommand): Mention[][] {
  const ofItem = Object.entries(placeholderVariables).map(([text, name]) => [name, text] as const);
  const { paths } = readCommand(command, new Map([...ofItem, ...command.env]));
  const onShare = paths
    .filter(({ path }) => path !== '{}' && hasPlaceholder(path))
    .filter(({ path }) => STARTS_AT_ITEM.test(path) || posix.isAbsolute(path) || isSharePath(path));
  return [...Map.groupBy(onShare, ({ path }) => normalized(path)).values()];
}

/** Gives one spelling to paths such as `{.}.log` and `{//}/./{/.}.log`. */
function normalized(path: string): string {
  return path.replaceAll(/\/(?:\.\/)+/g, '/').replace(/^\{\/\/\}\/\{\/(\.?)\}/, '{$1}');
}

function pathOf([first]: readonly Mention[]): string {
  return first!.path;
}

function isNamedBy(text: string, mentions: readonly Mention[]): boolean {
  return mentions.some(
    ({ path, typed }) => typed === text || normalized(path) === normalized(text),
  );
}

/** A file that is only tested is no marker: `flac {}` writes `{.}.flac` without naming it. */
function isMarker(mentions: readonly Mention[]): boolean {
  const untested = mentions.filter(({ purpose }) => purpose !== 'test');
  return untested.length > 0 && untested.every(({ purpose }) => purpose === 'marker');
}

/** A file that an earlier program may write is its result, as in `encode OUT && put --resume OUT`. */
function isState(mentions: readonly Mention[]): boolean {
  const firstWriter = mentions.find(({ purpose, use }) =>
    purpose === undefined ? use !== 'read' && use !== 'remove' : purpose === 'state',
  );
  return firstWriter?.purpose === 'state';
}
