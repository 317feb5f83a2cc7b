/** Lays out Markdown as plain text for a terminal. */
import { Lexer, type MarkedToken, type Token, type Tokens } from 'marked';
import { wrap } from '../../output/wrap.ts';

const INDENT = '  ';

export interface Layout {
  readonly width: number;
  /** Makes a heading stand out. */
  readonly emphasise: (text: string) => string;
  /** Receives the target of each link that is shown only as its text. */
  readonly onLink: (target: string) => void;
}

export function terminalMarkdown(markdown: string, layout: Layout): string {
  return blocksOf(new Lexer().lex(markdown), layout).join('\n\n');
}

function blocksOf(tokens: readonly Token[], layout: Layout): string[] {
  return tokens.map((token) => linesOf(token, layout).join('\n')).filter((block) => block !== '');
}

function linesOf(given: Token, layout: Layout): string[] {
  const token = given as MarkedToken;
  switch (token.type) {
    case 'heading':
      return [layout.emphasise(`${inlineText(token.tokens, layout)}:`)];
    // Code is never wrapped, so that it can be copied.
    case 'code':
      return indented(token.text, INDENT.repeat(2));
    case 'list':
      return token.items.flatMap((item, index) =>
        itemLines(item, token.ordered ? `${Number(token.start) + index}. ` : '- ', layout),
      );
    case 'table':
      return token.rows.flatMap((row) => rowLines(token.header, row, layout));
    // The only HTML blocks are comments, which direct the tests of examples.
    case 'html':
    case 'space':
      return [];
    default:
      return wrap(inlineText([token], layout), layout.width);
  }
}

function itemLines({ tokens }: Tokens.ListItem, marker: string, layout: Layout): string[] {
  const blocks = blocksOf(tokens, { ...layout, width: layout.width - marker.length });
  const [first = '', ...rest] = indented(blocks.join('\n'), ' '.repeat(marker.length));
  return [marker + first.slice(marker.length), ...rest];
}

/**
 * Tables are too wide for a terminal, so a row becomes its first cell, with the others below it.
 * They are labelled with their column, except for a description or the only one.
 */
function rowLines(
  header: readonly Tokens.TableCell[],
  row: readonly Tokens.TableCell[],
  layout: Layout,
): string[] {
  const [term = '', ...cells] = row.map(({ tokens }) => inlineText(tokens, layout));
  const labels = header.slice(1).map(({ tokens }) => inlineText(tokens, layout));
  const details = cells
    .map((text, column) => ({ text, label: labels[column] ?? '' }))
    .filter(({ text }) => text !== '');
  const isDescription = ({ label }: { label: string }): boolean =>
    labels.length === 1 || label === '' || label === 'Description' || label === 'Meaning';
  const paragraphs = [
    ...details.filter(isDescription).map(({ text }) => text),
    details
      .filter((detail) => !isDescription(detail))
      .map(({ label, text }) => `${label}: ${text}`)
      .join(' · '),
  ];
  return [
    ...wrap(term, layout.width, INDENT),
    ...paragraphs
      .filter((text) => text !== '')
      .flatMap((text) => wrap(text, layout.width, INDENT.repeat(3))),
  ];
}

/** Code keeps its backticks, as in the help of commands. */
function inlineText(tokens: readonly Token[], layout: Layout): string {
  return tokens.map((token) => tokenText(token, layout)).join('');
}

function tokenText(given: Token, layout: Layout): string {
  const token = given as MarkedToken;
  if (token.type === 'codespan') return `\`${token.text}\``;
  if (token.type === 'escape') return token.text;
  if (token.raw === '<sup>') return '^';
  if (token.raw === '</sup>') return '';
  const children = 'tokens' in token ? token.tokens : undefined;
  const text =
    children === undefined ? token.raw.replaceAll('\n', ' ') : inlineText(children, layout);
  if (token.type !== 'link' || text === token.href) return text;
  if (/^https?:/.test(token.href)) return `${text} (${token.href})`;
  layout.onLink(token.href);
  return text;
}

function indented(text: string, prefix: string): string[] {
  return text.split('\n').map((line) => (line === '' ? '' : prefix + line));
}
