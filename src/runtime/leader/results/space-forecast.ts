/**
 * Warns once if the results of a list that cannot stream seem too large for the nodes. Later items
 * may be smaller, so the forecast never changes what runs.
 */
import { sentence } from '../../../core/cell/spec/sentences.ts';
import type { ResultItem } from '../../../core/cell/spec/types.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../../../core/cell/state/state.ts';
import { hasReceiver } from '../../../core/cell/streams/receivers.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { totalSize } from '../../../core/lib/total-size.ts';
import { sizeText } from '../../../core/text/size.ts';
import { capacityOf, type NodeSpace } from './out-of-space.ts';

/** The number of results from which the others are predicted. */
const SAMPLED_RESULTS = 3;

export class SpaceForecast {
  /** The sizes of the first results of each `foreach` module. */
  readonly #sizes = new WeakMap<ModuleRecord, number[]>();

  /** Returns the result to record, which has the warning if one is due. */
  annotate(state: CellState, item: ResultItem, nodes: () => Iterable<NodeSpace>): ResultItem {
    const { ok, files, remark } = item.outcome;
    const module = ok && files !== undefined ? moduleAt(state, item.run, item.module) : undefined;
    if (module === undefined || module.item === -1 || module.phase !== 'claimed') return item;
    const { run, template } = module;
    const sizes = getOrCreate(this.#sizes, run.modules[template]!, () => []);
    if (sizes.length >= SAMPLED_RESULTS) return item;
    if (sizes.push(totalSize(Object.values(files!))) < SAMPLED_RESULTS || hasReceiver(module))
      return item;
    const expected = Math.min(...sizes) * (run.expansions.get(template)?.count ?? 0);
    const capacity = [...nodes()].reduce((sum, node) => sum + (capacityOf(node) || Infinity), 0);
    if (expected <= capacity) return item;
    const values = { expected: sizeText(expected), capacity: sizeText(capacity) };
    const warning = sentence('warning', { warning: sentence('resultsMayNotFit', values) });
    const outcome = { ...item.outcome, remark: [warning, remark ?? []].flat().join('; ') };
    return { ...item, outcome };
  }
}
