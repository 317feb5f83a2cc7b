/** The configuration of VitePress. */
import { anchorOf } from '../src/cli/commands/help/link-targets.ts';
import { useGitHubMarkdown, type MarkdownIt } from './github-markdown.ts';
import { searchOptions } from './search.ts';
import type { SidebarItem } from './sidebar.ts';

export interface SiteContents {
  /** The files of the pages, as paths from the repository's root. */
  readonly pages: readonly string[];
  readonly sidebar: readonly SidebarItem[];
}

export function configOf({ pages, sidebar }: SiteContents): object {
  return {
    title: 'Skein',
    description: 'Run commands and pipelines across your own machines.',
    lang: 'en-GB',
    head: [['link', { rel: 'icon', href: '/icon.svg' }]],
    ignoreDeadLinks: 'localhostLinks',
    // Otherwise every page would contain the sidebar's data and the list of all pages.
    metaChunk: true,
    markdown: {
      anchor: { slugify: anchorOf },
      // It would take `{…}` for the attributes of an element.
      attrs: { disable: true },
      config: (md: MarkdownIt) => useGitHubMarkdown(md, pages),
    },
    themeConfig: {
      logo: { src: '/icon.svg', alt: '' },
      nav: [
        { text: 'Manual', link: '/', activeMatch: '^/(?!project/)' },
        { text: 'About', link: '/project/', activeMatch: '^/project/$' },
        { text: 'Changelog', link: '/project/CHANGELOG' },
      ],
      sidebar,
      outline: [2, 3],
      search: { provider: 'local', options: searchOptions },
    },
    // The search index is one large file, which is loaded on the first search.
    vite: { build: { chunkSizeWarningLimit: 4000 } },
  };
}
