/**
 * Detects common YAML mistakes. If parsing fails, the parser's message is replaced with one that
 * explains the fix. If parsing succeeds but silently drops text, the file is refused.
 */
import type { Scalar as YamlScalar, YAMLError } from 'yaml';
import { quote, type ProblemDetail, type Span } from './problems.ts';

export interface YamlMistake {
  readonly span: Span;
  readonly message: string;
  readonly detail: ProblemDetail;
}

/** Characters that look like a space but are not whitespace in YAML. */
const oddSpace = /[\u00a0\u1680\u2000-\u200b\u202f\u205f\u2060\u3000\ufeff]/;
const keyAndValue = /^([ \t]*(?:- +)*)("[^"]*"|'[^']*'|[^\s"'#][^\s:]*):([ \t]+)(\S.*?)[ \t\r]*$/;
/** The characters that start something other than a plain string in YAML. */
const indicators: Readonly<Record<string, string>> = {
  '[': 'a list',
  '{': 'a map',
  '&': 'an anchor',
  '*': 'an alias',
  '!': 'a tag',
  '|': 'a block scalar',
  '>': 'a block scalar',
};

/**
 * Detects an unquoted `${{ … }}` inside `{ … }` or `[ … ]`, where YAML reads its braces as a map.
 * @param error The parser's first error.
 */
export function expressionInFlow(error: YAMLError, text: string): YamlMistake | undefined {
  const start = error.pos[0] - 1;
  if (!text.startsWith('${{', start)) return undefined;
  const close = text.slice(start, lineEnd(text, start)).indexOf('}}');
  return {
    span: { start, end: start + (close === -1 ? 3 : close + 2) },
    message: 'a value with `${{ … }}` must be quoted inside `{ … }` or `[ … ]`',
    detail: { hint: 'put the whole value in quotes, as in { run: \'echo "${{ params.name }}"\' }' },
  };
}

/** Explains a syntax error, or returns undefined if the parser's own message must be used. */
export function explainSyntax(error: YAMLError, text: string): YamlMistake | undefined {
  const start = text.lastIndexOf('\n', error.pos[0] - 1) + 1;
  const line = text.slice(start, lineEnd(text, error.pos[0]));
  const fence = /^[ \t]*(```|~~~)/.exec(line);
  if (fence !== null)
    return {
      span: { start: start + fence[0].length - 3, end: start + fence[0].length },
      message: 'the file contains a Markdown code fence',
      detail: { hint: 'remove the lines with ```' },
    };
  return (
    oddSpaceAt(text, start + /^[ \t]*/.exec(line)![0].length) ??
    explainPlace(error, text) ??
    explainValue(error, line, start)
  );
}

/**
 * Explains those syntax errors for which the parser's reported position points at the actual
 * mistake.
 */
function explainPlace({ code, pos, message }: YAMLError, text: string): YamlMistake | undefined {
  const span = { start: pos[0], end: pos[1] };
  const missing = /end with a (.)$/.exec(message)?.[1];
  if (missing !== undefined)
    return (
      endInComment(text, pos[0], missing) ?? {
        span,
        message: `${quote(missing)} is missing`,
        detail: {},
      }
    );
  if (code === 'TAB_AS_INDENT')
    return { span, message: 'YAML cannot be indented with tabs', detail: { hint: 'use spaces' } };
  if (code === 'BAD_DQ_ESCAPE')
    return {
      span: { start: pos[0], end: pos[0] + 2 },
      message: `${quote(text.slice(pos[0], pos[0] + 2))} is not a valid escape in double quotes`,
      detail: { hint: 'use single quotes, or double the backslash' },
    };
  if (message.startsWith('Comments must be separated'))
    return {
      span,
      message: '`#` starts a comment',
      detail: { hint: 'quote a string that starts with `#`' },
    };
  // Skip this explanation at the end of the file, where the real cause is an earlier value that was
  // not closed properly.
  if (message.startsWith('Implicit map keys need') && pos[0] < text.trimEnd().length)
    return {
      span,
      message: `${quote(text.slice(...pos))} has no \`: \` and no value`,
      detail: { hint: 'write KEY: VALUE; indent continuation lines deeper than their key' },
    };
  return code === 'BLOCK_AS_IMPLICIT_KEY' || code === 'BLOCK_IN_FLOW'
    ? nestedMap(text, pos[0])
    : undefined;
}

/**
 * Detects a closing bracket that became part of a comment, as in `{ run: echo "a # b" }`.
 * @param before The offset at which the parser expected the bracket.
 */
function endInComment(text: string, before: number, missing: string): YamlMistake | undefined {
  const line = text.slice(0, before).trimEnd().split('\n').at(-1)!;
  const comment = /[ \t](#.*)$/.exec(line)?.[1];
  if (comment?.includes(missing) !== true) return undefined;
  const start = text.lastIndexOf(line, before) + line.length - comment.length;
  return {
    span: { start, end: start + comment.length },
    message: `${quote(missing)} is missing, because YAML treats ${quote(comment)} as a comment`,
    detail: { hint: 'quote a string that contains ` #`' },
  };
}

/**
 * Explains two mistakes that YAML parses as a nested map: an unquoted `: ` in a value (`run: echo
 * a: b`), and a key that is indented too far.
 */
function nestedMap(text: string, start: number): YamlMistake | undefined {
  const key = /([^\s{[,"']+|"[^"\n]*"|'[^'\n]*'):[ \t]+$/.exec(
    text.slice(Math.max(0, start - 200), start),
  );
  const inFlow = /[{[][^\n]*$/.test(text.slice(text.lastIndexOf('\n', start - 1) + 1, start));
  const value = inFlow ? /[^,}\]\n]*/y : /.*/y;
  value.lastIndex = start;
  const found = value.exec(text)?.[0].trimEnd() ?? '';
  if (key === null || found === '') return undefined;
  const span = { start, end: start + found.length };
  if (/^["']/.test(found)) return cannotBeText(key[1]!, found, span, BEHIND_QUOTES);
  if (/:(?:\s|$)/.test(found)) return cannotBeText(key[1]!, found, span, '`: ` starts a map');
  const next = lineEnd(text, start) + 1;
  return {
    span: { start: next + /[ \t]*/y.exec(text.slice(next))![0].length, end: lineEnd(text, next) },
    message: `this line is indented as if it belonged to the value of ${quote(key[1]!)}`,
    detail: { hint: `indent it to the same level as ${quote(key[1]!)}` },
  };
}

const BEHIND_QUOTES = 'there is more text after the closing quote';

function cannotBeText(key: string, value: string, span: Span, why: string): YamlMistake {
  return {
    span,
    message: `the value of ${quote(key.replaceAll(/^["']|["']$/g, ''))} cannot be read as a string: ${why}`,
    detail: { hint: quotesHint(value) },
  };
}

function explainValue(
  { code, message }: YAMLError,
  line: string,
  start: number,
): YamlMistake | undefined {
  const [, indent = '', key = '', space = '', value = ''] = keyAndValue.exec(line) ?? [];
  const at = start + indent.length + key.length + 1 + space.length;
  const span = { start: at, end: at + value.length };
  const [first = ''] = value;
  if (first === '') return undefined;
  if (key === 'packages' && first === '[' && /, *[>!]/.test(value))
    return {
      span,
      message: 'YAML cannot read this version range, because its comma ends the list item',
      detail: { hint: 'put the package in quotes, as in ["python>=3.10,!=3.11"]' },
    };
  if (value.startsWith('- '))
    return {
      span,
      message: `the list under ${quote(key)} starts on the same line as its key`,
      detail: { hint: 'put each item on its own line, or write [a, b]' },
    };
  if (code === 'BAD_SCALAR_START')
    return cannotBeText(
      key,
      value,
      span,
      `an unquoted string cannot start with ${first === '`' ? 'a backtick' : quote(first)}`,
    );
  if ((code !== 'UNEXPECTED_TOKEN' && code !== 'TAG_RESOLVE_FAILED') || value.startsWith('!!'))
    return undefined;
  if (/^["']/.test(value))
    return message.endsWith('at node end')
      ? cannotBeText(key, value, span, BEHIND_QUOTES)
      : undefined;
  return Object.hasOwn(indicators, first)
    ? cannotBeText(key, value, span, `${quote(first)} starts ${indicators[first]!}`)
    : undefined;
}

/**
 * Detects an unusual space character at the start of a key or directly after its colon.
 * @param at The offset of the line's first character after the indentation.
 */
export function oddSpaceAt(text: string, at: number): YamlMistake | undefined {
  const found = /(?:[\w-]+:)?(?=([^\w\s]|\s))/y;
  found.lastIndex = at;
  const match = found.exec(text);
  const sign = match?.[1] ?? '';
  if (match === null || !oddSpace.test(sign)) return undefined;
  const name = `U+${sign.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`;
  const start = at + match[0].length;
  return {
    span: { start, end: start + 1 },
    message: `${name === 'U+00A0' ? 'a no-break space' : 'a special space character'} (${name}) is not whitespace in YAML`,
    detail: { hint: 'replace it with an ordinary space' },
  };
}

/** Returns a hint to quote the value. A short value is shown quoted, ready to copy. */
function quotesHint(value: string): string {
  if (!value.includes("'") && value.length <= 60) return `put it in quotes: '${value}'`;
  return 'put it in quotes, or write `|` and put the text on the following lines';
}

/**
 * Detects text that valid YAML silently drops from a scalar.
 * @param isCommand Whether the value is a shell command, in which ` #` starts a comment anyway.
 */
export function findDroppedText(
  node: YamlScalar,
  text: string,
  isCommand: boolean,
): YamlMistake | undefined {
  const [start, end] = node.range ?? [0, 0];
  const lost = (from: number, until: number, what: string): YamlMistake => {
    const isInFlow = /[{[][^\n]*$/.test(text.slice(text.lastIndexOf('\n', from) + 1, from));
    const line = text.slice(from, isInFlow ? Math.max(until, end) : lineEnd(text, until)).trimEnd();
    return { span: { start: from, end: until }, message: what, detail: { hint: quotesHint(line) } };
  };
  if (node.tag === '!') {
    const from = text.lastIndexOf('!', start);
    return lost(
      from,
      from + 1,
      '`!` at the start of a value would be dropped, because YAML treats it as a tag',
    );
  }
  if (node.anchor !== undefined && !/^[\p{L}\p{N}_][\p{L}\p{N}_./:-]*$/u.test(node.anchor)) {
    const from = text.lastIndexOf(`&${node.anchor}`, start);
    const sign = quote(`&${node.anchor}`);
    const until = from + node.anchor.length + 1;
    return lost(from, until, `${sign} would be dropped, because \`&\` starts a YAML anchor`);
  }
  if (node.type !== 'PLAIN') return undefined;
  const comment = /[ \t]*(#.*)/y;
  comment.lastIndex = end;
  const [all = '', shown = ''] = comment.exec(text) ?? [];
  const from = end + all.length - shown.length;
  const kept = text.slice(start, end);
  const isText =
    kept === ''
      ? /^#\S/.test(shown)
      : (!isCommand && /^#(?=\w*\d)\w+\s*$/.test(shown)) || endsInQuotes(kept, shown);
  return shown !== '' && isText && typeof node.value !== 'number'
    ? {
        ...lost(
          from,
          from + shown.trimEnd().length,
          `${quote(shown)} would be dropped, because \`#\` starts a YAML comment`,
        ),
        detail: {
          hint: quotesHint(text.slice(kept === '' ? from : start, from + shown.length).trimEnd()),
        },
      }
    : undefined;
}

function lineEnd(text: string, from: number): number {
  const end = text.indexOf('\n', from);
  return end === -1 ? text.length : end;
}

/**
 * Detects a comment that starts inside shell quotes, as in `grep "a #b"`. YAML does not treat those
 * as quotes.
 */
function endsInQuotes(kept: string, comment: string): boolean {
  const open =
    /^(?:[^"'\\]|\\[^]|"(?:[^"\\]|\\[^])*"|'[^']*')*(?:(")(?:[^"\\]|\\[^])*|(')[^']*)$/.exec(kept);
  const quotes = open?.[1] ?? open?.[2];
  return quotes !== undefined && comment.includes(quotes);
}
