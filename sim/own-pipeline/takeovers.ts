/** Watches a simulated cluster for takeovers and merges, and for the modules that wait for them. */
import { absentNodes } from '../../src/core/cell/rules/partitions/diverged-cells.ts';
import { moduleName } from '../../src/core/cell/state/accessors.ts';
import { yieldProblem } from '../../src/core/cell/state/lineage/remote-executions.ts';
import type { CellState, ModuleRecord } from '../../src/core/cell/state/state.ts';
import type { CellId } from '../../src/core/lib/ids.ts';
import { admissionReasons } from '../../src/core/plan/explain/reasons.ts';
import { pluralize } from '../../src/core/text/count.ts';
import { formatList } from '../../src/core/text/list.ts';
import type { Applied } from '../checkers/checker.ts';
import type { Cluster } from '../cluster.ts';

const NAMES_MAX = 3;

export interface TakeoverEvent {
  readonly kind: 'takeover' | 'merge' | 'waiting';
  /** A clause that begins with the name of a node or a module, without a full stop. */
  readonly text: string;
}

export class TakeoverWatcher {
  readonly #cluster: Cluster;
  readonly #report: (event: TakeoverEvent) => void;
  /** The name of the latest leader of each cell that has not merged into another. */
  readonly #leaders = new Map<CellId, string>();
  readonly #closed = new Set<CellId>();
  /** The modules that were reported as waiting, by cell, run and position. */
  readonly #waiting = new Set<string>();

  constructor(cluster: Cluster, report: (event: TakeoverEvent) => void) {
    this.#cluster = cluster;
    this.#report = report;
  }

  start(): void {
    const cluster = this.#cluster;
    for (const { name, replica } of cluster.nodes)
      if (replica?.raft.role === 'leader') this.#leaders.set(replica.cell, name);
    cluster.checkers.watch({ applied: (applied) => this.#applied(applied) });
  }

  #applied({ node, cell, events, first, inherited = [] }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined || this.#closed.has(cell)) return;
    if (!this.#leaders.has(cell) && state.lineage.former.length > 0)
      this.#tookOver(node.name, state);
    // The leader is the first to apply an entry.
    this.#leaders.set(cell, node.name);
    if (state.closedFor !== '') return this.#merged(cell, state.closedFor);
    if (state.lineage.divergedCells.size === 0) return;
    const changed = events.flatMap((event) =>
      event.type === 'module' ? (state.runs.get(event.run)?.modules[event.module] ?? []) : [],
    );
    this.#findWaiting(cell, state, [...changed, ...inherited.flatMap(({ modules }) => modules)]);
  }

  #tookOver(name: string, state: CellState): void {
    const yields = [...state.lineage.divergedCells.values()].some((other) => other.yields);
    const absent = this.#absent(state);
    const without = absent.length === 0 ? '' : ` without ${formatList(absent)}`;
    const runs = yields ? 'leaves unfinished runs to the other side' : 'continues all runs';
    this.#report({ kind: 'takeover', text: `${name} takes over${without}, and ${runs}` });
  }

  #merged(source: CellId, target: CellId): void {
    const into = this.#leaders.get(target);
    const side = into === undefined ? 'the other side' : `the side of ${into}`;
    this.#report({
      kind: 'merge',
      text: `${this.#leaders.get(source)} merges its runs into ${side}, and stops leading`,
    });
    this.#closed.add(source);
  }

  #findWaiting(cell: CellId, state: CellState, modules: readonly ModuleRecord[]): void {
    const absent = this.#absent(state);
    if (absent.length === 0) return;
    const keyOf = ({ run, index }: ModuleRecord): string => `${cell} ${run.number} ${index}`;
    const held = [...new Set(modules)].filter(
      (module) =>
        module.phase === 'ready' &&
        !this.#waiting.has(keyOf(module)) &&
        yieldProblem(state, module.run) === '' &&
        admissionReasons(state, module, state.now).some(({ code }) => code === 'apart'),
    );
    if (held.length === 0) return;
    for (const module of held) this.#waiting.add(keyOf(module));
    const { length } = held;
    const names = formatList(held.map(moduleName), { max: NAMES_MAX });
    const nodes = formatList(absent);
    this.#report({
      kind: 'waiting',
      text: `${names} ${pluralize(length, 'waits', 'wait')} for ${nodes}, which may still be running ${pluralize(length, 'it', 'them')}: an effectful or limited module must never run on both sides. If ${absent[0]} is off, \`skein node vouch ${absent[0]}\` confirms it`,
    });
  }

  #absent(state: CellState): string[] {
    const ids = absentNodes(state);
    return this.#cluster.nodes.filter(({ id }) => ids.includes(id)).map(({ name }) => name);
  }
}
