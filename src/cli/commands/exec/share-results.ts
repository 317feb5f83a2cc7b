/** Lists the paths at which an item on a share may leave a half-written result. */
import { posix } from 'node:path';
import { SHARE_RESULTS_MAX } from '../../../core/cell/spec/limits.ts';
import { isSharePath } from '../../../core/cell/spec/shares/share-path.ts';
import type { InvocationSpec } from '../../../core/cell/spec/types.ts';
import { placeholderVariables } from '../../../core/lib/paths/exec-item.ts';
import { usageError } from '../../../errors.ts';
import type { Call, Mention } from './command/findings.ts';
import { readCommand, type TypedCommand } from './command/read-command.ts';
import { hasPlaceholder } from './inputs/placeholders.ts';
import { scriptPosition, type Invocation } from './invocation.ts';

/** These placeholders are paths on the share. */
const STARTS_AT_ITEM = /^\{(?:\.|\/\/)?\}/;

/** Matches a script in which a number may not identify a parameter, or which passes on all of them. */
const RENUMBERS =
  /\$\{?[@*!]|\$\{\d+[^\d}]|\b(?:shift|for|eval)\b|\bset(?! [-+]\w+(?: pipefail)? *(?:[;&\n]|$))\b|\(\)/;

type ShareCommand = Pick<Invocation, 'words' | 'isShell' | 'env'>;

type ShareResults = NonNullable<InvocationSpec['shareResults']>;

export interface ResultPaths {
  /** The paths that a node renames before an item runs again. */
  readonly paths: readonly string[];
  /** The markers that the command tests. A node decides about them and their results. */
  readonly markers: NonNullable<ShareResults['markers']>;
  /** The results of programs that may write a checkpoint. A node sees whether they have. */
  readonly continued: NonNullable<ShareResults['continued']>;
}

/**
 * Sorts the paths with placeholders that may be on a share. Guessed ones count too, because a node
 * renames only a file that has appeared since the item started.
 * @param kept The values of `--keep-file`.
 */
export function shareResultsOf(command: ShareCommand, kept: readonly string[] = []): ResultPaths {
  const all = mentionsOnShares(command);
  const isKept = (mentions: readonly Mention[]): boolean =>
    kept.some((text) => isNamedBy(text, mentions));
  const files = filesOf(all);
  const states = files.filter(isState);
  const written = files.filter((one) => !isMarker(one) && !isKept(one) && !isState(one));
  const continued = states.length > 0 ? written.filter(isContinued) : [];
  const results = written.filter((one) => !continued.includes(one));
  const steps = files
    .filter((mentions) => (isMarker(mentions) || isKept(mentions)) && mentions.some(isTest))
    .map((marker) => ({ marker, guarded: results.filter((one) => isGuarded(all, one, marker)) }));
  const paths = results.filter((one) => steps.every(({ guarded }) => !guarded.includes(one)));
  return {
    paths: pathsOf(paths),
    markers: steps
      .map(({ marker, guarded }) => ({
        path: marker[0]!.path,
        isKept: isKept(marker),
        results: pathsOf(guarded),
      }))
      .slice(0, SHARE_RESULTS_MAX),
    continued: continued.slice(0, SHARE_RESULTS_MAX).map((result) => ({
      path: result[0]!.path,
      checkpoints: pathsOf(statesOf(result, states)),
      markers: pathsOf(steps.map(({ marker }) => marker).filter((m) => isGuarded(all, result, m))),
    })),
  };
}

/** Returns the states of the program that writes a result, or all if a redirection writes it. */
function statesOf(result: readonly Mention[], states: readonly Mention[][]): readonly Mention[][] {
  const { program } = firstWriterOf(result)!;
  const own = states.filter((state) => state.some((mention) => mention.program === program));
  return own.length > 0 ? own : states;
}

/** Returns those of `paths` that the command tests. Such a file may be a marker after all. */
export function testedAmong(command: ShareCommand, paths: readonly string[]): string[] {
  const tested = filesOf(mentionsOnShares(command)).filter((mentions) => mentions.some(isTest));
  return pathsOf(tested).filter((path) => paths.includes(path));
}

/**
 * A misspelt `--keep-file` would let the file be renamed after all.
 * @throws SkeinError OPTION_INVALID
 */
export function checkKeptFiles(command: ShareCommand, kept: readonly string[] = []): void {
  if (kept.length === 0) return;
  const files = filesOf(mentionsOnShares(command));
  const unknown = kept.find((text) => !files.some((mentions) => isNamedBy(text, mentions)));
  if (unknown === undefined) return;
  const { paths: always, markers, continued } = shareResultsOf(command);
  const paths = [
    ...always,
    ...markers.flatMap(({ path, results }) => [path, ...results]),
    ...continued.map(({ path }) => path),
  ];
  throw usageError(
    `--keep-file ${unknown} is not a path on a share that the command names with a placeholder`,
    paths.length === 0
      ? 'Omit the option: Skein renames no file of this command.'
      : `Write it as the command does. Skein may rename only ${paths.join(', ')}.`,
  );
}

/** Returns the mentions of paths that may be on a share, in the order of the command. */
function mentionsOnShares(command: ShareCommand): Mention[] {
  const ofItem = Object.entries(placeholderVariables).map(([text, name]) => [name, text] as const);
  const parameters = parametersOf(command);
  const mentions = mentionsOf(command, new Map([...ofItem, ...command.env, ...parameters]));
  const inScript = new Set(mentions.flatMap(({ word, path }) => (word.inScript ? path : [])));
  // The script says what happens to its parameters.
  return mentions
    .filter(({ word, path }) => word.inScript || parameters.length === 0 || !inScript.has(path))
    .filter(({ path }) => path !== '{}' && hasPlaceholder(path))
    .filter(({ path }) => STARTS_AT_ITEM.test(path) || posix.isAbsolute(path) || isSharePath(path));
}

/** Returns `$0`, `$1` and so on of `sh -c SCRIPT ARGUMENTS`, if the script names each by its number. */
function parametersOf({ words, isShell }: TypedCommand): (readonly [string, string])[] {
  const at = isShell ? -1 : scriptPosition(words);
  if (at === -1 || RENUMBERS.test(words[at] ?? '')) return [];
  return words.slice(at + 1).map((word, number) => [String(number), word]);
}

/** Returns the mentions of each file. */
function filesOf(mentions: readonly Mention[]): Mention[][] {
  return [...Map.groupBy(mentions, ({ path }) => normalized(path)).values()];
}

/**
 * A script inside the command, as in `flock LOCK -c SCRIPT`, is one word in which paths are guessed.
 * Reading it as a script tells what it does with each of them.
 */
function mentionsOf(command: TypedCommand, values: ReadonlyMap<string, string>): Mention[] {
  const { paths, calls } = readCommand(command, values);
  const inScripts = new Map(
    calls
      .flatMap(scriptOf)
      .map((script) => [script, mentionsOf({ words: [script], isShell: true }, values)]),
  );
  return paths.flatMap((mention) => {
    const inner = inScripts.get(mention.word.text) ?? [];
    const same = inner.filter(({ path }) => normalized(path) === normalized(mention.path));
    return same.length > 0 ? same : mention;
  });
}

function scriptOf({ program, args }: Call): string[] {
  const words = [program, ...args];
  const at = program === 'flock' ? words.indexOf('-c') + 1 : scriptPosition(words);
  return at > 0 ? words.slice(at, at + 1) : [];
}

/** Gives one spelling to paths such as `{.}.log` and `{//}/./{/.}.log`. */
function normalized(path: string): string {
  return path.replaceAll(/\/(?:\.\/)+/g, '/').replace(/^\{\/\/\}\/\{\/(\.?)\}/, '{$1}');
}

function pathsOf(files: readonly (readonly Mention[])[]): string[] {
  return files.slice(0, SHARE_RESULTS_MAX).map(([first]) => first!.path);
}

function isNamedBy(text: string, mentions: readonly Mention[]): boolean {
  return mentions.some(
    ({ path, typed }) => typed === text || normalized(path) === normalized(text),
  );
}

/** A file that is only tested is no marker: `flac {}` writes `{.}.flac` without naming it. */
function isMarker(mentions: readonly Mention[]): boolean {
  const writers = mentions.filter(mayWrite);
  return writers.length > 0 && writers.every(({ purpose }) => purpose === 'marker');
}

function mayWrite({ purpose, use }: Mention): boolean {
  return purpose !== 'test' && use !== 'remove';
}

function isTest({ purpose }: Mention): boolean {
  return purpose === 'test';
}

function firstWriterOf(mentions: readonly Mention[]): Mention | undefined {
  return mentions.find(
    ({ purpose, use }) =>
      purpose === 'state' ||
      (purpose !== 'test' && purpose !== 'marker' && use !== 'read' && use !== 'remove'),
  );
}

/** A file that an earlier program may write is its result, as in `encode OUT && put --resume OUT`. */
function isState(mentions: readonly Mention[]): boolean {
  return firstWriterOf(mentions)?.purpose === 'state';
}

/** A command that tests a file takes it for finished, and does not continue it. */
function isContinued(mentions: readonly Mention[]): boolean {
  return firstWriterOf(mentions)?.purpose === 'continued' && !mentions.some(isTest);
}

/** Whether a file is first written, or else first named and only tested, between a marker's test and its touch. */
function isGuarded(
  all: readonly Mention[],
  file: readonly Mention[],
  marker: readonly Mention[],
): boolean {
  const positionOf = (mention: Mention | undefined): number => all.indexOf(mention!);
  const start = positionOf(marker.find(isTest));
  // A kept file may be a log, whose later lines say nothing about a step.
  const touch = isMarker(marker)
    ? marker.findLast(mayWrite)
    : firstWriterOf(marker.filter((mention) => positionOf(mention) > start));
  const writer = firstWriterOf(file);
  const deciding = writer === undefined ? [file[0]!, ...file.filter(isTest)] : [writer];
  return deciding.map(positionOf).every((at) => start < at && at < positionOf(touch));
}
