/** Finds the images that earlier runs used for a name, which an offline node may have taken away. */
import type { Json } from '../../core/cell/spec/types.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { StateReader } from './pinned.ts';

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

/** Answers the query `imageHistory`, whose argument is a `HistoryQuery`. */
export function imageHistory(state: CellState, argument: Json): ImageHistory {
  const { name, arch, answered } = (argument ?? {}) as Readonly<Record<string, Json>>;
  const present = new Set<unknown>(Array.isArray(answered) ? answered : []);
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

/** A node that does not store the log asks the leader. */
export function historyReader(node: StateReader): ReadHistory {
  return (query, done) => {
    if (node.replica !== undefined) return done(imageHistory(node.replica.state, query));
    node.read('imageHistory', query, false, (_error, answer) => {
      const history = (answer ?? undefined) as ImageHistory | undefined;
      const lists = [history?.uses, history?.absent, history?.offline];
      done(lists.every((list) => Array.isArray(list)) ? history : undefined);
    });
  };
}
