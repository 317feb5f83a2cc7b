import { strict as assert } from 'node:assert';
import test from 'node:test';
import * as fc from 'fast-check';
import { apply } from '../../../../src/core/cell/cell.ts';
import { LEVEL, LEVEL_MIN } from '../../../../src/core/cell/spec/level.ts';
import {
  fromPieces,
  fromSections,
  stateHash,
  toSections,
} from '../../../../src/core/cell/snapshot/snapshot.ts';
import { createCell, type CellState } from '../../../../src/core/cell/state/state.ts';
import type { Command } from '../../../../src/core/cell/spec/types.ts';
import type { EncodedValue } from '../../../../src/core/lib/encoded-value.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { isSkeinError } from '../../../../src/errors.ts';
import { TestCell, cellName, failed, hooks, module, start, succeeded } from '../support/cells.ts';
import { Invariants } from '../support/invariants.ts';
import { RandomLog, steps, type Step } from '../support/random-log.ts';

function levelFor({ length }: readonly unknown[]): number {
  return length % 2 === 0 ? LEVEL_MIN : LEVEL;
}

function founded(level = LEVEL): CellState {
  const state = createCell(hooks);
  state.level = level;
  apply(state, 1, {
    type: 'genesis',
    cellId: cellName,
    clusterName: 'test',
    createdAt: start,
    founder: nodeId('a'),
  });
  return state;
}

/** What a codec does to a plain form: a deep copy. */
function copied(plain: EncodedValue): EncodedValue {
  return structuredClone<EncodedValue>(plain);
}

function restored(state: CellState): CellState {
  const { header, runs } = toSections(state);
  return fromSections(copied(header), runs.map((run) => copied(run.encode())).toReversed(), hooks);
}

/** Applies a random log and returns it, so that it can be replayed. */
function play(
  state: CellState,
  list: readonly Step[],
  onApplied: (index: number, answer: string) => void,
): Command[] {
  const log = new RandomLog(list.length % 2 === 0, list.length % 4 === 0);
  return list.map((step, i) => {
    const command = log.next(state, step);
    const answer = apply(state, i + 2, command);
    onApplied(i + 2, JSON.stringify(answer));
    return command;
  });
}

/** Changes the order of keys in every record, as another codec might. */
function reordered<T>(value: T): T {
  if (Array.isArray(value)) return value.map(reordered) as T;
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  return Object.fromEntries(
    Object.entries(value)
      .toReversed()
      .map(([key, item]) => [key, reordered(item)]),
  ) as T;
}

test('the cell state invariants (S16, S18, S19, S21, S22) hold after every command in random logs [full]', () => {
  fc.assert(
    fc.property(steps(120), (list) => {
      const state = founded();
      const invariants = new Invariants();
      play(state, list, () => invariants.check(state));
    }),
    { numRuns: 150 },
  );
});

test('the same log produces the same state hash and responses regardless of key order (invariant S15) [full]', () => {
  fc.assert(
    fc.property(steps(80), (list) => {
      const level = levelFor(list);
      const [first, second] = [founded(level), founded(level)];
      const answers: string[] = [];
      const commands = play(first, list, (_, answer) => answers.push(answer));
      commands.forEach((command, i) =>
        assert.equal(JSON.stringify(apply(second, i + 2, reordered(command))), answers[i]),
      );
      assert.equal(stateHash(second), stateHash(first));
    }),
    { numRuns: 100 },
  );
});

test('a restored snapshot has the same state hash as the original, even after further entries (invariant S15) [full]', () => {
  fc.assert(
    fc.property(steps(120), fc.nat({ max: 100 }), (list, percent) => {
      const state = founded(levelFor(list));
      const cut = Math.floor((list.length * percent) / 100) + 1;
      let other: CellState | undefined;
      const answers: string[] = [];
      const invariants = new Invariants();
      const commands = play(state, list, (index, answer) => {
        answers.push(answer);
        if (index !== cut) return;
        other = restored(state);
        assert.equal(stateHash(other), stateHash(state));
      });
      if (cut === 1) other = restored(founded(levelFor(list)));
      assert.ok(other);
      for (let i = cut - 1; i < commands.length; i++) {
        assert.equal(
          JSON.stringify(apply(other, i + 2, commands[i]!)),
          answers[i],
          `answer at ${i + 2}`,
        );
        invariants.check(other);
      }
      assert.equal(stateHash(other), stateHash(state));
      assert.equal(
        stateHash(restored(state)),
        stateHash(state),
        'the hash kept per run equals a fresh one',
      );
    }),
    { numRuns: 150 },
  );
});

test("a run's snapshot section keeps its revision number until the run changes", () => {
  const cell = new TestCell();
  const session = cell.open('a');
  const first = cell.submit([module('x')]);
  const second = cell.submit([module('y'), module('z', [0])]);
  const before = toSections(cell.state).runs.map((run) => run.revision);
  const fence = cell.claim(second, 0, session);
  cell.result(second, 0, fence, succeeded());
  const after = toSections(cell.state).runs.map((run) => run.revision);
  assert.equal(after[0], before[0]);
  assert.ok(after[1]! > before[1]!);
  assert.deepEqual(
    toSections(cell.state).runs.map(({ run }) => run),
    [first, second],
  );
});

test('snapshot encoding detects that a run has changed since the snapshot was started', () => {
  const cell = new TestCell();
  const run = cell.submit([module('x')]);
  const [section] = toSections(cell.state).runs;
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.throws(() => section!.encode(), /must not change while its section is encoded/);
});

/** All copies of a plain form in which one item is replaced or missing. */
function* damagedCopies(plain: EncodedValue): Generator<EncodedValue> {
  if (!Array.isArray(plain)) return;
  for (let i = 0; i < plain.length; i++) {
    const item = plain[i]!;
    yield plain.toSpliced(i, 1);
    yield plain.with(i, typeof item === 'number' ? 'text' : -5.5);
    for (const inner of damagedCopies(item)) yield plain.with(i, inner);
  }
}

test('a damaged snapshot either restores to a valid state or fails with LOG_DAMAGED', () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('a');
  const run = cell.submit([module('x', [], { retry: { attempts: 2 } }), module('y', [0])]);
  cell.result(run, 0, cell.claim(run, 0, session), failed());
  cell.now += 10_000;
  cell.result(run, 0, cell.claim(run, 0, session), succeeded({ value: 1 }));
  cell.claim(run, 1, session);
  cell.apply({
    type: 'submitPart',
    requestKey: 'parts',
    part: 0,
    parts: 2,
    bytes: new Uint8Array([1, 2]),
  });
  const { header, runs } = toSections(cell.state);
  const section = runs[0]!.encode();
  let refused = 0;
  const attempt = (head: EncodedValue, body: readonly EncodedValue[]): void => {
    try {
      new Invariants().check(fromSections(head, body, hooks));
    } catch (error) {
      assert.ok(isSkeinError(error, 'LOG_DAMAGED'), String(error));
      refused++;
    }
  };
  for (const copy of damagedCopies(header)) attempt(copy, [section]);
  for (const copy of damagedCopies(section)) attempt(header, [copy]);
  attempt(header, []);
  attempt(header, [section, section]);
  assert.ok(refused > 100, `${refused} were refused`);
});

test('recovering a damaged snapshot drops only the inconsistent run, and takes only a few passes', () => {
  const cell = new TestCell();
  for (let i = 0; i < 500; i++) cell.submit([module('one')]);
  const { header, runs } = toSections(cell.state);
  let looks = 0;
  const seen = new Proxy(header as EncodedValue[], {
    get: (list, key, receiver) => {
      if (key === '0') looks++;
      return Reflect.get(list, key, receiver) as unknown;
    },
  });
  const sections = runs.map((run) => copied(run.encode()));
  sections[200] = (sections[200] as EncodedValue[]).slice(0, -1);
  assert.equal(fromPieces(seen, sections, hooks).runs.size, 499);
  assert.ok(looks < 100, `${looks} looks`);
});
