/** Finds what a reader at a terminal can look up instead of following a link. */
import type { Topic } from './topic.ts';

const TOPIC_LINK = /^docs\/reference\/(options|pipeline\/[\w-]+)\.md#(.+)/;
const PAGE_LINK = /^docs\/(?:([\w-]+)\/)*(?:README|([\w-]+))\.md/;

/** Returns the topic whose own heading a link names, or else the one that contains that heading. */
export function linkedTopic(topics: readonly Topic[], target: string): Topic | undefined {
  const [, page, anchor] = TOPIC_LINK.exec(target) ?? [];
  if (anchor === undefined) return undefined;
  const isTopLevel = page === 'pipeline/top-level' || page === 'pipeline/triggers';
  const keyKind = isTopLevel ? 'top-level key' : 'module key';
  const onPage = topics.filter(
    ({ kind }) => kind === (page === 'options' ? 'node option' : keyKind),
  );
  return (
    onPage.find(({ name }) => anchorOf(name) === anchor) ??
    onPage.find(({ markdown }) =>
      markdown
        .match(/(?<=^##+ ).*/gm)
        ?.map(anchorOf)
        .includes(anchor),
    )
  );
}

/** Returns words with which to search the manual for a page, such as `large batches`. */
export function linkedPage(target: string): string | undefined {
  const [, directory, page] = PAGE_LINK.exec(target) ?? [];
  if (directory === 'cli' && page !== undefined) return `skein ${page}`;
  return (page ?? directory)?.replaceAll('-', ' ');
}

/** Returns the anchor of a heading, as GitHub generates it. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .trim()
    .replaceAll(' ', '-');
}
