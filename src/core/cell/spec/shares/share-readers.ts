/** Counts the modules and items of a run that get a file on a share. */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { filesOf, filesOfParam } from '../files/files.ts';
import { filesOfRow, submittedRows } from '../lists/rows.ts';
import type { FilesRef, ModuleSpec, RunSpec } from '../types.ts';
import { parentsOf } from './publishing.ts';
import { sharePathText } from './share-path.ts';
import { selectionOf } from './share-selection.ts';

/** One use of a file, a directory or a pattern. */
interface Use {
  readonly selects: (below: string) => boolean;
  /** Is equal for the uses of one execution. It is undefined if many executions have this use. */
  readonly reader: string | undefined;
}

/** The uses of each run, by the text of their file or directory. */
const usesBySpec = new WeakMap<RunSpec, ReadonlyMap<string, readonly Use[]>>();

/**
 * Whether more than one module or item of a run gets a file, so that all must read one version.
 * @param file Its path as users write it, such as `share:lab/ref.fa`.
 */
export function hasSeveralReaders(spec: RunSpec, file: string): boolean {
  const uses = getOrCreate(usesBySpec, spec, () => usesOf(spec));
  const readers = new Set<string>();
  for (const base of [...parentsOf(file), file])
    for (const { selects, reader } of uses.get(base) ?? []) {
      if (!selects(file.slice(base.length + 1))) continue;
      if (reader === undefined) return true;
      readers.add(reader);
      if (readers.size > 1) return true;
    }
  return false;
}

function usesOf({ modules, params }: RunSpec): Map<string, Use[]> {
  const uses = new Map<string, Use[]>();
  const add = (ref: FilesRef | undefined, reader: Use['reader']): void => {
    if (ref?.share === undefined) return;
    const use = { selects: selectionOf(ref.share), reader };
    getOrCreate(uses, sharePathText(ref.share), () => []).push(use);
  };
  for (const module of modules) {
    const { name, foreach, rows } = module;
    for (const input of filesOf(module).inputs)
      if ('param' in input) add(filesOfParam(params, input.param), soleReaderOf(module));
    if (foreach?.source.type === 'param') add(filesOfParam(params, foreach.source.param), name);
    // A table was read when the run was submitted.
    if (rows !== undefined) add(filesOfParam(params, rows.param), '');
    for (const [at, row] of submittedRows(module).entries())
      for (const { ref } of filesOfRow(row)) add(ref, `${name}[${at}]`);
  }
  return uses;
}

function soleReaderOf({ name, foreach }: ModuleSpec): string | undefined {
  if (foreach === undefined) return name;
  const { source } = foreach;
  return source.type === 'list' && source.values.length === 1 ? `${name}[0]` : undefined;
}
