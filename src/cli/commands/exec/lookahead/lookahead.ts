/**
 * Predicts how a command would behave differently on a node, before it starts. It sends no file, but
 * creates empty directories that exist here too. A file that the command certainly needs gives a
 * refusal, and a guess only a warning.
 */
import path from 'node:path';
import { isSharePath } from '../../../../core/cell/spec/shares/share-path.ts';
import {
  isMisreadByShell,
  misreadScriptsNotice,
} from '../../../../pipeline/files/windows-scripts.ts';
import type { CliIo } from '../../../io.ts';
import type { Command } from '../batches/batch.ts';
import { isCertain, type Mention, type Named } from '../command/findings.ts';
import { readCommand } from '../command/read-command.ts';
import { ownDirectories } from '../delivery/own-directories.ts';
import { withDirectories, withoutDirectories, type LocalFiles } from '../inputs/local-files.ts';
import { hasPlaceholder } from '../inputs/placeholders.ts';
import { absolutePaths, relativeForm, withRelativePaths } from './absolute-paths.ts';
import { quoteWord } from './command-line.ts';
import { localEffectWarnings } from './local-effects.ts';
import { resultDirectories, unsentPaths, type UnsentPath } from './unsent-paths.ts';

const NAMES_SHOWN_MAX = 3;
/** These variables describe the host or the shell, so the node's own values are the right ones. */
const OF_HOST =
  /^(?:_|DISPLAY|HOME|HOSTNAME|LANG|LOGNAME|(?:OLD)?PWD|\w*PATH|SHELL|SHLVL|TERM|TMPDIR|USER|(?:CUDA|LC|SKEIN|XDG)_\w+)$/;

export interface Lookahead {
  /** The given files, with the directories that results need. */
  readonly local: LocalFiles;
  readonly mentions: readonly Mention[];
  /** One warning for each kind of difference that is not certain to change the result. */
  readonly warnings: readonly string[];
  /** Set if the command must not run as it is. */
  readonly refusal?: Refusal | undefined;
  /** The exported variables that the script reads, and that its node must therefore have. */
  readonly variables: readonly string[];
  /** The absolute paths at which the command seems to write, unless it means those of its node. */
  readonly absoluteResults: readonly Mention[];
  /** The changes to the line that avoid all certain differences. */
  readonly correction?: Correction | undefined;
  /** Whether the correction also avoids all that the warnings name. */
  readonly isCorrectionComplete: boolean;
}

export interface Refusal {
  readonly reason: string;
  /** Describes the correction, for when no line can be offered. */
  readonly advice: string;
}

export interface Correction {
  readonly options: readonly string[];
  readonly words: readonly string[];
  /** The file to which the output of `skein exec` itself is appended. */
  readonly appendTo?: string;
}

/** @param results The local files that earlier runs of the batch have written. */
export async function lookAhead(
  { cwd, env }: Pick<CliIo, 'cwd' | 'env'>,
  command: Command,
  found: LocalFiles,
  results: Iterable<string> = [],
): Promise<Lookahead> {
  const { words: typed, flags } = command;
  const own = ownDirectories({ cwd, env }, command);
  const given = withoutDirectories(found, own);
  const { items = [] } = given;
  const isShell = flags.shell === true;
  const values = knownVariables(env['HOME'], flags.env ?? []);
  const { words, paths, calls, variables } = readCommand({ words: typed, isShell }, values);
  const mentions = paths.filter((each) => !isSharePath(each.path));

  // A repeated request must stay the same, even after its results have made new directories here.
  const withResultDirectories = (all: readonly Mention[]): LocalFiles =>
    flags.requestKey === undefined
      ? withDirectories(given, resultDirectories(all.filter(isRelative), cwd, own))
      : given;
  const isSharedLog = (mention: Mention): boolean =>
    mention.use === 'append' &&
    items.length > 1 &&
    !hasPlaceholder(mention.path) &&
    !/^\/dev\/|\$/.test(mention.path);
  const isSameHost = flags.local === true && flags.container === undefined;
  const meansNodePaths = isSameHost || flags.allNodes === true;
  const logs = mentions.filter((each) => isSharedLog(each) && isRelative(each));
  const [log] = logs;

  const absolute = absolutePaths(meansNodePaths ? [] : mentions, { cwd, home: env['HOME'], items });
  // A path that stays absolute in one place must do so in all, and items share no relative log.
  const mayBeRelative = absolute.all.every((each) => isCertain(each) && !isSharedLog(each));
  const advised = mayBeRelative ? withRelativePaths(words, absolute.all, cwd) : words;
  const ignored = new Set([...own, ...results]);
  const unsentAmong = (all: readonly Mention[]): Promise<UnsentPath[]> => {
    const relative = all.filter((each) => isRelative(each) && !isSharedLog(each));
    return unsentPaths(relative, withResultDirectories(relative), cwd, ignored);
  };
  const unsent = await unsentAmong(mentions);
  const unsentIfAdvised =
    mayBeRelative && absolute.all.length > 0
      ? await unsentAmong(readCommand({ words: advised, isShell }, values).paths)
      : unsent;
  const unsentLogs = await unsentPaths(logs, given, cwd, ignored);
  const lostLog = logs.find((each) =>
    unsentLogs.some(({ input, isNeeded }) => isNeeded && input === each.path),
  );
  const { needed = [], doubtful = [] } = Object.groupBy(unsent, ({ isNeeded }) =>
    isNeeded ? 'needed' : 'doubtful',
  );

  const isSent = (name: string): boolean =>
    isSameHost || values.has(name) || flags.secret?.includes(name) === true;
  const unsentVariables = variables.filter(
    ({ name }) =>
      Object.hasOwn(env, name) && env[name] !== '' && !isSent(name) && !OF_HOST.test(name),
  );
  const namesOf = (all: readonly Named[]): string[] => all.map(({ name }) => name);
  const required = namesOf(unsentVariables.filter(isCertain));

  const unavoided = [
    log &&
      lostLog === undefined &&
      `the items do not share ${log.typed}, so what they append is not combined; ${logAdvice(log)}`,
    ...(items.some((item) => item.file ?? item.directory) ? localEffectWarnings(calls) : []),
  ].filter((text) => typeof text === 'string');
  const input = absolute.read.find(isCertain) ?? absolute.read[0];
  const warnings = [
    input && absoluteInputWarning(input, cwd),
    unsentWarning(doubtful, cwd),
    variablesWarning(namesOf(unsentVariables.filter((each) => !isCertain(each)))),
    ...unavoided,
    ...inputWarnings(given, cwd),
    scriptsWarning(given, cwd),
  ];

  const options = [
    ...unsentIfAdvised.filter(isCertain).flatMap((each) => ['--in', each.input]),
    ...required.flatMap((name) => ['--env', name]),
  ];
  const change = lostLog === undefined ? { words: advised } : withoutLog(advised, lostLog, isShell);
  const avoided = [...unsentIfAdvised, ...unsentVariables];
  const isChanged = options.length > 0 || change?.words.join('\0') !== words.join('\0');
  return {
    local: withResultDirectories(mentions),
    mentions,
    warnings: warnings.filter((text) => text !== undefined),
    refusal: lostLog === undefined ? unsentRefusal(needed, cwd) : logRefusal(lostLog),
    variables: required,
    absoluteResults: absolute.written,
    correction: change && isChanged ? { options, ...change } : undefined,
    isCorrectionComplete: mayBeRelative && avoided.every(isCertain) && unavoided.length === 0,
  };
}

function unsentRefusal(needed: readonly UnsentPath[], cwd: string): Refusal | undefined {
  if (needed.length === 0) return undefined;
  const names = namesOfUnsent(needed, cwd);
  return {
    reason: `The command needs ${someOf(names)}, which ${names.length === 1 ? 'exists here but is' : 'exist here but are'} not sent`,
    advice: `add ${inOptions(needed)}`,
  };
}

function logRefusal(log: Mention): Refusal {
  return {
    reason: `The items cannot append to your ${log.typed}, because they share no files`,
    advice: logAdvice(log),
  };
}

function logAdvice(log: Mention): string {
  return `let them print it, and put >> ${quoteWord(log.path)} after the quoted command`;
}

/** Moves the final `>> FILE` of a script that is one pipeline out to the user's own shell. */
function withoutLog(
  [script = '']: readonly string[],
  { word, path: file }: Mention,
  isShell: boolean,
): Pick<Correction, 'words' | 'appendTo'> | undefined {
  const [, pipeline, target] = /^([^;&\n>]+?)\s+>>\s*(.+?)\s*$/.exec(script) ?? [];
  const isMovable = isShell && target === word.inScript?.text && !script.includes('||');
  return isMovable ? { words: [pipeline!], appendTo: file } : undefined;
}

function isRelative(mention: Mention): boolean {
  return !path.isAbsolute(mention.path) && !isSharePath(mention.path);
}

function knownVariables(
  home: string | undefined,
  assignments: readonly string[],
): Map<string, string> {
  const variables = new Map([['PWD', '.']]);
  if (home !== undefined) variables.set('HOME', home);
  for (const text of assignments)
    variables.set(text.slice(0, text.indexOf('=')), text.slice(text.indexOf('=') + 1));
  return variables;
}

function absoluteInputWarning(mention: Mention, cwd: string): string {
  return isCertain(mention)
    ? `${mention.path} is an absolute path, so the command looks for it on its node; unless all nodes have it, write ${relativeForm(mention, cwd)}`
    : `if the command opens ${mention.path}, it looks for it on its node; to use your own, give it a relative path, and send it with --in`;
}

function namesOfUnsent(unsent: readonly UnsentPath[], cwd: string): string[] {
  const names = unsent.map(
    ({ example }) => path.relative(cwd, example) || 'the content of this directory',
  );
  return [...new Set(names)];
}

function inOptions(unsent: readonly UnsentPath[]): string {
  return unsent.map(({ input }) => `--in ${quoteWord(input)}`).join(' ');
}

function unsentWarning(unsent: readonly UnsentPath[], cwd: string): string | undefined {
  if (unsent.length === 0) return undefined;
  const names = namesOfUnsent(unsent, cwd);
  return names.length === 1
    ? `${names[0]} exists here but is not sent; if the command needs it, add ${inOptions(unsent)}`
    : `${someOf(names)} exist here but are not sent; if the command needs them, add ${inOptions(unsent)}`;
}

function variablesWarning(names: readonly string[]): string | undefined {
  if (names.length === 0) return undefined;
  return `the command does not get your ${someOf(names.map((name) => `$${name}`))}; if it needs that, add ${names.map((name) => `--env ${name}`).join(' ')}, or use --secret for a password`;
}

function inputWarnings({ unmatched = [], skipped = [] }: LocalFiles, cwd: string): string[] {
  const warnings: string[] = [];
  if (unmatched.length > 0)
    warnings.push(`--in ${someOf(unmatched)} matches nothing here for any item`);
  if (skipped.length > 0)
    warnings.push(
      `system files such as ${path.relative(cwd, skipped[0]!)} are not sent; to choose, set SKEIN_SYSTEM_FILES to send or skip`,
    );
  return warnings;
}

function scriptsWarning({ files, items = [] }: LocalFiles, cwd: string): string | undefined {
  const sent = [
    ...files,
    ...items.flatMap(({ file }) => file ?? []),
    ...items.flatMap(({ inputs }) => inputs?.files ?? []),
  ];
  const names = new Set(sent.filter(isMisreadByShell).map((file) => path.relative(cwd, file.path)));
  return names.size === 0 ? undefined : `the input ${misreadScriptsNotice(someOf([...names]))}`;
}

function someOf(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN_MAX;
  return `${names.slice(0, NAMES_SHOWN_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
