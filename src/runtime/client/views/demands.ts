/**
 * Deduplicates the placement requirements of a run's modules. Thousands of modules share a handful
 * of requirements.
 */
import { specOf } from '../../../core/cell/state/accessors.ts';
import { MILLI } from '../../../core/cell/spec/matching.ts';
import { sessionFits } from '../../../core/cell/state/scheduling/node-capacity.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { RunTable } from '../../api.ts';

type Demand = NonNullable<RunTable['demands']>[number];

export class Demands {
  readonly list: Demand[] = [];
  readonly #state: CellState;
  readonly #nodeOf: (node: NodeId) => number;
  readonly #positions = new Map<string, number>();

  /** @param nodeOf Maps a node ID to its index in `RunTable.nodes`. */
  constructor(state: CellState, nodeOf: (node: NodeId) => number) {
    this.#state = state;
    this.#nodeOf = nodeOf;
  }

  /**
   * Returns the index of the module's requirements in `list`; -1 if it can run on any node, needs
   * one slot and is not effectful.
   */
  of(module: ModuleRecord): number {
    const { requirement } = module;
    const { effectful } = specOf(module);
    const key = `${effectful} ${requirement.key}`;
    const known = this.#positions.get(key);
    if (known !== undefined) return known;
    const slots = requirement.milliCpu / MILLI;
    const sessions = [...this.#state.sessions.values()];
    const fitting = sessions.filter((session) => sessionFits(session, requirement));
    const isAnywhere = fitting.length === sessions.length;
    const position =
      isAnywhere && slots === 1 && !effectful
        ? -1
        : this.list.push({
            slots,
            effectful,
            nodes: isAnywhere ? null : fitting.map(({ nodeId }) => this.#nodeOf(nodeId)),
          }) - 1;
    this.#positions.set(key, position);
    return position;
  }
}
