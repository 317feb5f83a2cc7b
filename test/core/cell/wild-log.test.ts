/** Random logs with all that the slow model does not know of: lists of files, cached results, checkpoints, runs that are run again. */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import * as fc from 'fast-check';
import { apply } from '../../../src/core/cell/cell.ts';
import { withLookups } from '../../../src/core/cell/lookups/lookups.ts';
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import { inputsHashOf } from '../../../src/core/cell/state/inputs.ts';
import { fromSections, stateHash, toSections } from '../../../src/core/cell/snapshot/snapshot.ts';
import {
  createCell,
  isRunFinal,
  type CellState,
  type ModuleRecord,
} from '../../../src/core/cell/state/state.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { PatchedBytes, wholeBytes } from '../../../src/core/lib/patched-bytes.ts';
import { cellName, hooks, start } from './support/cells.ts';
import { Invariants } from './support/invariants.ts';
import { RandomLog, steps, type Step } from './support/random-log.ts';

/** Commands from one restored snapshot to the next. */
const RESTORED_EVERY = 20;

function restored(state: CellState): CellState {
  const { header, runs } = toSections(state);
  return fromSections(
    header,
    runs.map(({ encode: plain }) => plain()),
    hooks,
  );
}

/** All that a cell knows, derived or not, as values: modules and sessions that others refer to are named. */
function everything(state: CellState): unknown {
  const plain = (value: unknown): unknown => {
    // Whether bytes are held as a patch depends on which runs a replica has seen before.
    if (value instanceof PatchedBytes) return plain(wholeBytes(value));
    if (value instanceof Map)
      return [...value]
        .map(([key, item]) => [plain(key), plain(item)])
        .toSorted(([a], [b]) => (String(a) < String(b) ? -1 : 1));
    if (value instanceof Set) return [...value].map(String).toSorted();
    if (value instanceof WeakMap || typeof value === 'function') return undefined;
    if (Array.isArray(value)) return value.map(plain);
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
    if ('inputsHash' in value && 'template' in value) {
      // Computed when somebody asks; and of a run that has ended nobody asks what its modules required.
      const {
        run,
        inputsHash: _hash,
        valuesDigest: _digest,
        requirement,
        ...record
      } = value as ModuleRecord;
      return {
        ...(plainOf(record) as object),
        run: run.number,
        requirement: run.summary ? '' : requirement.key,
      };
    }
    // A combined row is encoded only on demand, and a restored one is decoded only on demand.
    if ('replaced' in value && 'count' in value && 'value' in value) {
      const { combined: _combined, table: _table, ...fields } = value as Record<string, unknown>;
      return plainOf({ ...fields, id: Reflect.get(value, 'id'), value: value.value });
    }
    if ('first' in value && 'failed' in value) return plainOf({ ...value, limits: [] });
    return plainOf(value);
  };
  const plainOf = (value: object): unknown =>
    Object.fromEntries(Object.entries(value).map(([key, item]) => [key, plain(item)]));
  const { hooks: _hooks, runHashes: _hashes, sessions, ...rest } = state;
  return plain({
    ...rest,
    sessions: [...sessions.values()].map(({ fitsMemo: _memo, claims, ...session }) => ({
      ...session,
      claims: new Map(
        [...claims].map(([fence, { run, index }]) => [fence, `${run.number}/${index}`]),
      ),
    })),
  });
}

/** Of all modules of runs that live: a leader asks for them all the time, others only when a result comes. Both must come to the same. */
function inputs(state: CellState): string[] {
  return [...state.runs.values()]
    .filter(({ phase }) => !isRunFinal(phase))
    .flatMap(({ number, modules }) =>
      modules.map(({ index }) => `${number}/${index} ${inputsHashOf(state, number, index)}`),
    );
}

/** Beside the cell goes one that was restored a while ago: it answers alike, and comes to the same. */
function follow(
  list: readonly Step[],
  count: (what: string) => void,
  conditions: boolean,
  level: number,
): void {
  const state = createCell(hooks);
  apply(state, 1, {
    type: 'genesis',
    cellId: cellName,
    clusterName: 'test',
    createdAt: start,
    founder: nodeId('a'),
  });
  apply(state, 2, { type: 'level', now: start, level });
  let other = restored(state);
  const log = new RandomLog(true, true, true, conditions);
  const invariants = new Invariants();
  for (const [i, step] of list.entries()) {
    const command = withLookups(state, log.next(state, step));
    const answer = apply(state, i + 3, command);
    assert.equal(
      JSON.stringify(apply(other, i + 3, command)),
      JSON.stringify(answer),
      JSON.stringify(command),
    );
    invariants.check(state);
    const asked = inputs(state);
    if (command.type === 'invalidate')
      assert.deepEqual(inputs(restored(state)), asked, `inputs after ${JSON.stringify(command)}`);
    for (const event of answer.events) {
      if (event.type === 'module' && event.note.startsWith('cached'))
        count(`taken over by ${command.type}`);
      else if (event.type === 'module' && event.note.startsWith('runs again')) count('made again');
      else if (event.type === 'runFinal') count(`ended by ${command.type}`);
      else if (event.type === 'checkpointed') count('checkpointed');
      else if (event.type === 'expanded') count(`expanded by ${command.type}`);
    }
    if (i % RESTORED_EVERY !== 0) continue;
    assert.equal(stateHash(other), stateHash(state));
    other = restored(state);
    assert.deepEqual(
      everything(other),
      everything(state),
      `restored after ${JSON.stringify(command)}`,
    );
  }
}

for (const [conditions, level, title] of [
  [false, LEVEL_MIN, ''],
  [true, LEVEL, ', with conditions'],
] as const)
  test(`S15: a restored cell matches the original through reuse, rebuilds and reruns${title} [full]`, () => {
    const seen = new Map<string, number>();
    const count = (what: string): unknown => seen.set(what, (seen.get(what) ?? 0) + 1);
    fc.assert(
      fc.property(steps(200), (list) => follow(list, count, conditions, level)),
      { numRuns: 120, seed: level === LEVEL_MIN ? 3 : 5 },
    );
    const rare = [
      'taken over by rerun',
      'taken over by reuse',
      'taken over by claimBatch',
      'ended by holders',
      'made again',
      'checkpointed',
      'expanded by rerun',
      'expanded by results',
      'expanded by submit',
    ];
    for (const what of rare)
      assert.ok((seen.get(what) ?? 0) > 0, `${what}: ${seen.get(what) ?? 0} times`);
  });
