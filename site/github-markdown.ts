/** Makes VitePress read the pages as GitHub does, and not as Vue templates. */
import path from 'node:path';
import { resolveLink, sitePathOf } from './addresses.ts';

/** The parts of markdown-it that are used here. Its own types are installed only with VitePress. */
export interface MarkdownIt {
  disable(rules: readonly string[]): void;
  readonly core: { readonly ruler: { push(name: string, rule: (state: State) => void): void } };
  readonly renderer: { render: (tokens: Token[], options: unknown, env: unknown) => string };
}

interface State {
  readonly tokens: readonly Token[];
  readonly env: { readonly relativePath?: string };
}

interface Token {
  type: string;
  tag: string;
  content: string;
  attrs: [name: string, value: string][] | null;
  children: readonly Token[] | null;
  attrGet(name: string): string | null;
  attrSet(name: string, value: string): void;
}

/** Anything else in angle brackets is a placeholder, such as `<name>`. */
const HTML_TAG = /^<(?:a id="[\w-]+"|\/a|\/?su[bp]|br)>$/;

/** A paragraph of comments. markdown-it takes one that contains `--` for text. */
const COMMENTS = /^(?:<!--.*-->\n?)+$/;

/** @param pages The files of the site's pages, as paths from the repository's root. */
export function useGitHubMarkdown(md: MarkdownIt, pages: readonly string[]): void {
  const files = new Map(pages.map((file) => [sitePathOf(file), file]));
  // Without `html_block`, a line that begins with a placeholder is an ordinary paragraph.
  md.disable(['html_block', 'emoji']);
  md.core.ruler.push('github', ({ tokens, env }) => {
    const page = files.get(env.relativePath ?? '');
    for (const token of tokens)
      if (token.type === 'inline' && COMMENTS.test(token.content)) token.children = [];
    for (const { children } of tokens) {
      for (const token of children ?? []) escapePlaceholder(token);
      if (page !== undefined) redirectLinks(children ?? [], page, pages);
    }
  });
  const render = md.renderer.render.bind(md.renderer);
  // With `v-pre`, Vue leaves `{{ … }}` alone.
  md.renderer.render = (...values) => `<div v-pre>${render(...values)}</div>`;
}

function escapePlaceholder(token: Token): void {
  if (token.type !== 'html_inline' || HTML_TAG.test(token.content)) return;
  token.type = 'text';
  if (token.content.startsWith('<!--')) token.content = '';
}

/** A link to a file that is not a page, such as source code, becomes text with the path as a tooltip. */
function redirectLinks(tokens: readonly Token[], from: string, pages: readonly string[]): void {
  const relative = (file: string): string =>
    `./${path.posix.relative(path.posix.dirname(sitePathOf(from)), sitePathOf(file))}`;
  for (const [index, token] of tokens.entries()) {
    const href = token.attrGet(token.type === 'image' ? 'src' : 'href');
    const target = href === null || href.startsWith('#') ? undefined : resolveLink(from, href);
    if (target === undefined) continue;
    const { file, anchor } = target;
    const page = [file, path.posix.join(file, 'README.md')].find((each) => pages.includes(each));
    if (token.type === 'image') token.attrSet('src', relative(file));
    else if (page !== undefined)
      token.attrSet('href', relative(page) + (anchor === '' ? '' : `#${anchor}`));
    else {
      const close = tokens.slice(index).find(({ type }) => type === 'link_close')!;
      Object.assign(token, { type: 'span_open', tag: 'span', attrs: [['title', file]] });
      Object.assign(close, { type: 'span_close', tag: 'span' });
    }
  }
}
