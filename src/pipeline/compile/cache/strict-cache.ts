/** Finds the modules that `cache: strict` would help, and those that it may surprise. */
import { cacheScope, withheldFrom } from '../../../core/cell/cache/scope.ts';
import { filesOfParam } from '../../../core/cell/spec/files/files.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { scriptOf } from '../../../records/actions.ts';
import type { Bundle } from '../../files/bundles/bundler-output.ts';
import { quote } from '../../text/problems.ts';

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

/** Code that takes the parameters as a whole, so that no read of a withheld one can throw. */
const ALL_PARAMS =
  /\.params\b(?!\s*(?:\??\.|\[))|\.params\.(?:items|keys|values|copy)\(|\.\.\.params\b|\b(?:Object\.\w+|JSON\.stringify)\([^()\n]*\bparams[,)]/;

/** Warns about strict modules whose code mentions what they are not given. */
export function withheldWarnings(
  spec: RunSpec,
  bundles: ReadonlyMap<string, Bundle> | undefined,
): string[] {
  return spec.modules.flatMap(({ name, action, foreach, strictCache, cacheHints }, at) => {
    if (strictCache !== true) return [];
    const mentions = (code: RegExp, variable: string, hint: 'index' | 'params'): boolean =>
      'bundle' in action
        ? code.test(bundles?.get(action.sourceName)?.source ?? '')
        : scriptOf(action)?.includes(variable) === true ||
          cacheHints?.reads.includes(hint) === true;
    const { index, params } = withheldFrom(spec, at);
    const warnings: string[] = [];
    if (index && foreach && mentions(/itemIndex|item_index/, 'SKEIN_ITEM_INDEX', 'index'))
      warnings.push(
        `module ${quote(name)} may read its item's position, which \`cache: strict\` withholds; if it needs it, add \`INDEX: \${{ item.index }}\` to its \`env\``,
      );
    if (params.length > 0 && mentions(ALL_PARAMS, 'SKEIN_PARAMS_FILE', 'params'))
      warnings.push(
        `module ${quote(name)} may read all parameters, but \`cache: strict\` withholds ${params.join(', ')}; name those that it needs in its \`env\`, as \${{ params.${params[0]} }}`,
      );
    return warnings;
  });
}
