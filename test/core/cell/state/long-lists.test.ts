/** Lists of more than 10,000 items, which only a cell of level 6 accepts. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  fromSections,
  stateHash,
  toSections,
} from '../../../../src/core/cell/snapshot/snapshot.ts';
import { fileNames } from '../../../../src/core/cell/spec/files/file-names.ts';
import { DIGEST_BYTES, FOREACH_ITEMS_MAX } from '../../../../src/core/cell/spec/limits.ts';
import type {
  FilesRef,
  ModuleSpec,
  Outcome,
  RunSpec,
} from '../../../../src/core/cell/spec/types.ts';
import { inputsHashOf } from '../../../../src/core/cell/state/inputs.ts';
import { moduleTitle } from '../../../../src/core/cell/state/names/item-names.ts';
import { nodeId, type RunNumber } from '../../../../src/core/lib/ids.ts';
import { heldValues } from '../../../../src/core/lib/values/output-values.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { decodeSpec, encodeSpec } from '../../../../src/protocol/spec-codec.ts';
import { moduleByName } from '../../../../src/core/cell/state/names/module-index.ts';
import { assignItemOf } from '../../../../src/runtime/leader/claims/assigner.ts';
import { claimBytes } from '../../../../src/runtime/leader/claims/claim-size.ts';
import { hooks, module, spec, succeeded, TestCell } from '../support/cells.ts';
import { cids, end, over, valueOf } from '../support/foreach-cells.ts';
import { applyInSlices } from '../../../../src/core/cell/cell.ts';
import {
  allWithLongLists,
  prepareLongLists,
} from '../../../../src/core/cell/state/reading/long-lists.ts';
import { restoreSnapshot, SnapshotImage } from '../../../../src/runtime/member/snapshot-image.ts';
import { prepareClaims } from '../../../../src/core/cell/lookups/prepare-claims.ts';
import { inSmallSlices } from '../../../support/slices.ts';

const LONG = 10_001;
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const tree = (count: number): FilesRef => ({
  kind: 'tree',
  cid: cids[0]!,
  name: '',
  size: 1,
  count,
});
const overList = (count: number, more: Partial<ModuleSpec> = {}): ModuleSpec => ({
  ...module('each', [], over({ type: 'list', values: numbers(count) })),
  ...more,
});

function newCell(): [TestCell, session: number] {
  const cell = new TestCell();
  return [cell, cell.open('a', { capabilities: { slots: 2000 } })];
}

/** Claims all items of a module, and gives each the outcome. */
function endItems(
  cell: TestCell,
  run: RunNumber,
  session: number,
  template: number,
  outcome: Outcome,
): void {
  const { first, count } = cell.state.runs.get(run)!.expansions.get(template)!;
  for (let from = 0; from < count; from += 1000) {
    const modules = numbers(Math.min(1000, count - from)).map((at) => first + from + at);
    const fences = cell.claims(modules.map((module) => ({ run, module, session })));
    const items = modules.map((module, at) => {
      const inputsHash = inputsHashOf(cell.state, run, module);
      return { run, module, generation: 1, fence: fences[at]!, inputsHash, outcome };
    });
    cell.apply({ type: 'results', jitter: 0, items });
  }
}

test('a list from an output has at most 100,000 items', () => {
  for (const [count, problem] of [
    [FOREACH_ITEMS_MAX, undefined],
    [FOREACH_ITEMS_MAX + 1, /100001 items, at most 100000\b/],
  ] as const) {
    const [cell, session] = newCell();
    const run = cell.submit([module('a'), module('b', [0], over(valueOf(0)))]);
    end(cell, run, 0, session, succeeded({ list: numbers(count) }));
    if (problem === undefined) assert.equal(cell.state.runs.get(run)!.modules.length, 2 + count);
    else assert.match(cell.module(run, 1).outcome!.error!.message, problem);
  }
});

test('a long literal list survives a snapshot', () => {
  const long = spec([overList(LONG)]);
  const [cell, session] = newCell();
  const run = cell.submit(long.modules);
  endItems(cell, run, session, 0, succeeded());
  assert.equal(cell.phase(run), 'succeeded');
  const { header, runs } = toSections(cell.state);
  const restored = fromSections(
    header,
    runs.map(({ encode }) => encode()),
    hooks,
  );
  assert.equal(stateHash(restored), stateHash(cell.state));
  assert.equal(moduleTitle(restored.runs.get(run)!.modules.at(-1)!), 'each (10000)');
});

test('an item is found by its exact name only', () => {
  const [cell] = newCell();
  const run = cell.state.runs.get(cell.submit([overList(12), module('last', [0])]))!;
  const names = ['each', 'last', 'each[0]', 'each[11]', 'each[12]', 'each[01]', 'last[0]', '[0]'];
  const found = names.map((name) => moduleByName(run, name)?.index ?? -1);
  assert.deepEqual(found, [0, 1, 2, 13, -1, -1, -1, -1]);
});

test('the names and digests of a file parameter can be decoded', () => {
  const paths = numbers(8000).map((at) => `recording-number-${at}.wav`);
  const withFiles = (names: string, more: Partial<ModuleSpec>): RunSpec => ({
    ...spec([{ ...module('each', [], over({ type: 'param', param: 'files', names })), ...more }]),
    params: { files: { ...tree(paths.length) } },
  });
  const itemDigests = 'ab'.repeat(DIGEST_BYTES * paths.length);
  const cacheHints = { reads: [], pipelineFile: '', sourceDigest: '', itemDigests, listParams: [] };
  const cached = withFiles(fileNames(paths), { cache: true, cacheHints });
  assert.deepEqual(decodeSpec(encodeSpec(cached)).modules, cached.modules);
});

test('a long list of files is accepted with or without its digests and names', () => {
  const outputs = ['few', 'many'].map((name) => ({ name, pattern: name }));
  const listed = (count: number): [Uint8Array, string] => [
    new Uint8Array(count * DIGEST_BYTES),
    fileNames(numbers(count).map((at) => `file-${at}`)),
  ];
  const [few, many] = [listed(2), listed(LONG)];
  const outcome = {
    ...succeeded(),
    files: { few: tree(2), many: tree(LONG) },
    digests: { few: few[0], many: many[0] },
    names: { few: few[1], many: many[1] },
  };
  const bare = { ...outcome, digests: { few: few[0] }, names: { few: few[1] } };
  for (const [reported, title] of [
    [outcome, 'many (file-10000)'],
    [bare, 'many[10000]'],
  ] as const) {
    const [cell, session] = newCell();
    const run = cell.submit([
      module('a', [], { files: { inputs: [], outputs } }),
      ...outputs.map(({ name }) =>
        module(name, [0], over({ type: 'files', module: 0, output: name })),
      ),
    ]);
    end(cell, run, 0, session, reported);
    assert.equal(moduleTitle(cell.state.runs.get(run)!.modules.at(-1)!), title);
  }
});

test('a command over a long list gets only the gathered values that it names', () => {
  const [cell, session] = newCell();
  const reader = (name: string, more: Partial<ModuleSpec>): ModuleSpec => ({
    ...module(name, [0], over(valueOf(0, 'x'))),
    ...more,
  });
  const run = cell.submit([
    overList(1001),
    reader('none', {}),
    reader('named', { env: { Y: '${{ needs.each.outputs.Y }}' } }),
    reader('all', { env: { ALL: '${{ toJSON(needs) }}' } }),
    reader('indexed', { env: { Z: "${{ needs.each.outputs['z'] }}" } }),
    reader('function', { action: { type: 'registered', function: 'f' } }),
  ]);
  endItems(cell, run, session, 0, succeeded({ x: 1, y: 2, z: 3 }));
  const { expansions } = cell.state.runs.get(run)!;
  const given = [1, 2, 3, 4, 5].map((template) => {
    const item = cell.module(run, expansions.get(template)!.first);
    return Object.keys(assignItemOf(cell.state, item, 1).needs[0]!).join();
  });
  assert.deepEqual(given, ['', 'y', 'y,z', 'y,z', 'y,z']);
});

test("an item gets a dependency's list that equals its own, as after a cache hit", () => {
  const [cell, session] = newCell();
  const each = module('each', [0, 1], over(valueOf(0, 'list')));
  const run = cell.submit([module('a'), module('b'), each]);
  const shared = succeeded({ list: [1, 2] });
  for (const position of [0, 1]) end(cell, run, position, session, shared);
  assert.deepEqual(assignItemOf(cell.state, cell.module(run, 3), 1).needs, [{}, { list: [1, 2] }]);
});

test('a claim may gather the files of 100,000 items', () => {
  const [cell] = newCell();
  const claim = assignItemOf(cell.state, cell.module(cell.submit([module('a')]), 0), 1);
  const gathering = (count: number) => ({ ...claim, inputs: [numbers(count).map(() => tree(1))] });
  assert.equal(typeof claimBytes(gathering(FOREACH_ITEMS_MAX)), 'number');
  assert.match(String(claimBytes(gathering(200_001))), /200001 artifacts; the limit .* 200000/);
  const large = { ...claim, needs: [{ text: 'x'.repeat(16 * 1024 * 1024) }] };
  assert.match(String(claimBytes(large)), /the limit for one module is 16777216/);
});

test('the key of a module behind a long list without outputs is computed over several claims [full]', () => {
  const [cell, session] = newCell();
  const runBehind = (values: readonly number[]): string => {
    const each = module('each', [], over({ type: 'list', values }));
    const run = cell.submit([each, module('last', [0], { cache: true })]);
    endItems(cell, run, session, 0, succeeded());
    let claims = 0;
    let fence = 0;
    for (; cell.module(run, 1).phase === 'ready'; claims += 1) fence = cell.claim(run, 1, session);
    assert.ok(claims > 2 && claims < 10, `${claims} claims`);
    const { phase } = cell.module(run, 1);
    if (phase === 'claimed') cell.result(run, 1, fence, succeeded(), { holders: [nodeId('a')] });
    return phase;
  };
  assert.equal(runBehind(numbers(LONG)), 'claimed');
  assert.equal(runBehind(numbers(LONG)), 'succeeded');
  assert.equal(runBehind(numbers(LONG).with(5000, -1)), 'claimed');
});

const ITEMS = 2500;

/** Returns a run whose items have ended, and whose module `gather` is ready. */
function gathering(): { cell: TestCell; run: RunNumber; session: number } {
  const [cell, session] = newCell();
  const run = cell.submit([overList(ITEMS), module('gather', [0])]);
  endItems(cell, run, session, 0, succeeded({ n: 1 }));
  return { cell, run, session };
}

test('preparing long lists in slices changes neither the inputs hash nor the final state', () => {
  const [plain, prepared] = [gathering(), gathering()];
  const { state } = prepared.cell;
  const places = allWithLongLists(state);
  const { slices } = inSmallSlices((slice) => prepareLongLists(state, places, slice));
  assert.ok(slices > 100, `${slices} slices`);
  assert.equal(
    prepared.cell.module(prepared.run, 1).inputsHash,
    inputsHashOf(plain.cell.state, plain.run, 1),
  );
  for (const { cell, run, session } of [plain, prepared])
    cell.result(run, 1, cell.claim(run, 1, session), succeeded());
  assert.equal(prepared.cell.phase(prepared.run), 'succeeded');
  assert.equal(stateHash(state), stateHash(plain.cell.state));
});

test('the leader gathers the values of a long list in slices, and only once', () => {
  const [plain, prepared] = [gathering(), gathering()];
  const { state } = prepared.cell;
  const prepare = () =>
    inSmallSlices((slice) => prepareClaims(state, allWithLongLists(state), slice)).slices;
  const [first, second] = [prepare(), prepare()];
  assert.ok(first > 2 && second <= 1, `${first} and ${second} slices`);
  const [expected, actual] = [plain, prepared].map(({ cell, run, session }) =>
    assignItemOf(cell.state, cell.module(run, 1), cell.claim(run, 1, session)),
  );
  assert.deepEqual(actual, expected);
  assert.equal(stateHash(state), stateHash(plain.cell.state));
});

test('large items are prepared one at a time, which does not change the final state', () => {
  const list = numbers(8).map((at) => ({ name: `table-${at}`, rows: numbers(10_000) }));
  const hashes = [false, true].map((isPrepared) => {
    const [cell, session] = newCell();
    const run = cell.submit([module('make'), module('each', [0], over(valueOf(0)))]);
    end(cell, run, 0, session, { ...succeeded(), values: heldValues({ list }) });
    if (isPrepared) {
      const places = allWithLongLists(cell.state);
      const { slices } = inSmallSlices((slice) => prepareLongLists(cell.state, places, slice));
      assert.ok(slices > 2 * list.length, `${slices} slices`);
    }
    endItems(cell, run, session, 1, succeeded());
    assert.equal(cell.phase(run), 'succeeded');
    return stateHash(cell.state);
  });
  assert.equal(hashes[1], hashes[0]);
});

test('a snapshot with a long list is restored in slices, to the same state', () => {
  const { state } = gathering().cell;
  const sections = runToCompletion((slice) => new SnapshotImage().encode(state, slice));
  const restore = (given: readonly Uint8Array[]) =>
    inSmallSlices((slice) => restoreSnapshot(given, undefined, slice));
  const { result, slices } = restore(sections);
  assert.equal(stateHash(result.state), stateHash(state));
  assert.ok(slices > 200, `${slices} slices`);
  const [header, run] = sections as [Uint8Array, Uint8Array];
  for (const damaged of [run.subarray(0, -1), Uint8Array.from([...run, 0])])
    assert.throws(() => restore([header, damaged]), { code: 'LOG_DAMAGED' });
});

test('a rerun takes over the items of a long list in slices', () => {
  const { cell, run, session } = gathering();
  cell.result(run, 1, cell.claim(run, 1, session), succeeded());
  const { state, now } = cell;
  const rerun = {
    type: 'rerun',
    now,
    requestKey: 'again',
    run,
    failedOnly: false,
    modules: [1],
  } as const;
  const { result, slices } = inSmallSlices((slice) =>
    applyInSlices(state, state.appliedIndex + 1, rerun, slice),
  );
  assert.equal(result.reply.type, 'run');
  assert.ok(slices > 40, `${slices} slices`);
});
