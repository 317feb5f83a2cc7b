/** Derives the sidebar from the manual's tables of contents. */
import path from 'node:path';
import { sitePathOf } from './addresses.ts';
import type { Link, Manual, Page } from './manual.ts';

const CONTENTS = 'docs/README.md';

export interface SidebarItem {
  /** The label in HTML. */
  readonly text: string;
  readonly link?: string;
  readonly collapsed?: boolean;
  readonly items?: readonly SidebarItem[];
}

/** Each section of docs/README.md is a group. The links of its introduction come first. */
export function sidebarOf(manual: Manual): SidebarItem[] {
  const { title, links } = manual.get(CONTENTS)!;
  const pageLinks = links.filter(({ file }) => manual.has(file));
  const listed = new Set(pageLinks.map(({ file }) => file));
  const itemOf = ({ file, anchor, text }: Link): SidebarItem => {
    const items = pagesBelow(manual, file)
      .filter((page) => !listed.has(page.file))
      .map((page) => ({ text: labelOf(page.title), link: addressOf(page.file) }));
    const link = addressOf(file) + (anchor === '' ? '' : `#${anchor}`);
    return { text: labelOf(text), link, ...(items.length > 0 ? { collapsed: true, items } : {}) };
  };
  return Array.from(
    Map.groupBy(pageLinks, ({ section }) => section),
    ([section, members]) =>
      section === title
        ? { text: labelOf(title), link: '/', items: members.map(itemOf) }
        : { text: labelOf(section), collapsed: true, items: members.map(itemOf) },
  );
}

/** Returns the pages of a directory of the manual, in the order in which its README links to them. */
function pagesBelow(manual: Manual, file: string): Page[] {
  if (!/^docs\/.+\/README\.md$/.test(file)) return [];
  const directory = `${path.posix.dirname(file)}/`;
  const linked = manual
    .get(file)!
    .links.filter((link) => link.anchor === '' && link.file.startsWith(directory))
    .map((link) => link.file);
  return [...new Set(linked)].flatMap((each) => (each === file ? [] : (manual.get(each) ?? [])));
}

function addressOf(file: string): string {
  return `/${sitePathOf(file).replace(/(?<=^|\/)index\.md$|\.md$/, '')}`;
}

function labelOf(markdown: string): string {
  return markdown.replaceAll('`', '').replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
