/** A state that was built from awkward commands survives snapshots and merges. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { awkwardRecord, type Supplier } from '../../../sim/awkward/records.ts';
import { withAwkwardData } from '../../../sim/awkward/runs.ts';
import { awkwardText } from '../../../sim/awkward/values.ts';
import type { Prng } from '../../../sim/kernel/prng.ts';
import { encodeStoredRun } from '../../../src/core/cell/occasions/stored-run.ts';
import { stateHash, toSections } from '../../../src/core/cell/snapshot/snapshot.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { NAME_LENGTH_MAX } from '../../../src/core/cell/spec/limits.ts';
import { encodeOutcome } from '../../../src/core/cell/spec/encoding/outcome-encoding.ts';
import type { Command, ResultItem, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { createCell, type CellState } from '../../../src/core/cell/state/state.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { nodeId, type CellId } from '../../../src/core/lib/ids.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { decodeCommand, encodeCommand } from '../../../src/protocol/command-codec.ts';
import { text } from '../../../src/records/shape.ts';
import { tableNames, tables } from '../../../src/records/tables.ts';
import {
  cellHooks,
  restoreImage,
  SnapshotImage,
} from '../../../src/runtime/member/snapshot-image.ts';
import { cellName, start, TestCell } from '../../core/cell/support/cells.ts';
import { handOver, successor } from '../../core/cell/support/halves.ts';
import { filesSpec, RandomLog } from '../../core/cell/support/random-log.ts';
import { byTier } from '../../support/tiers.ts';
import { anyCommand, awkwardFiles, awkwardOutcome, commandParts, forSeeds } from './parts.ts';

const SEEDS = byTier(2, 20);
const STEPS = 120;
const SNAPSHOT_EVERY = 20;
const name = text(NAME_LENGTH_MAX, 1);

/** These commands would end the cell's work, or change its level. */
const LEFT_OUT: ReadonlySet<string> = new Set(['close', 'move', 'level']);

function emptyCell(cellId: CellId): TestCell {
  const cell = new TestCell(false);
  cell.state = createCell(cellHooks);
  cell.apply({
    type: 'genesis',
    cellId,
    clusterName: 'test',
    createdAt: start,
    founder: nodeId('a'),
  });
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

function awkwardRun(random: Prng, spec: RunSpec): RunSpec {
  const modules = spec.modules.map((one) =>
    random.chance(0.3) ? { ...one, name: awkwardText(random, name) } : one,
  );
  return withAwkwardData(random, { ...spec, modules, name: awkwardText(random, name) });
}

/** Returns the next command of a log that makes progress, with awkward data. */
function nextWork(random: Prng, log: RandomLog, state: CellState): Command {
  const pick = (): number => random.int(0, 999);
  const command = log.next(state, [random.int(0, 97), pick(), pick(), pick()]);
  if (command.type === 'submit') return { ...command, spec: awkwardRun(random, command.spec) };
  if (command.type !== 'results') return command;
  const items = command.items.map(({ outcome: { ok, values, files }, ...item }): ResultItem => {
    const drawn = awkwardOutcome(random, ok);
    const outputs = {
      values: { ...drawn.values, ...values },
      ...(files && { files: { o: awkwardFiles(random) } }),
    };
    return { ...item, outcome: { ...drawn, ...outputs } };
  });
  return { ...command, items };
}

/** Returns a command of any type, which refers to runs and triggers that exist. */
function anyWrite(random: Prng, state: CellState): Command {
  const runs = [0, ...state.runs.keys()];
  const [trigger, [row] = []] = [...state.tables.triggers.rows].at(-1) ?? [];
  const numbers: Readonly<Record<string, number>> = {
    now: state.now,
    run: random.pick(runs),
    module: 0,
  };
  const texts: Readonly<Record<string, string | undefined>> = {
    name: trigger,
    row: row?.id,
    version: row?.versions[0].id,
    spec: '',
  };
  const supply: Supplier = (field, shape) => {
    if (shape.kind === 'number') return numbers[field];
    return shape.kind === 'text' ? texts[field] : commandParts(random)(field, shape);
  };
  return awkwardRecord(random, anyCommand, supply);
}

function rowWrite(random: Prng, { now }: CellState): Command {
  const key = awkwardText(random, name);
  if (random.chance(0.8)) {
    const table = random.pick(tableNames);
    const value = encodeValue(table, awkwardRecord(random, tables[table].value));
    return { type: 'put', now, table, key, row: '', value };
  }
  const {
    on: { schedule, overlap, catchUpMs },
    by,
  } = awkwardRecord(random, tables.triggers.value);
  const spec = encodeStoredRun(awkwardRun(random, filesSpec(random.int(0, 99))));
  const value = encodeValue('triggers', { on: { schedule, overlap, catchUpMs }, by, spec });
  return { type: 'trigger', action: 'put', now, wall: start, name: key, row: '', value };
}

/** Applies a command as a replica reads it. `RandomLog` also makes some that no log can hold. */
function commit(cell: TestCell, command: Command): void {
  if (LEFT_OUT.has(command.type)) return;
  let decoded: Command;
  try {
    decoded = decodeCommand(encodeCommand(command));
  } catch (error) {
    if (isSkeinError(error, 'FRAME_INVALID')) return;
    throw error;
  }
  cell.apply(decoded);
}

function awkwardCell(random: Prng, inspect?: (state: CellState) => void): TestCell {
  const cell = emptyCell(cellName);
  const log = new RandomLog(true, true);
  for (let step = 1; step <= STEPS; step++) {
    commit(cell, nextWork(random, log, cell.state));
    commit(cell, (random.chance(0.8) ? anyWrite : rowWrite)(random, cell.state));
    if (step % SNAPSHOT_EVERY === 0) inspect?.(cell.state);
  }
  return cell;
}

function checkSnapshot(state: CellState): void {
  const restored = restoreImage(
    runToCompletion((slice) => new SnapshotImage().encode(state, slice)),
  );
  assert.deepEqual(sectionsOf(restored), sectionsOf(state));
  assert.equal(stateHash(restored), stateHash(state));
}

function sectionsOf(state: CellState): unknown[] {
  const { header, runs } = toSections(state);
  return [header, ...runs.map((run) => run.encode())];
}

/** Returns the names and outcomes of all successes. A merge adjusts their times. */
function successesOf({ runs }: CellState): unknown[] {
  return [...runs.values()].flatMap(({ spec, modules }) =>
    modules.flatMap(({ outcome, template }) =>
      outcome?.ok === true
        ? [
            [
              spec.name,
              spec.params,
              spec.modules[template]!.name,
              encodeOutcome({ ...outcome, startedAt: 0 }),
            ],
          ]
        : [],
    ),
  );
}

test('a snapshot restores a state with awkward data [both]', () => {
  forSeeds(SEEDS, (random) => void awkwardCell(random, checkSnapshot));
});

test('a merge imports awkward data unchanged [both]', () => {
  let successes = 0;
  forSeeds(SEEDS, (random) => {
    const { state } = awkwardCell(random);
    const target = emptyCell(successor);
    target.now = state.now;
    handOver(state, target);
    assert.deepEqual(successesOf(target.state), successesOf(state));
    assert.deepEqual(
      new Set(target.state.tables.triggers.rows.keys()),
      new Set(state.tables.triggers.rows.keys()),
    );
    checkSnapshot(target.state);
    successes += successesOf(state).length;
  });
  assert.ok(successes >= SEEDS, `only ${successes} modules succeeded`);
});
