/**
 * Decides which of a run's parameters a module can see. Normally it sees all of them. A cached
 * command does not see file parameters that it neither takes as inputs nor mentions, so that its
 * result does not depend on them. For example, a new test sample does not cause a recompile. Both
 * the cache key and the execution use this rule.
 */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { filesOf, submittedFiles } from './files/files.ts';
import type { ModuleSpec, RunSpec } from './types.ts';
import { scriptOf } from '../../../records/actions.ts';
import { computedPatterns } from './files/item-files.ts';

type Params = RunSpec['params'];

interface Seen {
  readonly byModule: Map<number, Params>;
  /**
   * The visible parameters, keyed by the list of hidden parameter names. Modules that see the same
   * parameters thus share one object.
   */
  readonly byHidden: Map<string, Params>;
}

const seenBySpec = new WeakMap<RunSpec, Seen>();

export function seenParams(spec: RunSpec, template: number): Params {
  const module = spec.modules[template]!;
  const script = module.cache === true ? scriptOf(module.action) : undefined;
  if (script === undefined) return spec.params;
  const seen = getOrCreate(seenBySpec, spec, () => ({
    byModule: new Map(),
    byHidden: new Map([['[]', spec.params]]),
  }));
  const known = seen.byModule.get(template);
  if (known !== undefined) return known;
  const hidden = hiddenNames(spec, module, script);
  const key = JSON.stringify(hidden);
  const params =
    seen.byHidden.get(key) ??
    Object.fromEntries(Object.entries(spec.params).filter(([name]) => !hidden.includes(name)));
  seen.byHidden.set(key, params);
  seen.byModule.set(template, params);
  return params;
}

function hiddenNames(
  { params, env: common }: RunSpec,
  module: ModuleSpec,
  command: string,
): string[] {
  const files = [...submittedFiles(params).keys()];
  if (files.length === 0) return [];
  const taken = new Set(
    filesOf(module).inputs.flatMap((input) => ('param' in input ? [input.param] : [])),
  );
  if (module.foreach?.source.type === 'param') taken.add(module.foreach.source.param);
  const templates = [
    ...Object.values(module.env),
    ...Object.values(common),
    ...computedPatterns(module),
  ];
  const text = [command, ...templates].join('\n');
  // Hide nothing if the module may read any parameter, for example through `toJSON(params)` or
  // `params['a']`.
  if (/\bparams\b(?!\s*\.\s*[A-Za-z_])|SKEIN_PARAMS_FILE/.test(text)) return [];
  return files.filter((name) => !taken.has(name) && !text.includes(name)).sort();
}
