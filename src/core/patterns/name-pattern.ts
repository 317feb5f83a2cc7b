/**
 * Compiles the pattern for one file name. picomatch translates the wildcards. It would also read
 * quotes, parentheses, `|` and `+` as syntax, so ordinary characters reach it as `\uXXXX`.
 */
import picomatch from 'picomatch/posix.js';

export interface PatternOptions {
  /**
   * Whom to follow where the shell and git disagree. Only `shell` has groups such as `@(a|b)` and
   * classes that know Unicode, and it ignores case only in names that have a wildcard.
   */
  readonly style: 'shell' | 'git';
  /** Whether wildcards match the dot at the start of a hidden name. */
  readonly dot: boolean;
  readonly ignoreCase: boolean;
}

/** Matches a set of characters, such as `[a-z]`, `[!]]` or `[[:digit:]_]`. */
export const BRACKETS = String.raw`\[(?:[!^]|(?![!^]))(?:\]|(?!\]))(?:\[:[a-z]+:\]|\\.|(?!\[:[a-z]+:\])[^\]\\])*\]`;
const TOKEN = new RegExp(String.raw`${BRACKETS}|\\?.`, 'gs');
const MEMBER = /\[:([a-z]+):\]|\\?(.)(?:-\\?(.))?/gs;

const PICOMATCH = { dot: true, fastpaths: false, literalBrackets: false, strictSlashes: true };

const unicodeClasses = new Map([
  ['alnum', 'L Nl Nd'],
  ['alpha', 'L Nl'],
  ['cntrl', 'Cc'],
  ['digit', 'Nd'],
  ['graph', 'L M N P S'],
  ['lower', 'Ll'],
  ['print', 'L M N P S Zs'],
  ['punct', 'P'],
  ['space', 'White_Space'],
  ['upper', 'Lu'],
  ['word', 'L Nl Nd Pc'],
]);
const OTHER_CLASSES = ['ascii', 'blank', 'xdigit'];

/** Returns the name itself if the pattern matches only that name. */
export function compileName(text: string, options: PatternOptions): string | RegExp {
  const { style, ignoreCase } = options;
  const tokens: readonly string[] = text.match(TOKEN) ?? [];
  const characters = tokens.map(characterOf);
  const hasGroups = style === 'shell' && firstGroup(tokens) !== undefined;
  if (!hasGroups && !characters.includes(undefined) && !(ignoreCase && style === 'git'))
    return characters.join('');
  const source = hasGroups
    ? groupedSource(tokens, '', options)
    : dotGuard(tokens, options) + pinnedSource(globOf(tokens, options));
  return new RegExp(`^${source}$`, `s${ignoreCase ? 'i' : ''}${source.includes('\\p') ? 'u' : ''}`);
}

/** Returns the only character that a token matches, or undefined if it is a wildcard. */
function characterOf(token: string): string | undefined {
  if (token === '*' || token === '?') return undefined;
  return token.length <= 2 ? token.at(-1) : /^\[\\?(.)\]$/s.exec(token)?.[1];
}

function dotGuard([first]: readonly string[], { dot }: PatternOptions): string {
  return dot || first === undefined || characterOf(first) !== undefined ? '' : '(?!^\\.)';
}

function encoded(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Returns the tokens as a pattern for picomatch. */
function globOf(tokens: readonly string[], options: PatternOptions): string {
  const parts = tokens.map((token) => {
    const character = characterOf(token);
    if (character !== undefined) return encoded(character);
    return token.length === 1 ? token : bracketsOf(token, options);
  });
  return parts.join('').replaceAll(/\*+/g, '*');
}

function bracketsOf(token: string, { style }: PatternOptions): string {
  const isNegated = /^\[[!^]/.test(token);
  const members = Array.from(
    token.slice(isNegated ? 2 : 1, -1).matchAll(MEMBER),
    ([member, name, from = '', to = from]) => {
      if (name === undefined) {
        if (from < to) return `${encoded(from)}-${encoded(to)}`;
        return from === to || style === 'git' ? encoded(from) : '';
      }
      const properties = unicodeClasses.get(name);
      if (properties === undefined) return OTHER_CLASSES.includes(name) ? member : '';
      return style === 'git' ? member : properties.replaceAll(/(\w+) ?/g, '\\p{$1}');
    },
  ).join('');
  // An empty set matches nothing, and no name contains a slash.
  return members === '' ? encoded('/') : `[${isNegated ? '^' : ''}${members}]`;
}

function sourceOf(glob: string): string {
  // The prefix keeps picomatch from applying its rules for the start of a name to a later part.
  return picomatch.parse(`x${glob}`, PICOMATCH).output.slice(1);
}

/**
 * Every `*` but the last keeps its shortest match, because a lookahead is never tried again.
 * Otherwise `*a*a*a*a*a*b` would take minutes to reject a long name.
 */
function pinnedSource(glob: string): string {
  const parts = glob.split(/(?=\*)/).map(sourceOf);
  return parts
    .map((part, at) => (at === parts.length - 1 ? part : `(?=(${part}))\\${at + 1}`))
    .join('');
}

interface Group {
  readonly before: readonly string[];
  readonly operator: string;
  readonly choices: readonly (readonly string[])[];
  readonly after: readonly string[];
}

function firstGroup(tokens: readonly string[]): Group | undefined {
  // The positions of the opening parenthesis and of each `|`.
  const marks: number[] = [];
  let depth = 0;
  for (const [at, token] of tokens.entries()) {
    const opens = token === '(' && /^[!?*+@]$/.test(tokens[at - 1] ?? '');
    if (opens) depth += 1;
    if (depth === 1 && (opens || token === '|')) marks.push(at);
    if (token === ')' && depth > 0 && --depth === 0)
      return {
        before: tokens.slice(0, marks[0]! - 1),
        operator: tokens[marks[0]! - 1]!,
        choices: marks.map((mark, index) => tokens.slice(mark + 1, marks[index + 1] ?? at)),
        after: tokens.slice(at + 1),
      };
  }
  return undefined;
}

/**
 * Groups are joined here, because picomatch's `!(a).txt` also rejects `ab.txt`.
 * @param following The source for the rest of the name, which a negation must look at.
 */
function groupedSource(
  tokens: readonly string[],
  following: string,
  options: PatternOptions,
): string {
  const group = firstGroup(tokens);
  const plain = group?.before ?? tokens;
  const start = dotGuard(plain, options) + sourceOf(globOf(plain, options));
  if (group === undefined) return start;
  const { operator, choices, after } = group;
  const end = groupedSource(after, following, { ...options, dot: true });
  // As in Node.js's glob, `!(a)*` rejects the names that start with `a`, except `a` itself.
  const rest =
    plain.length === 0 && /^\*+$/.test(after.join('')) && following === '' ? '.+' : end + following;
  const any = `(?:${choices.map((each) => groupedSource(each, rest, options)).join('|')})`;
  return operator === '!'
    ? `${start}(?!${any}${rest}$)${groupedSource(['*'], '', options)}${end}`
    : `${start}${any}${operator === '@' ? '' : operator}${end}`;
}
