/**
 * Predicts how a command would behave differently on a node, before it starts. It can only guess
 * what a program does, so it never refuses a command or sends a file: it warns, and creates empty
 * directories that exist here too.
 */
import path from 'node:path';
import {
  isMisreadByShell,
  misreadScriptsNotice,
} from '../../../../pipeline/files/windows-scripts.ts';
import type { CliIo } from '../../../io.ts';
import type { Command } from '../batches/batch.ts';
import { withDirectories, type LocalFiles } from '../inputs/local-files.ts';
import { hasPlaceholder } from '../inputs/placeholders.ts';
import {
  absolutePaths,
  relativeForm,
  withRelativePaths,
  type AbsolutePaths,
} from './absolute-paths.ts';
import { quoteWord } from './command-line.ts';
import { localEffectWarnings } from './local-effects.ts';
import { readCommand, withScript, type Mention } from './mentions.ts';
import { resultDirectories, unsentPaths, type UnsentPath } from './unsent-paths.ts';
import { unsentVariables } from './unsent-variables.ts';

const NAMES_SHOWN_MAX = 3;

export interface Lookahead {
  /** The given files, with the directories that results need. */
  readonly local: LocalFiles;
  readonly mentions: readonly Mention[];
  /** One warning for each kind of difference. */
  readonly warnings: readonly string[];
  /** The options to add and the command to run, if that avoids any of the differences. */
  readonly remedy?: { readonly options: readonly string[]; readonly words: readonly string[] };
}

export async function lookAhead(
  { cwd, env }: Pick<CliIo, 'cwd' | 'env'>,
  { words: typed, flags }: Command,
  given: LocalFiles,
): Promise<Lookahead> {
  const { items = [] } = given;
  const isShell = flags.shell === true;
  const { words, scriptAt } = withScript(typed, isShell);
  const variables = knownVariables(env['HOME'], flags.env ?? []);
  const { mentions, calls } = readCommand(typed, isShell, variables);

  // A repeated request must stay the same, even after its results have made new directories here.
  const withResultDirectories = (all: readonly Mention[]): LocalFiles =>
    flags.requestKey === undefined
      ? withDirectories(given, resultDirectories(all.filter(isRelative), cwd))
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
  const advised = withRelativePaths(words, absolute.all, cwd);
  const relative = readCommand(advised, isShell, variables).mentions.filter(
    (each) => isRelative(each) && !isSharedLog(each),
  );
  const unsent = await unsentPaths(relative, withResultDirectories(relative), cwd);
  const sentNames = [...variables.keys(), ...(flags.secret ?? [])];
  const names = isSameHost ? [] : unsentVariables(words[scriptAt] ?? '', env, sentNames);

  const options = [
    ...unsent.flatMap(({ input }) => ['--in', input]),
    ...names.flatMap((name) => ['--env', name]),
  ];
  const warnings = [
    ...absoluteWarnings(absolute, cwd),
    unsentWarning(unsent, cwd),
    variablesWarning(names),
    log &&
      `the items do not share ${log.typed}, so what they append is not combined; let them print it, and put >> ${quoteWord(log.path)} after the quoted command`,
    ...(items.some((item) => item.file ?? item.directory) ? localEffectWarnings(calls) : []),
    ...inputWarnings(given, cwd),
    scriptsWarning(given, cwd),
  ];
  return {
    local: withResultDirectories(mentions),
    mentions,
    warnings: warnings.filter((text) => text !== undefined),
    ...(options.length + absolute.all.length > 0 && { remedy: { options, words: advised } }),
  };
}

function isRelative(mention: Mention): boolean {
  return !path.isAbsolute(mention.path);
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

function absoluteWarnings(
  { written: [written], read: [read] }: AbsolutePaths,
  cwd: string,
): (string | undefined)[] {
  return [
    written &&
      `${written.path} is an absolute path, so what the command writes there stays on its node; unless all nodes mount it, write ${relativeForm(written, cwd)}`,
    read &&
      `${read.path} is an absolute path, so the command looks for it on its node; unless all nodes have it, write ${relativeForm(read, cwd)}`,
  ];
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

function inputWarnings({ unmatched = [], skipped = [], items }: LocalFiles, cwd: string): string[] {
  const warnings: string[] = [];
  if (unmatched.length > 0)
    warnings.push(`--in ${someOf(unmatched)} matches nothing here for any item`);
  if (skipped.length > 0)
    warnings.push(
      `system files such as ${path.relative(cwd, skipped[0]!)} are not sent; to choose, set SKEIN_SYSTEM_FILES to send or skip`,
    );
  const shortened = items?.find(({ hasLostSlash }) => hasLostSlash);
  if (shortened !== undefined)
    warnings.push(
      `{} is ${shortened.argument}, without the final /, because --in sends that directory too; list the items without it, and write {}/ where the command needs it`,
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
