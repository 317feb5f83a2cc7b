/** Finds the images that earlier runs used for a name, which an offline node may have taken away. */
import type { CellState } from '../../core/cell/state/state.ts';

/** The number of most recent images that an answer lists. */
const USES_MAX = 16;

type ImageUse = { readonly id: string; readonly run: string; readonly submittedAt: number };

export type ImageHistory = {
  /** The last run with each image, newest first. */
  readonly uses: readonly ImageUse[];
  /** The names of the known nodes that did not answer the lookup. */
  readonly absent: readonly string[];
  /** Those of them that have not been removed from the cluster. */
  readonly offline: readonly string[];
};

type HistoryQuery = {
  readonly name: string;
  readonly arch: string;
  readonly answered: readonly string[];
};

/** Reports undefined if the cluster's state is not available. */
export type ReadHistory = (
  query: HistoryQuery,
  done: (history: ImageHistory | undefined) => void,
) => void;

/** Answers the query `imageHistory`. */
export function imageHistory(
  state: CellState,
  { name, arch, answered }: HistoryQuery,
): ImageHistory {
  const present = new Set(answered);
  const silent = [...state.nodeNames].filter(([node]) => !present.has(node));
  const absent = silent.map(([, title]) => title);
  const offline = silent.flatMap(([node, title]) =>
    state.tables.nodes.rows.has(node) ? title : [],
  );
  if (absent.length === 0) return { uses: [], absent, offline };
  const uses = new Map<string, ImageUse>();
  for (const { images, shortId: run, submittedAt, rerunOf } of state.runs.values()) {
    const id = images.find((image) => image.name === name && image.arch === arch)?.id;
    // A rerun may have inherited an old image.
    if (id !== undefined && (rerunOf === 0 || !uses.has(id)))
      uses.set(id, { id, run, submittedAt });
  }
  const newestFirst = [...uses.values()].sort((a, b) => b.submittedAt - a.submittedAt);
  return { uses: newestFirst.slice(0, USES_MAX), absent, offline };
}
