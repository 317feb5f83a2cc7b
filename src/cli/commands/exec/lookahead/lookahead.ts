/**
 * Predicts how a command would behave differently on a node, before it starts. It never refuses a
 * command or sends a file: it warns, and creates empty directories that exist here too. It advises
 * another line only if all that it warns of is certain, and that line avoids all of it.
 */
import path from 'node:path';
import { isSharePath } from '../../../../core/cell/spec/shares/share-path.ts';
import {
  isMisreadByShell,
  misreadScriptsNotice,
} from '../../../../pipeline/files/windows-scripts.ts';
import type { CliIo } from '../../../io.ts';
import type { Command } from '../batches/batch.ts';
import { isCertain, type Mention } from '../command/findings.ts';
import { readCommand } from '../command/read-command.ts';
import { ownDirectories } from '../delivery/own-directories.ts';
import { withDirectories, withoutDirectories, type LocalFiles } from '../inputs/local-files.ts';
import { hasPlaceholder } from '../inputs/placeholders.ts';
import {
  absolutePaths,
  relativeForm,
  withRelativePaths,
  type AbsolutePaths,
} from './absolute-paths.ts';
import { quoteWord } from './command-line.ts';
import { localEffectWarnings } from './local-effects.ts';
import { resultDirectories, unsentPaths, type UnsentPath } from './unsent-paths.ts';

const NAMES_SHOWN_MAX = 3;
/** These variables describe the host or the shell, so the node's own values are the right ones. */
const OF_HOST =
  /^(?:_|HOME|HOSTNAME|LANG|LOGNAME|(?:OLD)?PWD|\w*PATH|SHELL|SHLVL|TERM|TMPDIR|USER|(?:CUDA|LC|SKEIN|XDG)_\w+)$/;

export interface Lookahead {
  /** The given files, with the directories that results need. */
  readonly local: LocalFiles;
  readonly mentions: readonly Mention[];
  /** One warning for each kind of difference. */
  readonly warnings: readonly string[];
  /** The options to add and the command to run, if that avoids what the warnings name. */
  readonly remedy?: { readonly options: readonly string[]; readonly words: readonly string[] };
}

export async function lookAhead(
  { cwd, env }: Pick<CliIo, 'cwd' | 'env'>,
  command: Command,
  found: LocalFiles,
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
  const log = mentions.find(
    (mention) => isSharedLog(mention) && (isRelative(mention) || !meansNodePaths),
  );

  const separate = mentions.filter((mention) => !isSharedLog(mention));
  const absolute = absolutePaths(meansNodePaths ? [] : separate, { cwd, home: env['HOME'], items });
  const advised = withRelativePaths(words, absolute.all.filter(isCertain), cwd);
  const relative = readCommand({ words: advised, isShell }, values).paths.filter(
    (each) => isRelative(each) && !isSharedLog(each),
  );
  const lacking = await unsentPaths(relative, withResultDirectories(relative), cwd);
  const unsent = lacking.filter(({ example }) => !own.has(example));
  const isSent = (name: string): boolean =>
    isSameHost || values.has(name) || flags.secret?.includes(name) === true;
  const unsentVariables = variables.filter(
    ({ name }) => Object.hasOwn(env, name) && !isSent(name) && !OF_HOST.test(name),
  );
  const names = unsentVariables.map(({ name }) => name);

  const options = [
    ...unsent.flatMap(({ input }) => ['--in', input]),
    ...names.flatMap((name) => ['--env', name]),
  ];
  const unavoided = [
    log &&
      `the items do not share ${log.typed}, so what they append is not combined; let them print it, and put >> ${quoteWord(log.path)} after the quoted command`,
    ...(items.some((item) => item.file ?? item.directory) ? localEffectWarnings(calls) : []),
  ].filter((text) => text !== undefined);
  const warnings = [
    ...absoluteWarnings(absolute, cwd),
    unsentWarning(unsent, cwd),
    variablesWarning(names),
    ...unavoided,
    ...inputWarnings(given, cwd),
    scriptsWarning(given, cwd),
  ];
  const avoided = [...absolute.all, ...unsent, ...unsentVariables];
  const hasRemedy = avoided.length > 0 && avoided.every(isCertain) && unavoided.length === 0;
  return {
    local: withResultDirectories(mentions),
    mentions,
    warnings: warnings.filter((text) => text !== undefined),
    ...(hasRemedy && { remedy: { options, words: advised } }),
  };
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

function absoluteWarnings({ written, read }: AbsolutePaths, cwd: string): (string | undefined)[] {
  const [result, input] = [written, read].map((all) => all.find(isCertain) ?? all[0]);
  return [result && absoluteResultWarning(result, cwd), input && absoluteInputWarning(input, cwd)];
}

function absoluteResultWarning(mention: Mention, cwd: string): string {
  return isCertain(mention)
    ? `${mention.path} is an absolute path, so what the command writes there stays on its node; unless all nodes mount it, write ${relativeForm(mention, cwd)}`
    : `if the command writes to ${mention.path}, that stays on its node; to get such a result here, give it a relative path`;
}

function absoluteInputWarning(mention: Mention, cwd: string): string {
  return isCertain(mention)
    ? `${mention.path} is an absolute path, so the command looks for it on its node; unless all nodes have it, write ${relativeForm(mention, cwd)}`
    : `if the command opens ${mention.path}, it looks for it on its node; to use your own, give it a relative path, and send it with --in`;
}

function unsentWarning(unsent: readonly UnsentPath[], cwd: string): string | undefined {
  if (unsent.length === 0) return undefined;
  const names = [
    ...new Set(
      unsent.map(({ example }) => path.relative(cwd, example) || 'the content of this directory'),
    ),
  ];
  const options = unsent.map(({ input }) => `--in ${quoteWord(input)}`).join(' ');
  return names.length === 1
    ? `${names[0]} exists here but is not sent; if the command needs it, add ${options}`
    : `${someOf(names)} exist here but are not sent; if the command needs them, add ${options}`;
}

function variablesWarning(names: readonly string[]): string | undefined {
  if (names.length === 0) return undefined;
  return `the command does not get your ${someOf(names.map((name) => `$${name}`))}; add ${names.map((name) => `--env ${name}`).join(' ')}, or use --secret for a password`;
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
