/** Checks that a module can be given the files on shares that it takes. */
import { filesOf, filesOfParam } from '../files/files.ts';
import { requiresOf, requiresOfItems } from '../lists/foreach-spec.ts';
import type { FilesRef, ShareFiles } from '../run-types.ts';
import { SOURCE_VARIABLE } from '../files/source.ts';
import type { ModuleSpec, Requires, RunSpec } from '../types.ts';
import { isSoundShare, shareFilesText } from './share-files.ts';
import { shareTool } from './share-path.ts';
import { filesOfRow, sharesOfRow, submittedRows } from '../lists/rows.ts';
import { isExclusive } from '../policy.ts';

/** Returns the files on shares that were listed for a run's parameters and rows. */
export function filesOnShares(spec: RunSpec): (FilesRef & { readonly share: ShareFiles })[] {
  return [
    ...Object.keys(spec.params).map((name) => filesOfParam(spec.params, name)),
    ...spec.modules
      .flatMap(submittedRows)
      .flatMap(filesOfRow)
      .map(({ ref }) => ref),
  ].flatMap((ref) => (ref?.share ? { ...ref, share: ref.share } : []));
}

/** @returns The error message, or ''. */
export function shareInputsProblem(
  { params }: Pick<RunSpec, 'params'>,
  module: ModuleSpec,
): string {
  if (module.publishes !== undefined && !isSoundPublisher(module))
    return `module ${module.name} is not a valid publisher; compile it from \`publish\``;
  for (const input of [...filesOf(module).inputs, module.foreach?.source]) {
    if (input === undefined || !('param' in input)) continue;
    const share = filesOfParam(params, input.param)?.share;
    if (share === undefined) continue;
    const problem =
      'variable' in input && input.variable === SOURCE_VARIABLE
        ? `module ${module.name} takes ${shareFilesText(share)} as its source, which must be uploaded`
        : placementProblem(module, share.name, requiresOf(module));
    if (problem !== '') return problem;
  }
  for (const [at, row] of submittedRows(module).entries())
    for (const share of sharesOfRow(row)) {
      const problem = placementProblem(module, share, [
        requiresOfItems(module.foreach)?.[at] ?? module.requires,
      ]);
      if (problem !== '') return problem;
    }
  return '';
}

function placementProblem(
  { name, action }: ModuleSpec,
  share: string,
  requires: readonly Requires[],
): string {
  const takes = `module ${name} takes files on share ${share}`;
  const tool = shareTool(share);
  if (action.type === 'worker')
    return `${takes}, but HTTP workers have no shares; upload the files, or pass the path as text`;
  return requires.every(({ tools }) => Object.hasOwn(tools, tool))
    ? ''
    : `${takes}, so it must require the tool ${tool}`;
}

function isSoundPublisher(module: ModuleSpec): boolean {
  const { name, path, others } = module.publishes!;
  return (
    isSoundShare({ name, path }, 'tree') &&
    Object.hasOwn(module.requires.tools, shareTool(name)) &&
    filesOf(module).inputs.length > others.length &&
    isExclusive(module) &&
    module.action.type === 'run' &&
    module.cache !== true &&
    module.foreach === undefined
  );
}
