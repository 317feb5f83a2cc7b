/**
 * Parses the common parts of GitHub Flavored Markdown into a tree of elements. HTML in the source
 * stays text, and images become their description. This file has no side effects.
 */

export type MarkdownNode =
  | string
  | {
      readonly tag: string;
      readonly children: readonly MarkdownNode[];
      readonly href?: string;
      readonly start?: number;
    };

/** Quotes and lists that are nested more deeply are shown as text. */
const DEPTH_MAX = 8;
const COLUMNS_MAX = 50;

const FENCE = /^ {0,3}(`{3,}|~{3,})/;
const HEADING = /^ {0,3}(#{1,6}) (.*)/;
const RULE = /^ {0,3}([-*_])(?: ?\1){2,} *$/;
const QUOTE = /^ {0,3}> ?/;
const ITEM = /^ {0,3}(?:[-*+]|(\d{1,9})[.)]) /;
/** The lengths are bounded, so that unclosed marks cannot make the search quadratic. */
const INLINE =
  /\\([!-/:-@[-`{-~])|`([^`]{1,500})`|(!?)\[([^[\]]{0,500})\]\(([^\s()]{0,2000})\)|(\*\*|~~|\*|\b__|\b_)(?![\s*_])(.{1,500}?)(?<!\s)\6(?!(?<=_)\w)/gs;

export function parseMarkdown(text: string): MarkdownNode[] {
  return blocksOf(text.split(/\r?\n/), 0);
}

function blocksOf(lines: readonly string[], depth: number): MarkdownNode[] {
  if (depth > DEPTH_MAX) return [lines.join('\n')];
  const blocks: MarkdownNode[] = [];
  let at = 0;
  const takeWhile = (test: (line: string) => boolean): string[] => {
    const from = at;
    while (at < lines.length && test(lines[at]!)) at++;
    return lines.slice(from, at);
  };
  const isTable = (): boolean =>
    lines[at]!.includes('|') && /^(?=.*\|)(?=.*-)[ :|-]+$/.test(lines[at + 1] ?? '');
  const list = (start: string | undefined): MarkdownNode => {
    const children: MarkdownNode[] = [];
    for (;;) {
      const item = ITEM.exec(lines[at] ?? '');
      if (item === null || (item[1] === undefined) !== (start === undefined)) break;
      const indent = new RegExp(`^ {0,${item[0].length}}`);
      const first = lines[at++]!.slice(item[0].length);
      const rest = takeWhile((line) => line === '' || line.startsWith('  '));
      const inside = [first, ...rest.map((line) => line.replace(indent, ''))];
      children.push({ tag: 'li', children: blocksOf(inside, depth + 1) });
    }
    return start === undefined
      ? { tag: 'ul', children }
      : { tag: 'ol', children, start: Number(start) };
  };
  while (at < lines.length) {
    const line = lines[at]!;
    const [, fence] = FENCE.exec(line) ?? [];
    const [, marks, title = ''] = HEADING.exec(line) ?? [];
    if (line.trim() === '') at++;
    else if (fence !== undefined) {
      at++;
      const code = takeWhile((each) => !each.trimStart().startsWith(fence));
      blocks.push({ tag: 'pre', children: [code.join('\n')] });
      at++;
    } else if (marks !== undefined) {
      blocks.push({ tag: `h${marks.length}`, children: inlineOf(title) });
      at++;
    } else if (RULE.test(line)) {
      blocks.push({ tag: 'hr', children: [] });
      at++;
    } else if (QUOTE.test(line)) {
      const quoted = takeWhile((each) => QUOTE.test(each)).map((each) => each.replace(QUOTE, ''));
      blocks.push({ tag: 'blockquote', children: blocksOf(quoted, depth + 1) });
    } else if (ITEM.test(line)) blocks.push(list(ITEM.exec(line)![1]));
    else if (isTable()) {
      at += 2;
      const rows = takeWhile((each) => each.includes('|'));
      blocks.push({
        tag: 'table',
        children: [
          { tag: 'thead', children: [rowOf(line, 'th')] },
          { tag: 'tbody', children: rows.map((row) => rowOf(row, 'td')) },
        ],
      });
    } else {
      const paragraph = takeWhile(
        (each) =>
          each.trim() !== '' &&
          !isTable() &&
          ![FENCE, HEADING, RULE, QUOTE, ITEM].some((start) => start.test(each)),
      );
      blocks.push({ tag: 'p', children: inlineOf(paragraph.join('\n')) });
    }
  }
  return blocks;
}

function rowOf(line: string, tag: 'th' | 'td'): MarkdownNode {
  const cells = line
    .trim()
    .replaceAll(/^\||(?<!\\)\|$/g, '')
    .split(/(?<!\\)\|/, COLUMNS_MAX);
  return { tag: 'tr', children: cells.map((cell) => ({ tag, children: inlineOf(cell.trim()) })) };
}

function inlineOf(text: string): MarkdownNode[] {
  const nodes: MarkdownNode[] = [];
  let at = 0;
  for (const match of text.matchAll(INLINE)) {
    const [whole, escaped, code, image, label, href = '', mark = '', marked = ''] = match;
    nodes.push(text.slice(at, match.index));
    at = match.index + whole.length;
    if (escaped !== undefined) nodes.push(escaped);
    else if (code !== undefined) nodes.push({ tag: 'code', children: [code] });
    else if (label === undefined) {
      const tag = mark === '~~' ? 'del' : mark.length === 2 ? 'strong' : 'em';
      nodes.push({ tag, children: inlineOf(marked) });
    } else if (image === '' && /^https?:\/\//i.test(href))
      nodes.push({ tag: 'a', href, children: inlineOf(label || href) });
    else nodes.push(label);
  }
  return [...nodes, text.slice(at)].filter((node) => node !== '');
}
