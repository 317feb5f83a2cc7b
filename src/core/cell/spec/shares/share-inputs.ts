/** Checks that a module can be given the files on shares that it takes. */
import { filesOf, filesOfParam } from '../files.ts';
import { requiresOf } from '../foreach-spec.ts';
import { SOURCE_VARIABLE } from '../source.ts';
import type { ModuleSpec, RunSpec } from '../types.ts';
import { shareFilesText } from './share-files.ts';
import { shareTool } from './share-path.ts';

/** @returns The error message, or ''. */
export function shareInputsProblem(
  { params }: Pick<RunSpec, 'params'>,
  module: ModuleSpec,
): string {
  for (const input of [...filesOf(module).inputs, module.foreach?.source]) {
    if (input === undefined || !('param' in input)) continue;
    const share = filesOfParam(params, input.param)?.share;
    if (share === undefined) continue;
    const takes = `module ${module.name} takes ${shareFilesText(share)}`;
    const tool = shareTool(share.name);
    if (module.action.type === 'worker')
      return `${takes}, but HTTP workers have no shares; upload the files, or pass the path as text`;
    if ('variable' in input && input.variable === SOURCE_VARIABLE)
      return `${takes} as its source, which must be uploaded`;
    if (!requiresOf(module).every(({ tools }) => Object.hasOwn(tools, tool)))
      return `${takes}, so it must require the tool ${tool}`;
  }
  return '';
}
