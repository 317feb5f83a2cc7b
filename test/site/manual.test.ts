/** Tests which pages the site has, its sidebar and its check of links. They need no generator. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { buildSite } from '../../site/build.ts';
import { brokenLinks, readManual } from '../../site/manual.ts';
import { sidebarOf, type SidebarItem } from '../../site/sidebar.ts';
import { repository } from '../docs/support/pages.ts';
import { sampleRepository } from './sample-repository.ts';

test('a broken link, anchor or image fails the build', (t) => {
  const root = sampleRepository(t, {
    'docs/README.md': `# Manual
[a](../NOTES.md#use---flag) [b](../NOTES.md#use---flag-1) [c](../NOTES.md#old) [d](../a.ts) \`[e](e.md)\`

[f](../NOTES.md#gone) [g](#gone) [h](../gone.ts) ![i](gone.png)`,
    'NOTES.md': '# Use `--flag`\n\n## Use `--flag`\n\nText <a id="old"></a> [j](GONE.md)',
    'a.ts': '',
  });
  assert.throws(() => buildSite(root, `${root}/out`), {
    message: [
      'These links are broken:',
      'docs/README.md → NOTES.md#gone',
      'docs/README.md → docs/README.md#gone',
      'docs/README.md → gone.ts',
      'docs/README.md → docs/gone.png',
      'NOTES.md → GONE.md',
    ].join('\n'),
  });
});

test('the sidebar follows the contents, and lists the pages of a directory below its README', (t) => {
  const root = sampleRepository(t, {
    'docs/README.md':
      '# Manual\n\n## Reference\n\n- [Keys](keys/README.md)\n- [Notes](../NOTES.md)',
    'docs/keys/README.md': '# Keys\n\n[second](b.md) [first](a.md)',
    'docs/keys/a.md': '# `a` <key>',
    'docs/keys/b.md': '# B',
    'NOTES.md': '# Notes',
  });
  const keys = [
    { text: 'B', link: '/keys/b' },
    { text: 'a &lt;key>', link: '/keys/a' },
  ];
  assert.deepEqual(sidebarOf(readManual(root)), [
    {
      text: 'Reference',
      collapsed: true,
      items: [
        { text: 'Keys', link: '/keys/', collapsed: true, items: keys },
        { text: 'Notes', link: '/project/NOTES' },
      ],
    },
  ]);
});

test("the manual has no broken link, and the site's sidebar has all pages", () => {
  const manual = readManual(repository);
  assert.deepEqual(brokenLinks(repository, manual), []);
  const linksOf = ({ link = '', items = [] }: SidebarItem): string[] => [
    link.replace(/\/$/, '/README'),
    ...items.flatMap(linksOf),
  ];
  const listed = new Set(
    sidebarOf(manual)
      .flatMap(linksOf)
      .map((link) => `docs${link}.md`),
  );
  assert.deepEqual(
    [...manual.keys()].filter((file) => file.startsWith('docs/') && !listed.has(file)),
    [],
  );
});
