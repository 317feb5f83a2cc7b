/** Renders Markdown as elements. No part of the text is ever passed to the browser as HTML. */
import { h, type ComponentChild } from 'preact';
import { useMemo } from 'preact/hooks';
import { parseMarkdown, type MarkdownNode } from './markdown-parser.ts';

export function Markdown({ text }: { text: string }) {
  return useMemo(() => <div class="markdown">{parseMarkdown(text).map(render)}</div>, [text]);
}

function render(node: MarkdownNode): ComponentChild {
  if (typeof node === 'string') return node;
  const { tag, href, start, align } = node;
  const children = node.children.map(render);
  if (href !== undefined)
    return (
      <a class="link" href={href} target="_blank" rel="noreferrer">
        {children}
      </a>
    );
  // An artifact's headings rank below the title of the page, whatever their level in the file.
  if (/^h\d$/.test(tag)) return <h2 class={tag}>{children}</h2>;
  return h(tag, { start, style: align && { textAlign: align } }, children);
}
