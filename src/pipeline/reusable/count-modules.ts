/**
 * Counts the modules that a pipeline would have with all its reusable pipelines, before any of them is checked or expanded. The
 * count is a lower bound: lists that depend on parameters are counted when their values are known (`copies.ts`).
 */
import path from 'node:path';
import { modulesIn } from '../fields/pipeline/modules.ts';
import { PIPELINE_MODULES_MAX } from '../limits.ts';
import { entryOf, type InputNode } from '../text/input.ts';
import { quote, type Problems } from '../text/problems.ts';
import { reusableUsedBy } from './load.ts';

/**
 * Refuses a pipeline that would have too many modules once its reusable pipelines are expanded.
 * @param read Parses the file at an absolute path.
 * @throws SkeinError PIPELINE_INVALID
 */
export async function checkModuleCount(
  root: InputNode | undefined,
  directory: string | null,
  read: (file: string) => Promise<InputNode | undefined>,
  problems: Problems,
): Promise<void> {
  if (directory === null) return;
  const counts = new Map<string, number>();
  const countFile = async (file: string): Promise<number> => {
    if (counts.has(file)) return counts.get(file)!;
    // Store a provisional count, so that a file that includes itself does not recurse forever. The
    // cycle is reported later, when the files are loaded.
    counts.set(file, 1);
    let count = 0;
    for (const module of modulesOf(await read(file)))
      count += await countModule(module, path.dirname(file));
    counts.set(file, count);
    return count;
  };
  const countModule = async (module: InputNode, from: string): Promise<number> => {
    const use = reusableUsedBy(module);
    const copies = use === undefined ? 0 : copiesOf(module);
    return copies > 0 ? copies * (await countFile(path.resolve(from, use!.text))) : 1;
  };
  let total = 0;
  for (const module of modulesOf(root)) {
    const use = reusableUsedBy(module);
    total += use === undefined ? 1 : await countModule(module, directory);
    if (use === undefined || total <= PIPELINE_MODULES_MAX) continue;
    problems.add(
      use.span,
      `with ${quote(use.text)} and the reusable pipelines that it uses, the pipeline would have at least ${Math.min(total, Number.MAX_SAFE_INTEGER)} modules`,
      {
        allowed: `at most ${PIPELINE_MODULES_MAX}`,
        hint: 'nest fewer pipelines, or split the work into several runs',
      },
    );
    problems.throwIfAny();
  }
}

function modulesOf(root: InputNode | undefined): readonly InputNode[] {
  return root?.kind === 'map' ? modulesIn(root) : [];
}

/**
 * Returns how many times a module includes its reusable pipeline, or 0 if that cannot be counted
 * from literal lists in the file.
 */
function copiesOf(module: InputNode): number {
  const foreach = fieldOf(module, 'foreach');
  if (foreach !== undefined) return lengthOf(foreach);
  const matrix = fieldOf(fieldOf(module, 'strategy'), 'matrix');
  if (matrix === undefined) return 1;
  if (matrix.kind !== 'map' || fieldOf(matrix, 'exclude') !== undefined) return 0;
  const dimensions = matrix.entries.filter(({ key }) => key !== 'include');
  return dimensions.length === 0
    ? lengthOf(fieldOf(matrix, 'include'))
    : dimensions.reduce((product, { value }) => product * lengthOf(value), 1);
}

function fieldOf(node: InputNode | undefined, key: string): InputNode | undefined {
  return node?.kind === 'map' ? entryOf(node, key) : undefined;
}

function lengthOf(node: InputNode | undefined): number {
  return node?.kind === 'list' ? node.items.length : 0;
}
