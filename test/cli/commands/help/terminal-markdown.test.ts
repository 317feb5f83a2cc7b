/** Tests how Markdown is laid out for a terminal. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { terminalMarkdown } from '../../../../src/cli/commands/help/terminal-markdown.ts';

const cases: Readonly<Record<string, readonly [markdown: string, text: string]>> = {
  'wraps a paragraph, and keeps code and placeholders as written': [
    'Use **`${{ a < b }}`** & <file>, or `{}` for each "item" \\*.',
    'Use `${{ a < b }}` & <file>,\nor `{}` for each "item" *.',
  ],
  'writes an exponent': ['Up to 2<sup>53</sup>.', 'Up to 2^53.'],
  'indents a code block without wrapping it, and omits comments': [
    '## Example\n\n<!-- not run: slow -->\n```sh\n# one two three four five six seven\n```',
    'EXAMPLE:\n\n    # one two three four five six seven',
  ],
  'aligns the lines of list items': [
    '1. one two three four five six seven\n   - inner\n2. eight',
    '1. one two three four five six\n   seven\n   - inner\n2. eight',
  ],
  'labels the cells of a table, and omits empty ones': [
    '| Key | Type | Default | Description |\n|---|---|---|---|\n| `a\\|b` | map | | Text. |',
    '  `a|b`\n      Text.\n      Type: map',
  ],
  'shows the address only of an external link': [
    '[one](docs/README.md) [two](https://a.example)',
    'one two (https://a.example)',
  ],
};

for (const [behaviour, [markdown, text]] of Object.entries(cases))
  test(behaviour, () => {
    const emphasise = (heading: string): string => heading.toUpperCase();
    assert.equal(terminalMarkdown(markdown, { width: 30, emphasise, onLink() {} }), text);
  });
