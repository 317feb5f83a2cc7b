/** Goal: a module that ran out of memory is retried with more, up to what the nodes offer. */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import { LEVEL } from '../../../../../src/core/cell/spec/level.ts';
import {
  fromSections,
  stateHash,
  toSections,
} from '../../../../../src/core/cell/snapshot/snapshot.ts';
import { explain } from '../../../../../src/core/plan/explain/explain.ts';
import { capabilities, failed, hooks, module, succeeded, TestCell } from '../../support/cells.ts';

const GIB = 2 ** 30;
const starved = { ...failed('MODULE_MEMORY'), memoryUsed: GIB };

function cellWith(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  cell.open('small', { capabilities: capabilities({ memory: 3 * GIB }) });
  cell.open('large', { capabilities: capabilities({ memory: 5 * GIB }) });
  cell.open('huge', { capabilities: capabilities({ memory: 64 * GIB, os: 'darwin' }) });
  return cell;
}

test('each out-of-memory retry requests more memory, up to the size of the largest eligible node', () => {
  const cell = cellWith();
  const [small, large] = cell.state.sessions.keys();
  const run = cell.submit([
    module('hungry', [], {
      requires: { memory: GIB, os: ['linux'] },
      retry: { attempts: 9, backoffMs: 0, memoryFactor: 2 },
    }),
  ]);
  const asked = (): number => cell.module(run, 0).requirement.memory / GIB;
  cell.result(run, 0, cell.claim(run, 0, small!), failed());
  assert.equal(asked(), 1, 'another failure says nothing of memory');
  cell.result(run, 0, cell.claim(run, 0, small!), starved);
  assert.equal(asked(), 2);
  assert.match(cell.module(run, 0).note, /with 2 GiB of memory$/);
  assert.match(
    explain(cell.state, run, 0),
    /now requests 2 GiB of memory because it ran out of memory with 1 GiB/,
  );
  cell.result(run, 0, cell.claim(run, 0, small!), starved);
  assert.equal(asked(), 4);
  assert.equal(cell.claim(run, 0, small!), 0, 'the small one has too little for it');
  const fence = cell.claim(run, 0, large!);
  assert.equal(cell.state.sessions.get(large!)!.memoryUsed, 4 * GIB);
  assert.match(explain(cell.state, run, 0), /running on node-large .*requests 4 GiB of memory/);
  cell.result(run, 0, fence, starved);
  assert.equal(asked(), 5);
  cell.result(run, 0, cell.claim(run, 0, large!), starved);
  assert.equal(asked(), 5, 'there is no more');

  const { header, runs } = toSections(cell.state);
  const again = fromSections(
    header,
    runs.map(({ encode: plain }) => plain()),
    hooks,
  );
  assert.equal(again.runs.get(run)!.modules[0]!.requirement.memory, 5 * GIB);
  assert.equal(stateHash(again), stateHash(cell.state));

  cell.result(run, 0, cell.claim(run, 0, large!), { ...succeeded(), memoryUsed: 4.5 * GIB });
  const { memoryUsed, memoryAsked } = cell.module(run, 0).outcome!;
  assert.deepEqual([memoryUsed, memoryAsked], [4.5 * GIB, 5 * GIB]);
  assert.deepEqual(
    cell.module(run, 0).past.map((past) => (past.memoryAsked ?? 0) / GIB),
    [0, 1, 2, 4, 5],
  );
});

test('a retry does not get more memory unless the module requests memory and opts in', () => {
  for (const sketch of [
    { retry: { attempts: 3, memoryFactor: 2 } },
    { requires: { memory: GIB }, retry: { attempts: 3 } },
  ]) {
    const cell = cellWith();
    const run = cell.submit([module('plain', [], sketch)]);
    const { memory } = cell.module(run, 0).requirement;
    cell.result(run, 0, cell.claim(run, 0, [...cell.state.sessions.keys()][0]!), starved);
    assert.deepEqual(
      [cell.phase(run), cell.module(run, 0).requirement.memory],
      ['running', memory],
    );
  }
});

test('a retry with an increased memory request does not wait for a drained or offline node', () => {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  const small = cell.open('small', { capabilities: capabilities({ memory: 8 * GIB }) });
  const large = cell.open('large', { capabilities: capabilities({ memory: 64 * GIB }) });
  const run = cell.submit([
    module('hungry', [], {
      requires: { memory: 6 * GIB },
      retry: { attempts: 9, backoffMs: 0, memoryFactor: 2 },
    }),
  ]);
  const asked = (): number => cell.module(run, 0).requirement.memory / GIB;
  const drain = (on: boolean): unknown =>
    cell.apply({ type: 'nodeDrain', node: cell.state.sessions.get(large)!.nodeId, on });
  cell.result(run, 0, cell.claim(run, 0, small), starved);
  assert.equal(asked(), 12);
  drain(true);
  assert.equal(asked(), 8, 'it waits no longer for the large one');
  cell.result(run, 0, cell.claim(run, 0, small), starved);
  assert.equal(asked(), 8, 'and does not begin to');
  drain(false);
  cell.result(run, 0, cell.claim(run, 0, small), starved);
  assert.equal(asked(), 16);
  cell.apply({ type: 'sessionExpire', session: small, reason: 'silent' });
  cell.apply({ type: 'sessionExpire', session: large, reason: 'silent' });
  assert.equal(asked(), 16, 'while there is no node at all it waits for the large one');
  cell.open('other', { capabilities: capabilities({ memory: 6 * GIB }) });
  assert.deepEqual([asked(), cell.module(run, 0).memoryRaised], [6, 0]);
});
