/**
 * Lays out the final artifacts of a run in one directory. The command line and the HTTP API both
 * use this, so that `--out` and the zip archive have the same paths.
 */
import type { FilesRef, RunSpec } from '../../core/cell/spec/types.ts';
import { ResultNames, resultOutputs } from './result-names.ts';
import type { ResultMaker } from '../artifact-paths.ts';
import { ResultTree, type NamedTree, type OutputTree, type Renamed } from './result-tree.ts';

/** A final artifact that a module or item produced. */
export interface FinalArtifact<Maker> {
  readonly maker: Maker;
  readonly output: string;
  readonly pattern: string;
  readonly ref: FilesRef;
}

/**
 * Returns the artifacts of these outputs, in pipeline order.
 * @param outputs By default, those that no other module takes as an input.
 */
export function finalArtifacts<
  Maker extends ResultMaker & { readonly files: Readonly<Record<string, unknown>> },
>(spec: RunSpec, modules: readonly Maker[], outputs = resultOutputs(spec)): FinalArtifact<Maker>[] {
  const patterns = new Map(
    outputs.map(({ module, output, pattern }) => [
      `${spec.modules[module]!.name} ${output}`,
      pattern,
    ]),
  );
  return modules.flatMap((maker) =>
    Object.keys(maker.files)
      .sort()
      .flatMap((output) => {
        const pattern = patterns.get(`${maker.item?.of ?? maker.name} ${output}`);
        const ref = maker.files[output] as FilesRef;
        return pattern === undefined ? [] : [{ maker, output, pattern, ref }];
      }),
  );
}

/**
 * Gives every file a unique path.
 * @param modules All modules of the run.
 * @param artifacts The result of `finalArtifacts`, each with its files.
 */
export function layOutResults<Maker extends ResultMaker>(
  spec: RunSpec,
  modules: readonly Maker[],
  artifacts: readonly (FinalArtifact<Maker> & OutputTree)[],
  outputs = resultOutputs(spec),
): (NamedTree & {
  readonly maker: Maker;
  readonly output: string;
  readonly renamed: readonly Renamed[];
})[] {
  const trees = artifacts.map((each) => new ResultTree(each.maker, each.output, each));
  const results = trees.flatMap((tree) => tree.results);
  const names = new ResultNames(spec, modules, outputs, results);
  return trees.map((tree, at) => {
    const { maker, output } = artifacts[at]!;
    return { maker, output, ...tree.named(names) };
  });
}
