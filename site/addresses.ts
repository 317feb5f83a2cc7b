/** Maps the files of the repository to their places in the site. */
import path from 'node:path';

export interface Target {
  /** The path from the repository's root. */
  readonly file: string;
  readonly anchor: string;
}

/** Returns the target of a link in the page `from`, or undefined for an external link. */
export function resolveLink(from: string, href: string): Target | undefined {
  if (/^[a-z]+:/.test(href)) return undefined;
  const [file = '', anchor = ''] = decodeURI(href).split('#');
  if (file === '') return { file: from, anchor };
  const directory = file.startsWith('/') ? '.' : path.posix.dirname(from);
  return { file: path.posix.join(directory, file), anchor };
}

/** The manual is the root of the site, and all other files are below `project`. */
export function sitePathOf(file: string): string {
  const place = file.startsWith('docs/') ? file.slice('docs/'.length) : `project/${file}`;
  return place.replace(/(?<=^|\/)README\.md$/, 'index.md');
}
