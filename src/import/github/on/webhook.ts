/**
 * Suggests the webhook for `on: push`. It cannot be active: it needs the repository's URL, which is
 * not in the workflow, and a remote `source` keeps `skein run` from using the local files.
 */
import type { YamlMap } from '../../yaml-access.ts';
import type { Events } from './events.ts';

/** Returns no comments if a webhook would start other runs than GitHub does. */
export function webhookComments(
  { pushes, pathParams }: Events,
  params: Readonly<Record<string, YamlMap>>,
  depth: number | undefined,
): string[] {
  if (pushes === undefined || Object.keys(pathParams).length > 0) return [];
  const lists = Object.entries(pushes).filter(([, list]) => list.length > 0);
  if (lists.some(([, list]) => /[?+[{\\]/.test(list.join('')))) return [];
  const keys = lists.map(([key, list]) => `, ${key}: ${JSON.stringify(list)}`).join('');
  const event = 'github_event_name' in params ? ' -p github_event_name=push' : '';
  return [
    `To run each pushed commit instead of your local files, use these keys and \`skein trigger add FILE${event}\`:`,
    `  source: { git: URL${depth === undefined ? '' : `, depth: ${depth}`} }`,
    `  on: { webhook: { provider: github, secret: HOOK_SECRET, events: push${keys} } }`,
  ];
}
