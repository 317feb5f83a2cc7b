/** Finds the modules that `cache: strict` would help, and those that it may surprise. */
import { cacheScope } from '../../core/cell/cache/scope.ts';
import { filesOfParam } from '../../core/cell/spec/files.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { scriptOf } from '../../records/actions.ts';
import type { Bundle } from '../files/bundle.ts';
import { quote } from '../text/problems.ts';

/** Returns one line of advice if a cached module would be repeated by edits that it may not read. */
export function strictCacheAdvice(spec: RunSpec): string | undefined {
  for (const [at, { name, cache, strictCache, cacheHints }] of spec.modules.entries()) {
    if (cache !== true || strictCache === true || cacheHints === undefined) continue;
    const { namesParam } = cacheScope(spec, at);
    const param = cacheHints.listParams.find(
      (one) => !namesParam(one) && filesOfParam(spec.params, one) === undefined,
    );
    const causes = [cacheHints.pipelineFile || [], param ? `parameter ${param}` : []].flat();
    if (causes.length > 0)
      return `any change to ${causes.join(' or ')} can repeat all of ${quote(name)}. To give a cached module only what it names, write \`cache: strict\`.`;
  }
  return undefined;
}

/** Warns about strict modules whose code mentions the position that they are not given. */
export function withheldIndexWarnings(
  spec: RunSpec,
  bundles: ReadonlyMap<string, Bundle> | undefined,
): string[] {
  return spec.modules.flatMap(({ name, action, foreach, strictCache, cacheHints }, at) => {
    if (strictCache !== true || foreach === undefined || !cacheScope(spec, at).hidesIndex)
      return [];
    const isMentioned =
      'bundle' in action
        ? /itemIndex|item_index/.test(bundles?.get(action.sourceName)?.source ?? '')
        : scriptOf(action)?.includes('SKEIN_ITEM_INDEX') === true ||
          cacheHints?.reads.includes('index') === true;
    return isMentioned
      ? `module ${quote(name)} may read its item's position, which \`cache: strict\` withholds; if it needs it, add \`INDEX: \${{ item.index }}\` to its \`env\``
      : [];
  });
}
