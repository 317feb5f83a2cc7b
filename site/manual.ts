/** Reads the pages of the site from the repository, and checks their links. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { marked, type MarkedToken } from 'marked';
import { anchorOf } from '../src/cli/commands/help/link-targets.ts';
import { resolveLink, type Target } from './addresses.ts';

export interface Page {
  /** The path from the repository's root. */
  readonly file: string;
  readonly title: string;
  readonly anchors: ReadonlySet<string>;
  /** The links to files of the repository. */
  readonly links: readonly Link[];
  readonly images: readonly string[];
}

export interface Link extends Target {
  readonly text: string;
  /** The heading above the link. */
  readonly section: string;
}

/** The pages by their files. */
export type Manual = ReadonlyMap<string, Page>;

/** Returns the manual, the README, the changelog, and every Markdown file that their links lead to. */
export function readManual(root: string): Manual {
  const files = new Set(
    globSync(['docs/**/*.md', 'README.md', 'CHANGELOG.md'], { cwd: root })
      .map((file) => file.replaceAll('\\', '/'))
      .toSorted(),
  );
  const pages = new Map<string, Page>();
  for (const file of files) {
    const page = readPage(root, file);
    pages.set(file, page);
    for (const link of page.links)
      for (const linked of [link.file, path.posix.join(link.file, 'README.md')])
        if (linked.endsWith('.md') && isInRepository(root, linked)) files.add(linked);
  }
  return pages;
}

/** Returns a line for each link or image whose file or anchor does not exist. */
export function brokenLinks(root: string, manual: Manual): string[] {
  const isBroken = ({ file, anchor }: Target): boolean =>
    !isInRepository(root, file) ||
    (anchor !== '' && manual.get(file)?.anchors.has(anchor) === false);
  return [...manual.values()].flatMap(({ file, links, images }) =>
    [...links, ...images.map((image) => ({ file: image, anchor: '' }))]
      .filter(isBroken)
      .map((link) => `${file} → ${link.file}${link.anchor === '' ? '' : `#${link.anchor}`}`),
  );
}

function isInRepository(root: string, file: string): boolean {
  return !file.startsWith('../') && existsSync(path.join(root, file));
}

function readPage(root: string, file: string): Page {
  const headings: string[] = [];
  const anchors = new Set<string>();
  const links: Link[] = [];
  const images: string[] = [];
  void marked.walkTokens(marked.lexer(readFileSync(path.join(root, file), 'utf8')), (given) => {
    const token = given as MarkedToken;
    if (token.type === 'heading') {
      const heading = token.text.replaceAll(/\[(.*?)\]\(.*?\)/g, '$1');
      headings.push(heading);
      anchors.add(unusedAnchor(anchors, anchorOf(heading)));
    } else if (token.type === 'html') {
      for (const [, id = ''] of token.raw.matchAll(/<a id="(.*?)">/g)) anchors.add(id);
    } else if (token.type === 'link' || token.type === 'image') {
      const target = resolveLink(file, token.href);
      if (target === undefined) return;
      if (token.type === 'image') images.push(target.file);
      else links.push({ ...target, text: token.text, section: headings.at(-1) ?? '' });
    }
  });
  return { file, title: headings[0] ?? file, anchors, links, images };
}

/** GitHub and VitePress both number the repeats of a heading. */
function unusedAnchor(used: ReadonlySet<string>, anchor: string): string {
  let unused = anchor;
  for (let repeat = 1; used.has(unused); repeat++) unused = `${anchor}-${repeat}`;
  return unused;
}
