/** Finds the modules that `cache: strict` would help, and those that need what it withholds. */
import { cacheScope, withheldFrom } from '../../../core/cell/cache/scope.ts';
import { filesOfParam } from '../../../core/cell/spec/files/files.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { scriptOf } from '../../../records/actions.ts';
import type { Bundle } from '../../files/bundles/bundler-output.ts';
import { quote } from '../../text/problems.ts';
import { READS_POSITION_VARIABLE } from '../origin.ts';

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

/** The cache scope gives a module its position if an expression mentions the variable. */
const POSITION_ENV = { [READS_POSITION_VARIABLE]: "${{ 'SKEIN_ITEM_INDEX' }}" };

/**
 * Gives the items of a strict module their position if its code mentions it. It is then in their key.
 * @param earlier The modules that got their position in the run whose bundles are reused.
 */
export function withMentionedPositions(
  spec: RunSpec,
  bundles: ReadonlyMap<string, Bundle> | undefined,
  earlier: readonly string[] = [],
): RunSpec {
  const modules = spec.modules.map((module, at) => {
    if (module.strictCache !== true || module.foreach === undefined) return module;
    const isMentioned = earlier.includes(module.name) || mentions(module, bundles, 'index');
    if (!isMentioned || !withheldFrom(spec, at).index) return module;
    return { ...module, env: { ...module.env, ...POSITION_ENV } };
  });
  return modules.every((module, at) => module === spec.modules[at]) ? spec : { ...spec, modules };
}

/** Warns about strict modules whose code may read all parameters, although they get only some. */
export function withheldWarnings(
  spec: RunSpec,
  bundles: ReadonlyMap<string, Bundle> | undefined,
): string[] {
  return spec.modules.flatMap((module, at) => {
    if (module.strictCache !== true) return [];
    const { params } = withheldFrom(spec, at);
    if (params.length === 0 || !mentions(module, bundles, 'params')) return [];
    return `module ${quote(module.name)} may read all parameters, but \`cache: strict\` withholds ${params.join(', ')}; name those that it needs in its \`env\`, as \${{ params.${params[0]} }}`;
  });
}

/** How a function's code and a command read what `cache: strict` withholds. */
const MENTIONS = {
  index: { code: /itemIndex|item_index/, variable: 'SKEIN_ITEM_INDEX' },
  params: { code: ALL_PARAMS, variable: 'SKEIN_PARAMS_FILE' },
} as const;

function mentions(
  { action, cacheHints }: ModuleSpec,
  bundles: ReadonlyMap<string, Bundle> | undefined,
  what: keyof typeof MENTIONS,
): boolean {
  const { code, variable } = MENTIONS[what];
  if ('bundle' in action) return code.test(bundles?.get(action.sourceName)?.source ?? '');
  return scriptOf(action)?.includes(variable) === true || cacheHints?.reads.includes(what) === true;
}
