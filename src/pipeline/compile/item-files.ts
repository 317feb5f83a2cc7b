/** Adds what the cluster needs to compute `item.relpath` and to evaluate `if` for file items. */
import { exactPaths } from '../../core/cell/spec/files/file-names.ts';
import { filtersFiles, readsPathParts } from '../../core/cell/spec/files/item-files.ts';
import type { ModuleSpec } from '../../core/cell/spec/types.ts';
import { constantPrefix } from '../../core/lib/paths/output-pattern.ts';
import { scriptOf } from '../../records/actions.ts';
import { withDeepOutputs } from './cache/deep-outputs.ts';

/** @param paths The paths of the files in each parameter that a `foreach` iterates over. */
export function withItemFiles(
  modules: readonly ModuleSpec[],
  paths: ReadonlyMap<string, readonly string[]>,
): readonly ModuleSpec[] {
  const result = [...modules];
  for (const [position, module] of modules.entries()) {
    const { foreach } = module;
    if (foreach === undefined) continue;
    const { source } = foreach;
    const changeSource = (changed: typeof source): void => {
      result[position] = { ...result[position]!, foreach: { ...foreach, source: changed } };
    };
    if (source.type === 'param' && paths.has(source.param) && filtersFiles(module))
      changeSource({ ...source, names: exactPaths(paths.get(source.param)!) });
    if (source.type !== 'files') continue;
    const producer = result[source.module]!;
    const files = producer.files!;
    const output = files.outputs.find(({ name }) => name === source.output)!;
    const base = constantPrefix(output.pattern);
    // A function always receives the parts of the path.
    if (base !== '' && (scriptOf(module.action) === undefined || readsPathParts(module)))
      changeSource({ ...source, base });
    if (!filtersFiles(module)) continue;
    const outputs = files.outputs.with(files.outputs.indexOf(output), {
      ...output,
      listsPaths: true,
    });
    result[source.module] = { ...producer, files: { ...files, outputs } };
  }
  return withDeepOutputs(result);
}
