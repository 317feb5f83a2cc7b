/** S24: recorded with too few copies, or with holders that have none. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import test from 'node:test';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type {
  CellEvent,
  FilesRef,
  ModuleSpec,
  ResultVerdict,
  RunSpec,
} from '../../../src/core/cell/spec/types.ts';
import { nodeId, type Cid, type NodeId, type RunId } from '../../../src/core/lib/ids.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { encodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import { CopyChecker } from '../../../sim/checkers/files/copies.ts';
import { module, spec, succeeded } from '../../core/cell/support/cells.ts';
import { CELL, entry, FakeNode, Reports } from './fakes.ts';

const blob = (text: string): { cid: Cid; bytes: Uint8Array } => {
  const bytes = new TextEncoder().encode(text);
  return { cid: cidOf('raw', createHash('sha256').update(bytes).digest()), bytes };
};
const outputs = [{ name: 'o', pattern: 'o' }];
/** What nobody takes, what b takes, and what is the list of c. */
const modules: ModuleSpec[] = [
  module('given', [], { files: { inputs: [], outputs } }),
  module('taken', [], { files: { inputs: [], outputs } }),
  module('b', [1], {
    files: { inputs: [{ variable: 'IN', module: 1, output: 'o' }], outputs: [] },
  }),
  module('listed', [], { files: { inputs: [], outputs } }),
  module('c', [3], {
    foreach: { source: { type: 'files', module: 3, output: 'o' }, failFast: true, parallelMax: 0 },
  }),
];

class Story {
  readonly reports = new Reports();
  readonly nodes = ['a', 'b', 'c'].map((name) => new FakeNode(name));
  readonly checker = new CopyChecker(this.reports.report, (id) =>
    this.nodes.find((node) => node.id === id),
  );
  readonly file = blob('a file');
  readonly ref: FilesRef = { kind: 'file', cid: this.file.cid, name: 'f', size: 6, count: 1 };
  #index = 1;

  constructor(open = 'abc', change: Partial<RunSpec> = {}) {
    const run = {
      spec: { ...spec(modules), ...change },
      modules: [],
    } as Partial<RunRecord> as RunRecord;
    for (const [at, name] of open.split('').entries()) {
      this.nodes[0]!.state.sessions.set(at, { id: at, nodeId: nodeId(name) } as never);
      this.nodes[0]!.state.sessionOfNode.set(nodeId(name), at);
    }
    this.nodes[0]!.state.runs.set(5, run);
    this.applied([{ type: 'runSubmitted', run: 5, runId: 'r-c' as RunId, at: 0 }]);
  }

  applied(
    events: Parameters<CopyChecker['applied']>[0]['events'],
    rest: Partial<Parameters<CopyChecker['applied']>[0]> = {},
  ): void {
    this.checker.applied({
      node: this.nodes[0]!,
      cell: CELL,
      entry: entry((this.#index += 1), 1),
      command: undefined,
      reply: undefined,
      events,
      first: true,
      ...rest,
    });
  }

  has(names: string, { cid, bytes } = this.file): void {
    for (const name of names.split(''))
      this.nodes.find((node) => node.name === name)!.blobs.put(cid, bytes);
  }

  result(
    index: number,
    holders: string,
    more: { unable?: NodeId[]; verdict?: ResultVerdict; ref?: FilesRef } = {},
  ): Reports {
    const outcome = { ...succeeded(), files: { o: more.ref ?? this.ref } };
    const item = {
      run: 5,
      module: index,
      generation: 1,
      fence: 1,
      inputsHash: '',
      outcome,
      holders: holders.split('').map((name) => nodeId(name)),
      unable: more.unable ?? [],
    };
    this.applied([], {
      command: { type: 'results', now: 0, jitter: 0, items: [item] },
      reply: { type: 'results', verdicts: [more.verdict ?? 'accepted'] },
    });
    return this.reports;
  }
}

test('S24: an artifact must have as many replicas as possible, up to the configured number', () => {
  for (const [open, index, holders, bad] of [
    ['abc', 0, 'ab', false],
    ['abc', 0, 'a', true],
    ['abc', 1, 'a', false],
    ['abc', 3, 'a', false],
    ['a', 0, 'a', false],
    ['bc', 0, 'a', true],
    ['bc', 1, 'a', true],
  ] as const) {
    const story = new Story(open);
    story.has('abc');
    const reports = story.result(index, holders);
    if (bad) reports.only('S24');
    else reports.none();
    assert.equal(story.checker.committed, 1);
  }
});

test("S24: only a result that is made on its client's machine may have one replica", () => {
  for (const [change, bad] of [
    [{ readerNode: 'a', isReaderLocal: true }, false],
    [{ readerNode: 'b', isReaderLocal: true }, true],
    [{ readerNode: 'a' }, true],
  ] as const) {
    const story = new Story('abc', change);
    story.has('a');
    const reports = story.result(0, 'a');
    if (bad) reports.only('S24');
    else reports.none();
  }
});

test('S24: the replication checker ignores rejected results and nodes that could not store a replica', () => {
  const unable = new Story();
  unable.has('a');
  unable.result(0, 'a', { unable: [nodeId('b'), nodeId('c')] }).none();
  const half = new Story();
  half.has('a');
  half.result(0, 'a', { unable: [nodeId('b')] }).only('S24');
  const back = new Story();
  back.has('a');
  back.result(0, 'a', { verdict: 'needCopies' }).none();
  assert.deepEqual([back.checker.committed, back.checker.sentBack], [0, 1]);
});

test('S24: reports a holder with a missing or incomplete replica, unless a fault removed it', () => {
  const none = new Story();
  none.has('a');
  none.result(0, 'ab').only('S24');
  const taken = new Story();
  taken.has('ab');
  taken.nodes[1]!.blobs.lose(taken.file.cid);
  taken.result(0, 'ab').none();
  const list = new Story();
  const bytes = encodeTree([{ path: 'p', cid: list.file.cid, size: 6, executable: false }]);
  const named = { cid: cidOf('raw', createHash('sha256').update(bytes).digest()), bytes };
  const ref: FilesRef = { kind: 'tree', cid: named.cid, name: '', size: 6, count: 1 };
  list.has('ab', named);
  list.has('a');
  list.result(0, 'ab', { ref }).only('S24');
});

test('S24: reports a node whose copy of a file has the wrong content', () => {
  const story = new Story();
  story.has('ab');
  story.has('c', { cid: story.file.cid, bytes: new TextEncoder().encode('a life') });
  story.result(0, 'ab').none();
  story.result(0, 'ac').only('S24');
  const rotten = new Story();
  rotten.has('ab');
  rotten.nodes[1]!.blobs.flip(rotten.file.cid, 0);
  rotten.result(0, 'ab').none();
});

test('S24: an expired replica is not checked until it is stored durably again', () => {
  const story = new Story();
  const { cid, bytes } = story.file;
  const { blobs } = story.nodes[1]!;
  story.has('a');
  blobs.expired.add(cid);
  blobs.keep(cid, { bytes, manifest: undefined, usedAt: 0, loose: true });
  story.result(0, 'ab').none();
  story.has('b');
  blobs.whole.delete(cid);
  story.result(0, 'ab').only('S24');
});

test('S24: a replica added after the result was recorded is also checked', () => {
  const story = new Story();
  story.has('ab');
  story.result(0, 'ab').none();
  const record = { generation: 1, outcome: { files: { o: story.ref } } };
  Object.assign(story.nodes[0]!.state.runs.get(5)!, { modules: [record] });
  const holder = (node: string): void =>
    story.applied([], {
      command: {
        type: 'holders',
        now: 0,
        items: [{ run: 5, module: 0, generation: 1, node: nodeId(node), on: true }],
      },
      reply: { type: 'ok' },
    });
  holder('b');
  story.reports.none();
  holder('c');
  story.reports.only('S24');
});

test('S24: excuses an evicted replica only if its report is resent after the run has finished', () => {
  for (const [phase, secondAt, isExcused] of [
    ['cancelled', 1, true],
    ['cancelled', 2, false],
    ['running', 1, false],
  ] as const) {
    const story = new Story();
    const record = { generation: 1, outcome: { files: { o: story.ref } } };
    Object.assign(story.nodes[0]!.state.runs.get(5)!, { phase, modules: [record] });
    const items = [{ run: 5, module: 0, generation: 1, node: nodeId('b'), on: true }];
    story.has('b');
    story.applied([], { command: { type: 'holders', now: 1, items } });
    story.nodes[1]!.blobs.whole.delete(story.file.cid);
    story.applied([], { command: { type: 'holders', now: secondAt, items } });
    assert.deepEqual(story.reports.excused, isExcused ? ['S24/resent-holder'] : []);
    if (isExcused) story.reports.none();
    else story.reports.only('S24');
  }
});

test('S24: reports a run that succeeds before its cached artifacts are confirmed to exist', () => {
  for (const [holder, phase, reusedFrom, bad] of [
    ['b', 'succeeded', 3, false],
    ['', 'succeeded', 3, true],
    ['', 'failed', 3, false],
    ['', 'succeeded', 0, false],
  ] as const) {
    const story = new Story();
    story.has('ab');
    const record = { generation: 1, template: 0, reusedFrom, outcome: { files: { o: story.ref } } };
    Object.assign(story.nodes[0]!.state.runs.get(5)!, { modules: [record] });
    const ended: CellEvent = { type: 'runFinal', run: 5, runId: 'r-c' as RunId, phase, at: 0 };
    story.applied([
      {
        type: 'module',
        run: 5,
        runId: 'r-c' as RunId,
        module: 0,
        phase: 'succeeded',
        fence: 0,
        session: 0,
        attempt: 0,
        at: 0,
        note: 'cached',
      },
    ]);
    if (holder === '') story.applied([ended]);
    else
      story.applied([ended], {
        command: {
          type: 'holders',
          now: 0,
          items: [{ run: 5, module: 0, generation: 1, node: nodeId(holder), on: true }],
        },
        reply: { type: 'ok' },
      });
    if (bad) story.reports.only('S24');
    else story.reports.none();
  }
});
