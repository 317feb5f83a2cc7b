/**
 * What the loss of a node would do to the work of a cell, as the log knows it: what begins again, what waits, what has to be
 * made once more since only that node has its files, and what nobody else could execute.
 */
import { liveFences, specOf } from '../../cell/state/accessors.ts';
import { areFilesMissed, presentHolders, takenFiles } from '../../cell/state/copies.ts';
import { listedFile, producersOf } from '../../cell/state/foreach.ts';
import type { Requirement } from '../../cell/spec/matching.ts';
import { sessionFits } from '../../cell/state/node-capacity.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../cell/state/state.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { Slice } from '../../lib/slice.ts';
import { moduleLabel } from './format.ts';
import { NAMES_SHOWN_MAX } from '../limits.ts';

/** Some modules: how many there are, and the first of them as `ab3d/encode`. */
export interface Affected {
  readonly count: number;
  readonly modules: readonly string[];
  /** Of their files. */
  readonly bytes: number;
}

export interface WorkLoss {
  /** Executed there: they begin again on other nodes. */
  readonly restarted: Affected;
  /** The same, but nobody else begins before it is certain that they have stopped there. */
  readonly effectful: Affected;
  /** Done, and done once more, since their files are nowhere else and still needed. */
  readonly remade: Affected;
  /** Done and effectful, with files that are nowhere else and still needed: their runs fail. */
  readonly failing: Affected;
  /** Of finished runs: their files are nowhere else. */
  readonly gone: Affected;
  /** Not done, and only this node has what they require: they wait for it. */
  readonly stranded: Affected;
}

/** Steps (`Slice`) for a module of which it is asked who takes its files. */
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

/** Each module is looked at once or twice, and each need once. */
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
    // A second copy of it goes on elsewhere.
    if (liveFences(module).length > 1) continue;
    if (!isStranded(module.requirement))
      (specOf(module).effectful ? loss.effectful : loss.restarted).add(module);
    const others = begun.get(module.run);
    if (others === undefined) begun.set(module.run, [module]);
    else others.push(module);
  }
  for (const run of state.runs.values()) {
    const isOver = isRunFinal(run.phase);
    const lost: ModuleRecord[] = [];
    for (const module of run.modules) {
      if (slice.spent(1)) yield undefined;
      if (isOnlyOn(state, module, node)) lost.push(module);
      if (!isOver && !isFinal(module.phase) && isStranded(module.requirement))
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

/** Whether this node could take what no other could. */
function onlyFor(state: CellState, node: NodeId): (requirement: Requirement) => boolean {
  const known = new Map<string, boolean>();
  const sessions = [...state.sessions.values()];
  return (requirement) => {
    let isOnly = known.get(requirement.key);
    if (isOnly === undefined) {
      const fitting = sessions.filter((session) => sessionFits(session, requirement));
      isOnly = fitting.length === 1 && fitting[0]!.nodeId === node;
      known.set(requirement.key, isOnly);
    }
    return isOnly;
  };
}

/** Whoever runs again takes its inputs again: so what made those may have to run again as well. */
function* remade(
  run: RunRecord,
  lost: readonly ModuleRecord[],
  begun: readonly ModuleRecord[],
  slice: Slice,
): Generator<undefined, ReadonlySet<ModuleRecord>> {
  const isLost = new Set(lost);
  const again = new Set<ModuleRecord>();
  /** By module of the pipeline: all items of one have the same takers. */
  const missed = new Map<number, boolean>();
  for (const module of lost) {
    let isMissed = missed.get(module.template);
    if (isMissed === undefined) {
      missed.set(module.template, (isMissed = areFilesMissed(module)));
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
    if (!looked.has(module.template)) {
      looked.add(module.template);
      for (const input of takenFiles(specOf(module)))
        if (module.item === -1 || specOf(module).foreach?.source !== input)
          for (const source of producersOf(run, input.module)) sources.push(source);
    }
    for (const source of sources) {
      if (!isLost.has(source) || again.has(source)) continue;
      again.add(source);
      queue.push(source);
    }
  }
  return again;
}
