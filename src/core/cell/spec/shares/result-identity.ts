/** Identifies the files of one output across runs, so that those of an earlier result can be found. */
import { isComputed, isVariable } from '../../../lib/paths/output-pattern.ts';
import type { ModuleSpec } from '../types.ts';

/**
 * What happens to the files that an earlier result had, and the new one lacks. The default, `warn`,
 * moves them away if that is certain to be right (`src/io/results/leftovers/result-record.ts`).
 */
export const leftoverActions = ['warn', 'remove', 'keep'] as const;
export type LeftoverAction = (typeof leftoverActions)[number];

export interface ResultIdentity {
  /** Names the pipeline and the module. */
  readonly owner: string;
  /** Names the output and the item. It is null if the item is unknown or the result is incomplete. */
  readonly name: string | null;
  /**
   * An equal name is not enough, because the items of two lists can have one name, and a parameter
   * can select the output's path. An equal key is, and so is a file at the same path.
   */
  readonly key?: string | undefined;
  /** If the output's path has expressions, the depth from which a directory holds only this result. */
  readonly depth?: number | undefined;
}

const EXPRESSIONS = /\$\{\{(?:'[^']*'|[^'])*?\}\}/g;
const ITEM_EXPRESSIONS = /\$\{\{\s*item\s*\}\}/g;
/** Stands for an expression, whose own text may contain slashes. */
const EXPRESSION_MARK = '${{}}';

/** Returns a function that gives the identity of an output, by the name of its item or ''. */
export function resultIdentities(
  pipeline: string,
  { name: module, foreach }: Pick<ModuleSpec, 'name' | 'foreach'>,
  { name: output, pattern }: { readonly name: string; readonly pattern: string },
): (item: string) => ResultIdentity {
  const owner = JSON.stringify([pipeline, module]);
  const values = foreach?.source.type === 'list' ? foreach.source.values : [];
  const wholeValues = new Set(values.filter((value) => typeof value !== 'object').map(String));
  const hasFixedPath = !isComputed(pattern.replaceAll(ITEM_EXPRESSIONS, ''));
  const depth = computedDepth(pattern);
  return (item) => {
    if (foreach !== undefined && item === '') return { owner, name: null };
    const isExact = hasFixedPath && (foreach === undefined || wholeValues.has(item));
    return { owner, name: `${output} ${item}`, key: isExact ? pattern : undefined, depth };
  };
}

/** Counts the components of a saved path up to the last one that an expression decides. */
function computedDepth(pattern: string): number | undefined {
  const parts = pattern.replaceAll(EXPRESSIONS, () => EXPRESSION_MARK).split('/');
  const last = parts.findLastIndex(isComputed);
  return last === -1 ? undefined : last - parts.findIndex(isVariable) + 1;
}

/** The files of an output in a destination. */
export interface SavedResult extends ResultIdentity {
  readonly files: readonly SavedFile[];
}

/**
 * The path is below the destination. The version is a CID, or for a symlink its target. A record
 * also lists what remains of earlier results of the same output, and gives the files that were
 * saved together one `generation`.
 */
export type SavedFile = readonly [path: string, version: string, generation?: string];
