/** Reads the table parameters that a run's modules iterate over. It is imported only if there are any. */
import { hash } from 'node:crypto';
import path from 'node:path';
import { filesOfParam } from '../../core/cell/spec/files/files.ts';
import { sourceParam } from '../../core/cell/spec/files/source.ts';
import type { FilesRef, Json } from '../../core/cell/spec/types.ts';
import { sizeText } from '../../core/text/size.ts';
import { SkeinError } from '../../errors.ts';
import { filesIn } from '../files/source/selected-files.ts';
import { selectionOf } from '../fields/module/source.ts';
import { checkUnchanged, FilesProblem, type FoundFile } from '../files/params/find-files.ts';
import type { FoundSource } from '../files/source/find-source.ts';
import type { BlobPlace } from '../files/params/param-files.ts';
import type { ParamFiles } from '../files/params/submit-files.ts';
import type { PipelineModule } from '../model.ts';
import type { GivenParams, Params } from '../params/spec.ts';
import { quote } from '../text/problems.ts';
import type { TableSpec } from '../params/table-spec.ts';
import { readTableFile } from './read/read-table.ts';
import { TABLE_BYTES_MAX, TableProblem, type TablePreview } from './read/table.ts';
import { withRowFiles } from './row-files.ts';
import { usedColumns } from './used-columns.ts';
import { readFile } from '../disk.ts';

export interface TableSources extends GivenParams {
  readonly wanted: readonly ParamFiles[];
  readonly source: FoundSource | undefined;
  readonly place: BlobPlace | undefined;
  /** The source parameters of the run that is repeated. */
  readonly earlier: Params;
  readonly isOnlySeen: boolean;
  readonly onTable?: ((table: TablePreview) => void) | undefined;
}

export interface LoadedTable {
  readonly values: readonly Json[];
  /** The column names in the table's order. */
  readonly columns: readonly string[];
  /** The rows' uploaded files. As a source parameter, they are hidden, retained and reused by reruns. */
  readonly sources: Params;
}

/**
 * @param readers The modules that iterate over the table.
 * @returns Undefined if the run is a preview that does not have the table.
 * @throws SkeinError PARAM_INVALID
 */
export async function loadTable(
  param: string,
  spec: TableSpec,
  readers: readonly PipelineModule[],
  from: TableSources,
): Promise<LoadedTable | undefined> {
  const { params, place, isOnlySeen, onDoubt } = from;
  const ref = filesOfParam(params, param);
  if (ref === undefined) return { values: [], columns: [], sources: {} };
  const given = from.wanted.find((each) => each.param === param)?.given;
  const local = given?.from === 'found' ? given.found.files[0] : undefined;
  // The placeholder of a parameter is an empty file or an empty text.
  const used = usedColumns(readers, spec, params).filter((name) => !isOnlySeen || name !== '');
  const isOutOfReach = ref.share !== undefined && place?.shares === undefined;
  if (isOutOfReach && from.onTable !== undefined)
    onDoubt?.(
      `parameter ${quote(param)} is on a share, so its table was not read; to check it, use \`skein run --dry-run\``,
    );
  if (isOnlySeen && local === undefined && ref.size === 0) return undefined;
  const subject = `parameter ${quote(param)}: ${quote(ref.name)}`;
  try {
    const bytes = await contentOf(ref, local, place);
    if (bytes === undefined && isOnlySeen) return undefined;
    if (bytes === undefined) throw new TableProblem('cannot be read without a node');
    const table = await readTableFile(bytes, { ...spec, fileName: ref.name, used });
    for (const warning of table.warnings) onDoubt?.(`${subject} ${warning}`);
    from.onTable?.({ ...table, param, fileName: ref.name });
    const holder = sourceParam(`/table/${hash('sha256', `${param} ${ref.cid}`)}`);
    const { values, uploaded, localFiles } = await withRowFiles(table, spec, {
      place: place!,
      directory: local && path.dirname(local.file),
      share: ref.share,
      earlier: local || ref.share ? undefined : filesOfParam(from.earlier, holder),
      isOnlySeen,
    });
    if (local !== undefined) warnOfSource(new Set([local.file, ...localFiles]), readers, from);
    return {
      values,
      columns: table.columns,
      sources: uploaded ? { [holder]: { ...uploaded } } : {},
    };
  } catch (error) {
    if (!(error instanceof TableProblem || error instanceof FilesProblem)) throw error;
    const message = `${subject} ${error.message}`;
    throw new SkeinError('PARAM_INVALID', message, {
      hint: 'Correct the table, or its declaration under `params`.',
      problems: [{ param, message, hint: '' }],
    });
  }
}

async function contentOf(
  { cid, size, share }: FilesRef,
  local: FoundFile | undefined,
  place: BlobPlace | undefined,
): Promise<Uint8Array | undefined> {
  if (size > TABLE_BYTES_MAX) throw new TableProblem(`is larger than ${sizeText(TABLE_BYTES_MAX)}`);
  if (share !== undefined)
    return place?.shares?.read({ name: share.name, path: share.path }, TABLE_BYTES_MAX);
  if (local === undefined) return place?.bytes?.(cid);
  const bytes = await readFile(local.file);
  await checkUnchanged(local, bytes.length);
  return bytes;
}

function warnOfSource(
  files: ReadonlySet<string>,
  readers: readonly PipelineModule[],
  from: TableSources,
): void {
  for (const module of readers) {
    const selection = module.cache ? selectionOf(module) : undefined;
    const found = selection && filesIn(selection, from).find(({ file }) => files.has(file));
    if (found)
      from.onDoubt?.(
        `module ${quote(module.name)}: \`source\` includes ${quote(found.path)}, so a change to one row makes all rows run again; leave the table and its files out of \`source\``,
      );
  }
}
