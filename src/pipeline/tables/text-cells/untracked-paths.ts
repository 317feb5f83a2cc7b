/** Refuses paths in undeclared columns. A cache key covers their text, but not their files. */
import path from 'node:path';
import { isSharePath } from '../../../core/cell/spec/shares/share-path.ts';
import type { CompileContext } from '../../fields/module/field.ts';
import type { ShareAccess, ShareMount } from '../../files/params/param-files.ts';
import type { PipelineModule } from '../../model.ts';
import { rewrittenModule } from '../../reusable/rewrite-module.ts';
import { quote } from '../../text/problems.ts';
import { isAbsoluteFileName, sharePathsOf } from '../absolute-paths.ts';
import { usedColumns } from '../used-columns.ts';
import { moduleTable } from './module-table.ts';
import { SkeinError } from '../../../errors.ts';

/** @throws SkeinError PIPELINE_INVALID */
export async function refuseUntrackedPaths(
  modules: readonly PipelineModule[],
  context: CompileContext,
  shares: ShareAccess | undefined,
): Promise<void> {
  let mounts: readonly ShareMount[] | undefined;
  const namesFile = (text: string): boolean =>
    isSharePath(text) || isAbsoluteFileName(text) || sharePathsOf(text, mounts ?? []).length > 0;
  for (const module of modules) {
    const table = module.cache ? moduleTable(module, context) : undefined;
    if (table === undefined) continue;
    const columns = readsWholeRow(module)
      ? table.columns
      : usedColumns([{ ...module, condition: null }], { columns: {} }, context.params);
    for (const column of columns.filter((name) => table.typeOfColumn(name) === undefined)) {
      const texts = table.textsOf(column) ?? [];
      if (texts.some((text) => path.win32.isAbsolute(text))) mounts ??= await shares?.mounts?.();
      const found = texts.find(namesFile);
      if (found !== undefined)
        throw new SkeinError(
          'PIPELINE_INVALID',
          `module ${quote(module.name)}: column ${quote(column)} is text, so a row would stay cached when a file such as ${quote(found)} changes; declare the column as \`file\`, or as \`string\` if that is intended`,
        );
    }
  }
}

/** Whether a module can read cells without naming their columns in an expression. */
function readsWholeRow(module: PipelineModule): boolean {
  const { action } = module;
  if (action.type !== 'run' && action.type !== 'steps') return true;
  let isRead = false;
  rewrittenModule(module, (context, names, rest = '') => {
    isRead ||= context === 'item' && names.length === 0 && !rest.trimStart().startsWith('[');
    return undefined;
  });
  return isRead;
}
