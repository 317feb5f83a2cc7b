/**
 * Spells out that a cached module's output such as `dist/*` has the files of the directories that it
 * matches. Version 0.7.0 leaves those out of the plain pattern, so neither its cached results nor its
 * nodes may stand in for it. Patterns such as `*.png` keep their cache keys.
 */
import { itemOutputs } from '../../../core/cell/spec/files/item-outputs.ts';
import type { ModuleSpec } from '../../../core/cell/spec/types.ts';
import { withDirectories } from '../../files/glob.ts';

export function withDeepOutputs(modules: readonly ModuleSpec[]): readonly ModuleSpec[] {
  const iterated = itemOutputs(modules);
  return modules.map((module, position) => {
    const { cache, files } = module;
    if (cache !== true || files === undefined) return module;
    const outputs = files.outputs.map((output) =>
      iterated.get(position)?.includes(output.name) === true
        ? output
        : { ...output, pattern: withDirectories(output.pattern) },
    );
    return { ...module, files: { ...files, outputs } };
  });
}
