/**
 * Parses GitHub Flavored Markdown into a tree of elements. HTML in the source stays text, and images
 * become their description. This file has no side effects.
 */
import { Lexer, Tokenizer, type MarkedToken, type Token, type Tokens } from 'marked';

export type MarkdownNode =
  | string
  | {
      readonly tag: string;
      readonly children: readonly MarkdownNode[];
      readonly href?: string;
      readonly start?: number;
      readonly align?: string;
    };

/** Elements that are nested more deeply are shown as text. */
const DEPTH_MAX = 24;
const COLUMNS_MAX = 50;

/** Switches off the rules that would hide or garble the text of a program's report. */
class ReportTokenizer extends Tokenizer {
  /** A line such as `[ERROR]: failed` would vanish as the definition of a link. */
  override def(): undefined {}

  /** A tag such as `<details>` would leave the Markdown after it unparsed. */
  override html(): undefined {}

  /** A single tilde usually means "about". */
  override del(...args: Parameters<Tokenizer['del']>): Tokens.Del | undefined {
    return args[0].startsWith('~~') ? super.del(...args) : undefined;
  }
}

export function parseMarkdown(text: string): MarkdownNode[] {
  try {
    return nodesOf(Lexer.lex(text, { gfm: true, tokenizer: new ReportTokenizer() }), 0);
  } catch {
    // Thousands of nested quotes or lists exhaust the lexer's stack.
    return [{ tag: 'pre', children: [text] }];
  }
}

function nodesOf(tokens: readonly Token[], depth: number): MarkdownNode[] {
  return tokens.flatMap((token) =>
    depth > DEPTH_MAX ? token.raw : nodeOf(token as MarkedToken, depth),
  );
}

function nodeOf(token: MarkedToken, depth: number): MarkdownNode | MarkdownNode[] {
  const element = (tag: string, tokens: readonly Token[] = []) => ({
    tag,
    children: nodesOf(tokens, depth + 1),
  });
  const row = (cells: readonly Tokens.TableCell[]): MarkdownNode => ({
    tag: 'tr',
    children: cells.slice(0, COLUMNS_MAX).map(({ header, tokens, align }) => ({
      ...element(header ? 'th' : 'td', tokens),
      ...(align && { align }),
    })),
  });
  switch (token.type) {
    case 'space':
      return [];
    case 'hr':
    case 'br':
      return element(token.type);
    case 'blockquote':
    case 'strong':
    case 'em':
    case 'del':
      return element(token.type, token.tokens);
    case 'heading':
      return element(`h${token.depth}`, token.tokens);
    case 'paragraph':
    case 'text':
      return token.tokens === undefined ? token.text : element('p', token.tokens);
    case 'code':
    case 'codespan':
      return { tag: token.type === 'code' ? 'pre' : 'code', children: [token.text] };
    case 'list':
      return token.ordered
        ? { ...element('ol', token.items), start: Number(token.start) }
        : element('ul', token.items);
    case 'list_item':
      return element('li', withCheckboxInline(token.tokens));
    case 'table':
      return {
        tag: 'table',
        children: [
          { tag: 'thead', children: [row(token.header)] },
          { tag: 'tbody', children: token.rows.map(row) },
        ],
      };
    case 'link': {
      const { href, text, tokens } = token;
      if (!/^https?:\/\//i.test(href)) return nodesOf(tokens, depth + 1);
      return { tag: 'a', href, children: text === '' ? [href] : nodesOf(tokens, depth + 1) };
    }
    default:
      return 'text' in token ? token.text : token.raw;
  }
}

/** Moves the `[x]` of a task into the text that follows it, so that they share a line. */
function withCheckboxInline(tokens: readonly Token[]): readonly Token[] {
  const [box, text, ...rest] = tokens;
  if (box?.type !== 'checkbox' || text?.type !== 'text') return tokens;
  return [{ ...text, tokens: [box, ...(text.tokens ?? [])] }, ...rest];
}
