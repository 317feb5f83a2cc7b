/**
 * Translates `paths` and `paths-ignore`. They test the files that a push or a pull request changes,
 * which a checkout cannot tell, so a run that stands for such an event asks for the result, unless
 * a followed repository has tested them.
 */
import { literal } from '../../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { oneLine } from '../../notes.ts';
import { at, type YamlMap } from '../../yaml-access.ts';
import type { Scope } from '../expressions/expression-scope.ts';
import { shown } from '../typed-values.ts';
import { isPortable, readPatterns, type RefFilters } from './ref-filters.ts';

const PATHS_PARAM = 'github_paths_match';
const KEYS = ['paths', 'paths-ignore'];

export function isPathFilter(event: string, key: string): boolean {
  return /^(?:push|pull_request|pull_request_target)$/.test(event) && KEYS.includes(key);
}

/** Returns the condition that the changed files would start the workflow, and its parameter. */
export function readPathFilters(
  events: ReadonlyMap<string, InputNode | undefined>,
  refs: RefFilters | undefined,
  on: InputNode,
  scope: Scope,
): { readonly condition: string; readonly params: Record<string, YamlMap> } | undefined {
  const filters = [...events].flatMap(([event, settings]) =>
    KEYS.flatMap((key) => {
      const node = isPathFilter(event, key) ? at(settings, key) : undefined;
      if (node === undefined) return [];
      const text = `\`${key}\` of \`${event}\` (${shown(node)})`;
      if (event !== 'push' || refs?.branches.length !== 0) return [{ event, node, text }];
      scope.notes.info(node, `${text} is left out`, 'GitHub ignores it for tags too');
      return [];
    }),
  );
  if (filters.length === 0) return undefined;
  for (const { node, text } of filters)
    scope.notes.info(
      node,
      `${text} became the parameter ${PATHS_PARAM}`,
      `\`skein run\` for that event needs -p ${PATHS_PARAM}=true; to run whichever files have changed, make that its default`,
    );
  const exempt = [...events.keys()]
    .filter((name) => name !== 'workflow_call' && !filters.some(({ event }) => event === name))
    .map((name) => `${scope.github('event_name', on)} == ${literal(name)}`);
  if (refs?.tags.length) exempt.push(`startsWith(${scope.github('ref', on)}, 'refs/tags/')`);
  const lists = filters.map(({ event }) => readPatterns(events.get(event), 'paths', scope.notes)!);
  if (lists.every((patterns) => isPortable(patterns, 'paths'))) exempt.unshift("git.event != ''");
  const param = {
    type: 'boolean',
    ...(exempt.length > 0 && { default: `\${{ ${exempt.join(' || ')} || null }}` }),
    description: oneLine(
      `Whether the changed files pass ${filters.map(({ text }) => text).join(' or ')}`,
    ),
  };
  return { condition: `params.${PATHS_PARAM}`, params: { [PATHS_PARAM]: param } };
}
