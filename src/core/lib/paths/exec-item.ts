/** Encodes the items of `skein exec` for a run, and derives the variables that a command gets. */

export interface ExecItem {
  /** The text of `{}`. */
  readonly argument: string;
  /** The position in the user's list, from 1. */
  readonly number: number;
}

/**
 * The output value with the stamp that an item's file on a share had after the command, or '' if the
 * file was gone. A command that succeeds without changing the file has no such value.
 */
export const ITEM_STAMP = 'itemStamp';

/** `${#}` and the like belong to the shell. */
export const PLACEHOLDER = /(\{\.?\}|(?<!\$)\{(?:\/[./]?|#)\})/;

/** The environment variable behind each placeholder. */
export const placeholderVariables = {
  '{}': 'SKEIN_ITEM',
  '{.}': 'SKEIN_ITEM_STEM',
  '{/}': 'SKEIN_ITEM_BASENAME',
  '{//}': 'SKEIN_ITEM_DIRNAME',
  '{/.}': 'SKEIN_ITEM_BASENAME_STEM',
  '{#}': 'SKEIN_ITEM_NUMBER',
} as const;

/** Matches `${NAME+"$NAME"}`, which stands for a placeholder in a shell script. */
export const SCRIPT_VARIABLE = /\$\{(\w+)\+"\$\1"\}/g;

type ItemVariable = (typeof placeholderVariables)[keyof typeof placeholderVariables];

/**
 * Returns the values of the placeholders. They follow GNU parallel, except that `{.}` keeps a name
 * whose only dot is its first character.
 */
export function variablesOfItem({ argument, number }: ExecItem): Record<ItemVariable, string> {
  const basename = argument.slice(argument.lastIndexOf('/') + 1);
  const dot = basename.lastIndexOf('.');
  return {
    SKEIN_ITEM: argument,
    SKEIN_ITEM_STEM: dot > 0 ? argument.slice(0, dot - basename.length) : argument,
    SKEIN_ITEM_BASENAME: basename,
    SKEIN_ITEM_DIRNAME: dirnameOf(argument),
    SKEIN_ITEM_BASENAME_STEM: dot === -1 ? basename : basename.slice(0, dot),
    SKEIN_ITEM_NUMBER: String(number),
  };
}

/** Returns the environment variable that holds the value of a placeholder. */
export function variableOf(placeholder: string): ItemVariable {
  return placeholderVariables[placeholder as keyof typeof placeholderVariables];
}

/** Replaces the placeholders in a text with the item's values. */
export function expandPlaceholders(text: string, item: ExecItem): string {
  const variables = variablesOfItem(item);
  return text
    .split(PLACEHOLDER)
    .map((piece, at) => (at % 2 === 0 ? piece : variables[variableOf(piece)]))
    .join('');
}

function dirnameOf(path: string): string {
  const name = withoutLastSlashes(path);
  const parent = withoutLastSlashes(name.slice(0, name.lastIndexOf('/') + 1));
  return parent || (path.startsWith('/') ? '/' : '.');
}

function withoutLastSlashes(path: string): string {
  let end = path.length;
  while (path[end - 1] === '/') end--;
  return path.slice(0, end);
}

/**
 * Returns the path of a file item in the uploaded list: `POSITION-MODE-PREFIX/REST`. POSITION counts
 * from 0. A list cannot hold `.` or `..`, so PREFIX has a `d` for the argument's leading `./` and a
 * `u` for each `../`.
 */
export function listedPath({ argument, number }: ExecItem, mode: number): string {
  const [prefix] = /^(?:\.\.?\/)*/.exec(argument)!;
  const letters = prefix.replaceAll('../', 'u').replaceAll('./', 'd');
  const head = `${String(number - 1).padStart(6, '0')}-${mode.toString(8)}-${letters}`;
  return `${head}/${argument.slice(prefix.length)}`;
}

/** The inverse of `listedPath`. Returns undefined for any other path. */
export function itemOfListedPath(path: string): ExecItem | undefined {
  const [, position, letters, rest] = /^(\d+)-[0-7]+-([du]*)\/(.+)$/s.exec(path) ?? [];
  if (letters === undefined) return undefined;
  return { argument: `${prefixOf(letters)}${rest}`, number: Number(position) + 1 };
}

function prefixOf(letters: string): string {
  return letters.replaceAll('u', '../').replaceAll('d', './');
}

/** The first component of a `listedPath`, or its end in a name that was shortened from the front. */
const LISTED_HEAD = /(?:(?<![\w/.-])\d{6}-[0-7]{1,4}|\u2026(?:\d{0,6}-)?[0-7]{0,4})-([du]*)\//g;
/** The directory that mirrors the user's, unless it is part of a longer path on the node. */
const MIRROR_HEAD = /(?<![\w/.-])files\/_\/_\/_\//g;

/** Replaces the internal paths in a text about a `skein exec` run with those that the user gave. */
export function withUserPaths(text: string): string {
  return text
    .replaceAll(LISTED_HEAD, (_head, letters: string) => prefixOf(letters))
    .replaceAll(MIRROR_HEAD, '');
}

/** Returns the `foreach` value of an item whose command reads its number. */
export function numberedValue({ argument, number }: ExecItem): string {
  return `${number} ${argument}`;
}

/** The inverse of `numberedValue`. Returns undefined for any other text. */
export function itemOfNumberedValue(value: string): ExecItem | undefined {
  const [, number, argument] = /^(\d+) (.*)$/s.exec(value) ?? [];
  return argument === undefined ? undefined : { argument, number: Number(number) };
}
