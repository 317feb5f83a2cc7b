/** Tests that Markdown artifacts become harmless elements. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  parseMarkdown,
  type MarkdownNode,
} from '../../../src/web/run/artifacts/markdown-parser.ts';

const show = (node: MarkdownNode): string =>
  typeof node === 'string' ? node : `${node.tag}(${node.children.map(show).join('')})`;

test('the Markdown parser treats HTML and unsafe links as plain text', () => {
  for (const [source, tree] of [
    ['# A *b*\ntext **c** `*d*` ~~e~~', 'h1(A em(b))p(text strong(c) code(*d*) del(e))'],
    ['snake_case_name, _a_, 2 * 3 * 4 \\*', 'p(snake_case_name, em(a), 2 * 3 * 4 *)'],
    ['- a\n  - b\n- c\n\n1. d', 'ul(li(p(a)ul(li(p(b))))li(p(c)))ol(li(p(d)))'],
    ['```sh\n# a\n```\n> b\n\n---', 'pre(# a)blockquote(p(b))hr()'],
    ['| a | b |\n|--|-:|\n| 1 | 2\\|3 |', 'table(thead(tr(th(a)th(b)))tbody(tr(td(1)td(2|3))))'],
    ['- [x] a < b & `<c>`', 'ul(li(p([x] a < b & code(<c>))))'],
    ['<javascript:a> [b][c]\n\n[c]: javascript:d', 'p(javascript:a [b][c])p([c]: javascript:d)'],
    ['[ERROR]: failed', 'p([ERROR]: failed)'],
    ['~5 s, or 7~8 s', 'p(~5 s, or 7~8 s)'],
    ['<details>\n# a\n**b**', 'p(<details>)h1(a)p(strong(b))'],
    ['<script>a</script>', 'p(<script>a</script>)'],
    ['[a](https://a.test) [b](javascript:b) [c](/api) ![d](https://a.test/d.png)', 'p(a(a) b c d)'],
  ] as const)
    assert.equal(parseMarkdown(source).map(show).join(''), tree);
});

test('parses deeply nested Markdown without a stack overflow', () => {
  for (const mark of ['>', '- a ', '1. '])
    assert.equal(parseMarkdown(mark.repeat(20_000)).length, 1);
});
