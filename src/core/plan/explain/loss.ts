/**
 * Computes from the log how the failure of a node would affect the work of a cell: which modules
 * restart or wait, which must run again because only that node has their artifacts, and which
 * cannot run anywhere else.
 */
import { liveFences, specOf } from '../../cell/state/accessors.ts';
import { mustRebuildIfLost, presentHolders, consumedFiles } from '../../cell/state/files/copies.ts';
import { listedFile } from '../../cell/state/foreach.ts';
import type { Requirement } from '../../cell/spec/matching.ts';
import { sessionFits } from '../../cell/state/scheduling/node-capacity.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../cell/state/state.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { Slice } from '../../lib/slice.ts';
import { moduleLabel } from './format.ts';
import { NAMES_SHOWN_MAX } from '../limits.ts';
import { isQueued } from '../../cell/state/scheduling/queued-ahead.ts';
import { producersFor, isRowNeed } from '../../cell/state/lists/same-row.ts';

/** A set of modules: their count, and labels such as `ab3d/encode` for the first few. */
export interface Affected {
  readonly count: number;
  readonly modules: readonly string[];
  /** Total size of the artifacts of these modules. */
  readonly bytes: number;
}

export interface WorkLoss {
  /** Modules running on the node, which would restart on other nodes. */
  readonly restarted: Affected;
  /**
   * Effectful modules running on the node. They restart elsewhere only once it is certain that they
   * have stopped on this node.
   */
  readonly effectful: Affected;
  /**
   * Finished modules that would run again because their artifacts are still needed and have no
   * other copy.
   */
  readonly remade: Affected;
  /**
   * Finished effectful modules whose artifacts are still needed and have no other copy. Their runs
   * would fail.
   */
  readonly failing: Affected;
  /** Modules of finished runs whose artifacts have no other copy. */
  readonly gone: Affected;
  /** Unfinished modules that no other node can run. They would wait for this node to return. */
  readonly stranded: Affected;
}

/** Finding the consumers of one module's artifacts costs 10 steps of the `Slice` work budget. */
const FILE_STEPS = 10;

class Tally implements Affected {
  count = 0;
  bytes = 0;
  readonly modules: string[] = [];

  add(module: ModuleRecord): void {
    this.count++;
    this.bytes += bytesOf(module);
    if (this.modules.length < NAMES_SHOWN_MAX) this.modules.push(moduleLabel(module));
  }
}

function bytesOf({ outcome }: ModuleRecord): number {
  return Object.values(outcome?.files ?? {}).reduce((sum, { size }) => sum + size, 0);
}

/**
 * Computes the impact of losing `node`. Each module is visited at most twice and each dependency
 * once.
 */
export function* workLoss(
  state: CellState,
  node: NodeId,
  slice: Slice,
): Generator<undefined, WorkLoss> {
  const loss = {
    restarted: new Tally(),
    effectful: new Tally(),
    remade: new Tally(),
    failing: new Tally(),
    gone: new Tally(),
    stranded: new Tally(),
  };
  const begun = new Map<RunRecord, ModuleRecord[]>();
  const session = state.sessions.get(state.sessionOfNode.get(node) ?? 0);
  const isStranded = onlyFor(state, node);
  for (const module of session?.claims.values() ?? []) {
    // A hedged module also runs on a second node, so it survives the loss of this one.
    if (liveFences(module).length > 1) continue;
    if (!isStranded(module.requirement) && !isQueued(module))
      (specOf(module).effectful ? loss.effectful : loss.restarted).add(module);
    getOrCreate(begun, module.run, () => []).push(module);
  }
  for (const run of state.runs.values()) {
    const isOver = isRunFinal(run.phase);
    const lost: ModuleRecord[] = [];
    for (const module of run.modules) {
      if (slice.spent(1)) yield undefined;
      if (isOnlyOn(state, module, node)) lost.push(module);
      // A `foreach` module is not counted beside its items.
      const hasItems = (run.expansions.get(module.index)?.count ?? 0) > 0;
      if (!isOver && !hasItems && !isFinal(module.phase) && isStranded(module.requirement))
        loss.stranded.add(module);
    }
    if (isOver) for (const module of lost) loss.gone.add(module);
    else if (lost.length > 0)
      for (const module of yield* remade(run, lost, begun.get(run) ?? [], slice))
        (specOf(module).effectful ? loss.failing : loss.remade).add(module);
  }
  return loss;
}

function isOnlyOn(state: CellState, module: ModuleRecord, node: NodeId): boolean {
  if (module.phase !== 'succeeded' || module.outcome?.files === undefined) return false;
  const holders = presentHolders(state, module);
  return holders.length === 1 && holders[0] === node;
}

/** Returns a function that tests whether `node` is the only node that meets a requirement. */
function onlyFor(state: CellState, node: NodeId): (requirement: Requirement) => boolean {
  const known = new Map<string, boolean>();
  const sessions = [...state.sessions.values()];
  return (requirement) =>
    getOrCreate(known, requirement.key, () => {
      const fitting = sessions.filter((session) => sessionFits(session, requirement));
      return fitting.length === 1 && fitting[0]!.nodeId === node;
    });
}

/**
 * Returns the modules in `lost` that would have to run again. This is transitive: a module that
 * runs again needs its inputs again, so their producers may have to run again too.
 */
function* remade(
  run: RunRecord,
  lost: readonly ModuleRecord[],
  begun: readonly ModuleRecord[],
  slice: Slice,
): Generator<undefined, ReadonlySet<ModuleRecord>> {
  const isLost = new Set(lost);
  const again = new Set<ModuleRecord>();
  /**
   * Whether a module's artifacts would have to be rebuilt, by its position in the pipeline. All
   * items of a `foreach` share one entry, because they have the same consumers.
   */
  const missed = new Map<number, boolean>();
  for (const module of lost) {
    let isMissed = missed.get(module.template);
    if (isMissed === undefined) {
      missed.set(module.template, (isMissed = mustRebuildIfLost(module)));
      if (slice.spent(FILE_STEPS)) yield undefined;
    }
    if (isMissed || run.unconfirmed.has(module.index)) again.add(module);
  }
  const looked = new Set<number>();
  const queue = [...again, ...begun];
  for (const module of queue) {
    if (slice.spent(FILE_STEPS)) yield undefined;
    const listed = module.item === -1 ? undefined : listedFile(module)?.producer;
    const sources = listed === undefined ? [] : [listed];
    const isFirst = !looked.has(module.template);
    looked.add(module.template);
    for (const input of consumedFiles(specOf(module))) {
      if (!isFirst && !isRowNeed(module, input.module)) continue;
      if (module.item === -1 || specOf(module).foreach?.source !== input)
        for (const source of producersFor(module, input.module)) sources.push(source);
    }
    for (const source of sources) {
      if (!isLost.has(source) || again.has(source)) continue;
      again.add(source);
      queue.push(source);
    }
  }
  return again;
}
