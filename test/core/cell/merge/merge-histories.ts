/** Enumerates the short histories that one side of a partition can give a run. */
import { isFinal, isRunFinal, type RunRecord } from '../../../../src/core/cell/state/state.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { cellId, nodeId } from '../../../../src/core/lib/ids.ts';
import { cellName, failed, succeeded, TestCell } from '../support/cells.ts';
import { copyOf, goOn } from '../support/halves.ts';

export interface Family {
  readonly modules: readonly ModuleSpec[];
  /** The steps to choose from: `VERB` for the run, or `VERB MODULE` with the module's index. */
  readonly steps: readonly string[];
  readonly stepsMax: number;
  /** The steps that precede the partition. */
  readonly before?: readonly string[];
}

export interface Side {
  readonly history: readonly string[];
  readonly cell: TestCell;
}

const NODES = ['a', 'b', 'c'];

/** Applies one step, and returns whether it was possible. */
export function perform(cell: TestCell, record: RunRecord, node: string, step: string): boolean {
  const [verb, index] = step.split(' ');
  const run = record.number;
  const write = `${node}${cell.index}`;
  cell.now += 10;
  if (verb === 'remove') return cell.refusal({ type: 'remove', run, write }) === '';
  if (isRunFinal(record.phase)) return false;
  if (verb === 'cancel')
    return (
      record.flow?.ending?.cancelled !== true &&
      cell.refusal({ type: 'cancel', run, reason: 'unwanted', write }) === ''
    );
  if (verb === 'pause' || verb === 'resume') {
    const on = verb === 'pause';
    if (on === (record.paused !== null)) return false;
    return cell.refusal({ type: 'runPause', run, on, reason: '', write }) === '';
  }
  const module = record.modules[Number(index)];
  if (module === undefined || isFinal(module.phase) || module.session !== 0) return false;
  if (verb === 'approve' || verb === 'reject') {
    const { name } = record.spec.modules[module.template]!;
    cell.apply({ type: 'waits', runs: [run] });
    return cell.refusal({ type: 'answer', run, verb, name, values: {}, by: node }) === '';
  }
  const fence = cell.claim(run, module.index, cell.state.sessionOfNode.get(nodeId(node))!);
  if (fence === 0 || verb === 'start') return fence !== 0;
  // `differ` is a success with other outputs.
  const list = verb === 'differ' ? ['y'] : ['x'];
  const outcome = verb === 'fail' ? failed() : succeeded({ list });
  cell.result(run, module.index, fence, outcome, { generation: module.generation });
  return true;
}

/** Returns a side just after the partition. Each has fenced the others, so effects can run. */
function partitioned({ modules, before = [] }: Family, isShared: boolean, place: number): TestCell {
  let cell = new TestCell();
  const submit = (node: string): void => {
    const run = cell.submit(modules, 'key');
    for (const step of before) perform(cell, cell.state.runs.get(run)!, node, step);
  };
  cell.apply({ type: 'level', level: LEVEL });
  for (const node of NODES) cell.open(node);
  if (isShared) submit('a');
  if (place > 0) {
    goOn(cell, [], { agreed: cell.index, name: cellId(String(place).repeat(32)) });
    cell = copyOf(cell);
    cell.apply({ type: 'rival', cell: cellName, to: 'gone' });
  }
  if (!isShared) submit(NODES[place]!);
  return cell;
}

/**
 * Returns every history of one side, except those that only reorder the steps of another.
 * @param isShared Whether the run precedes the partition. Otherwise each side accepts its key.
 */
export function sidesOf(family: Family, isShared: boolean, place: number): Side[] {
  const sides = new Map<string, Side>();
  sides.set('', { history: [], cell: partitioned(family, isShared, place) });
  for (const side of sides.values()) {
    if (side.history.length === family.stepsMax) continue;
    for (const step of family.steps) {
      const cell = copyOf(side.cell);
      const [run] = cell.state.runs.values();
      if (run === undefined || !perform(cell, run, NODES[place]!, step)) continue;
      const history = [...side.history, step];
      const key = [...history.toSorted(), run.phase, ...run.modules.map((one) => one.phase)].join();
      if (!sides.has(key)) sides.set(key, { history, cell });
    }
  }
  return [...sides.values()];
}
