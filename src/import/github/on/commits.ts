/** Translates `push` and `pull_request` into the filters for a followed repository. */
import type { InputNode } from '../../../pipeline/text/input.ts';
import type { YamlMap } from '../../yaml-access.ts';
import type { Scope } from '../expressions/expression-scope.ts';
import { isPortable, readPatterns, selection } from './ref-filters.ts';

/**
 * Returns the keys for `on`, and the conditions for the patterns that it cannot express.
 * @param events The settings of the events that new commits start.
 */
export function readCommitEvents(
  events: ReadonlyMap<string, InputNode | undefined>,
  scope: Scope,
): { readonly on: YamlMap; readonly conditions: string[] } {
  const on: Record<string, Record<string, string[]>> = {};
  const conditions: string[] = [];
  for (const [event, node] of events) {
    const name = event.replace('_', '-');
    on[name] = {};
    for (const key of name === 'push' ? ['branches', 'tags', 'paths'] : ['branches', 'paths']) {
      const patterns = readPatterns(node, key, scope.notes);
      if (patterns && isPortable(patterns, key)) on[name][key] = patterns;
      else if (patterns && key !== 'paths') {
        const subject = name === 'push' ? scope.github('ref_name', node!) : 'git.base-branch';
        const test = selection(subject, '', patterns) ?? 'false';
        on[name][key] = ['**'];
        conditions.push(`git.event != '${key === 'tags' ? 'tag' : name}' || ${test}`);
      }
    }
  }
  return { on, conditions };
}
