/**
 * Goal: a worker starts only its current claims, each once, and starts an effectful module only
 * with a valid lease.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  nodeId,
  type CellId,
  type Cid,
  type Fence,
  type MemberId,
  type NodeId,
  type RunId,
} from '../../../src/core/lib/ids.ts';
import type { FilesRef, Outcome, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { POSTPONED_OUTPUT, TASK_EXPORT } from '../../../src/core/cell/spec/task-modules.ts';
import { ENGINE_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import type {
  CallStream,
  Execution,
  Executor,
  StreamedCallbacks,
} from '../../../src/ports/executor.ts';
import type { WantedTool } from '../../../src/core/lib/wanted-tool.ts';
import type { ToolFinder } from '../../../src/ports/tools.ts';
import type { AssignItem, LeaderHint, WorkMessage } from '../../../src/protocol/messages.ts';
import { SkeinError } from '../../../src/errors.ts';
import { encodeSpec } from '../../../src/protocol/spec-codec.ts';
import type { Caches } from '../../../src/runtime/caches/caches.ts';
import type { Blobs } from '../../../src/runtime/blobs/blobs.ts';
import type { FetchDone } from '../../../src/runtime/blobs/transfer/fetch-queue.ts';
import type { CopyRequest } from '../../../src/runtime/blobs/copy-requests.ts';
import type { ClaimImages } from '../../../src/runtime/pins/claim-images.ts';
import { InputGate } from '../../../src/runtime/worker/input-gate.ts';
import { Backoff } from '../../../src/runtime/worker/backoff.ts';
import { FailureRule } from '../../../src/runtime/worker/failure-rule.ts';
import { Worker } from '../../../src/runtime/worker/worker.ts';
import { cellName, failed, module, spec, succeeded } from '../../core/cell/support/cells.ts';
import { OutputReaders } from '../../../src/runtime/blobs/output-readers.ts';
import { FakeContext } from '../fake-context.ts';

const leader = nodeId('leader');
const hint: LeaderHint = { cell: cellName, node: leader, addresses: [] };
const RUN = 5;
const runId = 'run-5' as RunId;

const NO_CLOCKS = { wall: 0, agreeing: 0, asked: 0 };

class FakeExecutor implements Executor {
  readonly started = new Map<
    Fence,
    {
      readonly execution: Execution;
      readonly done: (outcome: Outcome) => void;
      readonly exited?: () => void;
    }
  >();
  readonly cancelled: string[] = [];
  deadline = -Infinity;

  start(
    execution: Execution,
    done: (outcome: Outcome) => void,
    _kept?: unknown,
    exited = () => {},
  ): void {
    assert.ok(!this.started.has(execution.fence), 'a fence is executed once');
    this.started.set(execution.fence, { execution, done, exited });
  }

  readonly streamed = new Map<Fence, StreamedCallbacks>();
  closedStreams = 0;

  openStream(): CallStream {
    return {
      add: ({ fence }, callbacks) => void this.streamed.set(fence, callbacks),
      close: () => void this.closedStreams++,
    };
  }

  cancel(fence: Fence, mode: string, code: string): void {
    this.cancelled.push(`${fence} ${mode} ${code}`);
  }

  diskUse(done: (bytes: ReadonlyMap<Fence, number>) => void): void {
    done(new Map([...this.started.keys()].map((fence, at) => [fence, (at + 1) * 2 ** 20])));
  }

  setFenceDeadline(monotonicMs: number): void {
    this.deadline = monotonicMs;
  }

  running(): Fence[] {
    return [...this.started.keys()];
  }

  progress(): undefined {
    return undefined;
  }

  readLog(): void {
    assert.fail('nobody reads logs here');
  }

  stop(done: () => void): void {
    done();
  }
}

class Fixture {
  readonly executor = new FakeExecutor();
  /** The tools installed on the node. */
  readonly installed = new Map<string, string>();
  readonly toolFinder: ToolFinder = {
    find: (tools, done) =>
      this.fake.context.defer(() =>
        done(
          new Map([...this.installed].filter(([name]) => tools.some((one) => one.name === name))),
        ),
      ),
  };
  readonly fake = new FakeContext({ executor: this.executor, toolFinder: this.toolFinder });
  spec: RunSpec = spec([module('plain'), module('effect', [], { effectful: true })]);
  /** Whether this node holds the log. */
  known = true;
  /** The callbacks of requested inputs, which the test completes. */
  readonly fetched: FetchDone[] = [];
  /** The copy requests made. `others` lists the candidate nodes. */
  readonly asked: CopyRequest[] = [];
  others: NodeId[] = [];
  readonly worker: Worker;

  hasRoom = true;
  member: MemberId | '' = '';
  /** The cell that assigns the claims. */
  cell: CellId = cellName;

  constructor() {
    this.fake.connected.add(leader);
    this.worker = new Worker(this.fake.context, {
      inputs: new InputGate(
        this.fake.context,
        {
          fetch: (_cid: Cid, done: FetchDone) => (this.fetched.push(done), () => undefined),
        } as Partial<Blobs> as Blobs,
        {} as Caches,
        {} as ClaimImages,
      ),
      requests: {
        ask: (request) => (this.asked.push(request), () => undefined),
        readers: new OutputReaders(),
      },
      lostBlobs: () => 0,
      receiveBytesPerSecond: () => 0,
      others: () => this.others,
      specOf: () => (this.known ? { runId, spec: this.spec } : undefined),
      hinted: () => undefined,
      answered: () => undefined,
      member: () => this.member,
      members: () => [],
      soleVoterMs: () => 0,
      checkSuspended: () => undefined,
      hasRoom: () => this.hasRoom,
      place: (_claims, done) => done([]),
      refused: () => undefined,
    });
    this.worker.follow(cellName, leader);
  }

  take<T extends WorkMessage['type']>(type: T): Extract<WorkMessage, { type: T }>[] {
    this.fake.pass();
    return this.fake
      .takeWork()
      .flatMap(({ message }) =>
        message.type === type ? [message as Extract<WorkMessage, { type: T }>] : [],
      );
  }

  receive(message: WorkMessage, from: NodeId = leader): void {
    this.fake.process.run(() => this.worker.receive(from, message));
  }

  open(session = 7): void {
    const [request] = this.take('sessionOpen').slice(-1);
    assert.ok(request);
    this.receive({
      type: 'sessionReply',
      id: request.id,
      session,
      error: '',
      hint,
      level: 0,
      version: '',
    });
    assert.equal(this.worker.sessionId, session);
  }

  assign(
    fence: Fence,
    index: number,
    session = 7,
    inputs: AssignItem['inputs'] = [],
    isAhead = false,
  ): void {
    const item: AssignItem = {
      run: RUN,
      module: index,
      fence,
      generation: 1,
      attempt: 1,
      inputsHash: 'h',
      needs: [],
      inputs,
      inputHolders: inputs.map(() => []),
      checkpoint: null,
      item: null,
    };
    const ahead = isAhead ? [fence] : [];
    this.receive({ type: 'assign', cell: this.cell, session, items: [item], ahead });
  }

  /** Replies to the newest keepalive as the leader. */
  ack(
    more: {
      readonly known?: boolean;
      readonly stop?: Fence[];
      readonly from?: NodeId;
      readonly tools?: readonly WantedTool[];
    } = {},
  ): void {
    const [keepalive] = this.take('keepalive').slice(-1);
    assert.ok(keepalive);
    const { known = true, stop = [], from = leader, tools = [] } = more;
    this.receive(
      {
        type: 'keepaliveReply',
        cell: cellName,
        session: keepalive.session,
        sequence: keepalive.sequence,
        known,
        stop,
        contacts: [],
        voters: 0,
        live: 0,
        finished: 0,
        ...NO_CLOCKS,
        tools,
      },
      from,
    );
  }

  runSpec(): void {
    const bytes = encodeSpec(this.spec);
    this.receive({
      type: 'runSpec',
      cell: cellName,
      run: RUN,
      runId,
      offset: 0,
      total: bytes.length,
      bytes,
    });
  }

  get started(): Fence[] {
    return this.executor.running();
  }
}

test('a worker starts modules only for its own open session and cell', () => {
  const fixture = new Fixture();
  fixture.assign(1, 0, 0);
  fixture.assign(2, 0);
  fixture.open();
  fixture.assign(3, 0, 6);
  fixture.receive({ type: 'assign', cell: 'other' as typeof cellName, session: 7, items: [] });
  assert.deepEqual(fixture.started, []);
  fixture.assign(4, 0);
  fixture.assign(4, 0);
  assert.deepEqual(fixture.started, [4]);
});

test('a worker accepts a session only from the node that it sent the request to', () => {
  const fixture = new Fixture();
  const [request] = fixture.take('sessionOpen');
  fixture.receive(
    { type: 'sessionReply', id: request!.id, session: 9, error: '', hint, level: 0, version: '' },
    nodeId('stranger'),
  );
  assert.equal(fixture.worker.sessionId, 0);
});

test('a worker starts an effectful module only if it has recently heard from the leader', () => {
  const fixture = new Fixture();
  fixture.open();
  const { selfFenceMs } = fixture.fake.context.timing;
  assert.equal(
    fixture.executor.deadline,
    fixture.fake.context.now() + selfFenceMs,
    'opening a session is such a word',
  );
  fixture.assign(1, 1);
  assert.deepEqual(fixture.started, [1]);
  fixture.fake.pass(selfFenceMs + 1);
  fixture.assign(2, 1);
  assert.deepEqual(fixture.started, [1]);
  assert.deepEqual(
    fixture.take('decline').flatMap(({ claims }) => claims.map(({ fence }) => fence)),
    [2],
  );
  fixture.fake.pass(1000);
  fixture.ack({ from: nodeId('stranger') });
  fixture.assign(3, 1);
  assert.deepEqual(fixture.started, [1], 'another node cannot say it');
  fixture.fake.pass(1000);
  fixture.ack();
  fixture.assign(4, 1);
  assert.deepEqual(fixture.started, [1, 4]);
});

test('a worker sends a keepalive as soon as it reconnects to the leader', () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(1, 1);
  const { keepaliveMs, selfFenceMs } = fixture.fake.context.timing;
  // Advance to just after a lost keepalive, with less than one keepalive interval left on the
  // lease.
  fixture.fake.pass(selfFenceMs - keepaliveMs / 2);
  fixture.take('keepalive');
  const reach = (peer: NodeId): void => fixture.fake.process.run(() => fixture.worker.peerUp(peer));
  reach(nodeId('another'));
  assert.deepEqual(fixture.take('keepalive'), []);
  reach(leader);
  const reachedAt = fixture.fake.context.now();
  fixture.ack();
  assert.equal(fixture.executor.deadline, reachedAt + selfFenceMs);
});

test('a node with a full disk offers no slots and starts nothing until space is freed', () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(1, 0);
  fixture.take('keepalive');
  fixture.hasRoom = false;
  fixture.fake.process.run(() => fixture.worker.offer());
  assert.deepEqual(
    fixture.take('keepalive').map(({ slots }) => slots),
    [0],
  );
  fixture.assign(2, 0);
  assert.equal(fixture.take('decline').length, 1);
  assert.deepEqual([...fixture.executor.started.keys()], [1], 'what is executed goes on');
  fixture.fake.process.run(() => fixture.worker.endLargest());
  assert.deepEqual(fixture.executor.cancelled, ['1 now NODE_EXHAUSTED']);
  fixture.hasRoom = true;
  fixture.fake.process.run(() => fixture.worker.offer());
  assert.ok((fixture.take('keepalive')[0]?.slots ?? 0) > 0);
});

test('a node that runs out of resources requeues the module without counting an attempt', () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(1, 0);
  fixture.take('keepalive');
  const { done } = fixture.executor.started.get(1)!;
  fixture.fake.process.run(() => done({ ...failed('NODE_EXHAUSTED'), tail: '' }));
  fixture.fake.pass();
  const told = fixture.fake
    .takeWork()
    .map(({ message }) => message)
    .filter(({ type }) => type !== 'sessionOpen');
  const [keepalive, decline] = told;
  assert.ok(
    keepalive?.type === 'keepalive' && keepalive.slots === 0,
    'first it offers nothing, so that the module does not come back',
  );
  assert.ok(decline?.type === 'decline' && decline.claims.length === 1 && !decline.needSpec);
  assert.equal(told.filter(({ type }) => type === 'results').length, 0);
  fixture.fake.pass(9000);
  assert.equal(fixture.take('keepalive').at(-1)?.slots ?? 0, 0);
  fixture.fake.pass(2000);
  assert.notEqual(fixture.take('keepalive').at(-1)?.slots, 0);
});

test('after a suspend that outlasts its lease, a worker kills its effectful modules and requests its session again', () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(1, 0);
  fixture.assign(2, 1);
  fixture.fake.pass(1000);
  const [keepalive] = fixture.take('keepalive').slice(-1);
  fixture.fake.process.run(() => fixture.worker.suspended(10_000));
  assert.deepEqual(fixture.executor.cancelled, ['2 now MODULE_FENCED']);
  fixture.receive({
    type: 'keepaliveReply',
    cell: cellName,
    session: 7,
    sequence: keepalive!.sequence,
    known: true,
    stop: [],
    contacts: [],
    voters: 0,
    live: 0,
    finished: 0,
    ...NO_CLOCKS,
    tools: [],
  });
  fixture.assign(3, 1);
  assert.deepEqual(fixture.started, [1, 2]);
  fixture.open();
  fixture.assign(3, 1);
  assert.deepEqual(fixture.started, [1, 2, 3]);
});

test('a worker probes for required tools and reports them in a new session without interrupting work', () => {
  const fixture = new Fixture();
  const tools = [{ name: 'gzip', withVersion: false }];
  const opened = (): unknown =>
    fixture
      .take('sessionOpen')
      .map(({ capabilities, running }) => [
        Object.hasOwn(capabilities.tools, 'gzip'),
        running.map(({ fence }) => fence),
      ]);
  const answered = (): void => {
    fixture.fake.pass(1000);
    fixture.ack({ tools });
    fixture.fake.pass(0);
  };
  fixture.open();
  fixture.assign(1, 0);
  answered();
  assert.deepEqual(opened(), [], 'it is not here');
  fixture.installed.set('gzip', '');
  answered();
  assert.deepEqual(opened(), [], 'nobody looks all the time');
  for (let second = 0; second < 4; second++) answered();
  assert.deepEqual(opened(), [[true, [1]]]);
});

for (const { name, failing, isDown, offersSlots } of [
  {
    name: 'a node whose container engine is down offers its slots to other modules',
    failing: [1],
    isDown: true,
    offersSlots: true,
  },
  {
    name: 'a node backs off if a module with a container exhausts it while the engine answers',
    failing: [1],
    isDown: false,
    offersSlots: false,
  },
  {
    name: 'a dead engine does not end a back-off that another module has caused',
    failing: [2, 1],
    isDown: true,
    offersSlots: false,
  },
]) {
  test(name, () => {
    const fixture = new Fixture();
    const tools = [{ name: ENGINE_TOOL, withVersion: false }];
    const requires = { tools: { [ENGINE_TOOL]: '*' } };
    fixture.spec = spec([module('enclosed', [], { requires }), module('plain')]);
    fixture.installed.set(ENGINE_TOOL, '');
    fixture.open();
    fixture.fake.pass(1000);
    fixture.ack({ tools });
    fixture.open(8);
    fixture.assign(1, 0, 8);
    fixture.assign(2, 1, 8);
    if (isDown) fixture.installed.clear();
    for (const fence of failing) {
      const { done } = fixture.executor.started.get(fence)!;
      fixture.fake.process.run(() => done({ ...failed('NODE_EXHAUSTED'), tail: '' }));
    }
    fixture.ack({ tools });
    if (isDown) fixture.open(9);
    fixture.fake.pass(1000);
    const { slots } = fixture.take('keepalive').at(-1)!;
    assert.equal(slots === fixture.fake.context.capabilities.slots, offersSlots);
  });
}

test('an assigned module starts when its run specification arrives, unless the session has ended', () => {
  const fixture = new Fixture();
  fixture.known = false;
  fixture.open();
  fixture.assign(1, 0);
  assert.deepEqual(
    fixture.take('decline').map(({ needSpec }) => needSpec),
    [true],
  );
  fixture.runSpec();
  assert.deepEqual(fixture.started, [1]);
  const other = new Fixture();
  other.known = false;
  other.open();
  other.assign(1, 1);
  other.fake.pass(1000);
  other.ack({ known: false });
  assert.deepEqual(
    other.take('sessionOpen').map(({ running }) => running),
    [[]],
  );
  other.receive({
    type: 'sessionReply',
    id: 2,
    session: 8,
    error: '',
    hint,
    level: 0,
    version: '',
  });
  other.runSpec();
  assert.deepEqual(other.started, [], 'somebody else may have it now');
});

test('a worker carries its running modules and unrecorded results over to its next session', () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(1, 0);
  fixture.assign(2, 0);
  fixture.fake.process.run(() => fixture.executor.started.get(1)!.done(succeeded()));
  const [results] = fixture.take('results');
  fixture.fake.pass(1000);
  fixture.ack({ known: false });
  const [open] = fixture.take('sessionOpen');
  assert.deepEqual(open?.running.map(({ fence }) => fence).sort(), [1, 2]);
  fixture.receive({
    type: 'resultsReply',
    id: results!.id,
    verdicts: ['accepted'],
    nodes: [],
    hint,
  });
  fixture.assign(1, 0);
  assert.deepEqual(fixture.started, [1, 2]);
});

test('a module that its node stops is requeued and never restarted with the same fence', () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(1, 0);
  fixture.fake.process.run(() =>
    fixture.executor.started.get(1)!.done({ ...failed('NODE_STOPPING'), tail: '' }),
  );
  assert.deepEqual(
    fixture.take('decline').flatMap(({ claims }) => claims.map(({ fence }) => fence)),
    [1],
  );
  fixture.assign(1, 0);
  assert.deepEqual(
    fixture.take('decline').flatMap(({ claims }) => claims.map(({ fence }) => fence)),
    [1],
  );
  assert.ok(fixture.worker.idle);
});

test('a lost supervisor is reported as a node restart, and surviving executions continue', () => {
  const fixture = new Fixture();
  fixture.open();
  for (const fence of [1, 2, 3]) fixture.assign(fence, 0);
  fixture.take('keepalive');
  for (const fence of [1, 2])
    fixture.fake.process.run(() =>
      fixture.executor.started.get(fence)!.done({ ...failed('SUPERVISOR_LOST'), tail: '' }),
    );
  fixture.fake.pass();
  const [opening, ...others] = fixture.take('sessionOpen');
  assert.deepEqual(others, []);
  assert.notEqual(opening?.bootId, fixture.fake.context.bootId);
  assert.deepEqual(
    opening?.running.map(({ fence }) => fence),
    [3],
  );
  assert.deepEqual(
    fixture.fake.context.troubles.list().map(({ code }) => code),
    ['supervisor-lost'],
  );
});

test('a draining node that loses its supervisor requeues a module and keeps its output', () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(1, 0);
  fixture.fake.process.run(() => fixture.worker.drain(false));
  fixture.fake.process.run(() =>
    fixture.executor.started.get(1)!.done({ ...failed('SUPERVISOR_LOST'), tail: 'half done' }),
  );
  fixture.fake.pass();
  const [result] = fixture.take('results').flatMap(({ items }) => items);
  assert.equal(result?.outcome.tail, 'half done');
  assert.equal(result.outcome.error?.code, 'NODE_STOPPING');
});

test('a node backs off exponentially and offers no free slots when a problem recurs', () => {
  const rest = new Backoff();
  assert.equal(rest.begin('exhausted', 0, 3.5), 10_000);
  assert.deepEqual(
    [rest.slotsOf(8, 9_999), rest.slotsOf(2, 9_999), rest.slotsOf(8, 10_000)],
    [3, 2, 8],
  );
  assert.equal(rest.begin('exhausted', 10_100, 0), 20_000);
  assert.equal(rest.begin('exhausted', 20_100, 0), 10_000, 'the same rest');
  assert.equal(rest.begin('exhausted', 30_200, 0), 40_000);
  assert.equal(rest.begin('supervisor-lost', 200_000, 0), 1_000, 'that was long ago');
  let [now, lengthMs] = [300_000, 0];
  for (let time = 0; time < 12; time++) now += lengthMs = rest.begin('supervisor-lost', now, 0);
  assert.equal(lengthMs, 300_000);
});

for (const code of ['NODE_STOPPING', 'MODULE_FENCED', 'NODE_EXHAUSTED']) {
  test(`a worker that requeues a module with ${code} sends a result only if the module produced output`, () => {
    const fixture = new Fixture();
    fixture.open();
    fixture.assign(1, 0);
    fixture.assign(2, 0);
    fixture.fake.process.run(() =>
      fixture.executor.started.get(1)!.done({ ...failed(code), tail: 'half way\n' }),
    );
    const [result] = fixture.take('results').flatMap(({ items }) => items);
    assert.deepEqual(
      [result?.fence, result?.outcome.error?.code, result?.outcome.tail],
      [1, code, 'half way\n'],
    );
    assert.deepEqual(fixture.take('decline'), []);
    fixture.fake.process.run(() =>
      fixture.executor.started.get(2)!.done({ ...failed(code), tail: '' }),
    );
    assert.deepEqual(
      fixture.take('decline').flatMap(({ claims }) => claims.map(({ fence }) => fence)),
      [2],
    );
  });
}

test("a worker declines a new cell's claim while an old execution with the same fence is still running", () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(9, 0);
  const { done } = fixture.executor.started.get(9)!;
  const other = 'other' as typeof cellName;
  fixture.fake.process.run(() => fixture.worker.follow(other, leader));
  fixture.open(8);
  const assign = (): void =>
    fixture.receive({
      type: 'assign',
      cell: other,
      session: 8,
      items: [
        {
          run: RUN,
          module: 0,
          fence: 9,
          generation: 1,
          attempt: 1,
          inputsHash: 'h',
          needs: [],
          inputs: [],
          inputHolders: [],
          checkpoint: null,
          item: null,
        },
      ],
    });
  assign();
  assert.deepEqual(
    fixture.take('decline').map(({ claims }) => claims.map(({ fence }) => fence)),
    [[9]],
  );
  fixture.fake.process.run(() => done(failed()));
  assert.deepEqual(fixture.take('results'), []);
  assert.equal(fixture.worker.slotsUsed, 0);
});

test('a worker that switches cells kills its running modules and discards their results', () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(1, 0);
  fixture.fake.process.run(() => fixture.worker.follow('other' as typeof cellName, leader));
  assert.deepEqual(fixture.executor.cancelled, ['1 now MODULE_CANCELLED']);
  fixture.fake.process.run(() => fixture.executor.started.get(1)!.done(succeeded()));
  fixture.fake.pass(3000);
  assert.deepEqual(fixture.take('results'), []);
  assert.ok(fixture.worker.idle);
});

test('a worker resends a pending result as soon as it hears from a new leader', () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.ack();
  fixture.assign(1, 0);
  const next = nodeId('next');
  fixture.fake.connected.add(next);
  fixture.fake.process.run(() => fixture.executor.started.get(1)!.done(succeeded()));
  fixture.take('results');
  fixture.fake.process.run(() => fixture.worker.follow(cellName, next));
  assert.equal(fixture.take('results').length, 1);
  fixture.fake.pass(15);
  fixture.ack({ from: next });
  assert.equal(fixture.take('results').length, 1);
  fixture.fake.pass(100);
  assert.equal(fixture.take('results').length, 0);
});

test('a worker declines a module if the stop request arrives before the assignment', () => {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(4, 0);
  fixture.take('decline');
  fixture.receive({
    type: 'stop',
    cell: cellName,
    session: 7,
    fences: [4, 5],
    reason: 'cancelled',
  });
  assert.deepEqual(
    fixture.take('decline').map(({ claims, needSpec }) => [claims, needSpec]),
    [[[{ run: 0, module: 0, fence: 5 }], false]],
  );
  fixture.assign(5, 0);
  assert.ok(!fixture.started.includes(5));
  assert.deepEqual(
    fixture.take('decline').map(({ claims }) => claims.map(({ fence }) => fence)),
    [[5]],
    'its Assign came after the Stop',
  );
});

test('an exclusive module does not start if contact with the leader lapsed while its inputs were being fetched', () => {
  const fixture = new Fixture();
  const files = { inputs: [{ variable: 'IN', module: 0, output: 'o' }], outputs: [] };
  fixture.spec = spec([
    module('plain'),
    module('effect', [0], { effectful: true, files }),
    module('pure', [0], { files }),
  ]);
  fixture.open();
  fixture.ack();
  const ref: FilesRef = { kind: 'file', cid: 'x' as Cid, name: 'x', size: 1, count: 1 };
  fixture.assign(1, 1, 7, [[ref]]);
  fixture.assign(2, 2, 7, [[ref]]);
  assert.equal(fixture.fetched.length, 2);
  fixture.fake.pass(fixture.fake.context.timing.selfFenceMs + 1);
  fixture.ack();
  const declined = fixture
    .take('decline')
    .flatMap(({ claims }) => claims.map(({ fence }) => fence));
  // Fetching takes two rounds: first the file lists, then the files.
  for (const round of [1, 2])
    for (const done of fixture.fetched.splice(0))
      fixture.fake.process.run(() => done(undefined, round));
  assert.deepEqual([fixture.started, declined], [[2], [1]]);
});

test('an exclusive module does not start if its inputs arrive while the leader is unreachable', () => {
  const fixture = new Fixture();
  const files = { inputs: [{ variable: 'IN', module: 0, output: 'o' }], outputs: [] };
  fixture.spec = spec([module('plain'), module('effect', [0], { effectful: true, files })]);
  fixture.open();
  fixture.assign(1, 1, 7, [[{ kind: 'file', cid: 'x' as Cid, name: 'x', size: 1, count: 1 }]]);
  fixture.fake.pass(fixture.fake.context.timing.selfFenceMs + 1);
  for (const round of [1, 2]) {
    for (const done of fixture.fetched.splice(0))
      fixture.fake.process.run(() => done(undefined, round));
    fixture.fake.pass();
  }
  assert.deepEqual(
    [
      fixture.started,
      fixture.take('decline').flatMap(({ claims }) => claims.map(({ fence }) => fence)),
    ],
    [[], [1]],
  );
});

test('a module is requeued rather than failed if its inputs cannot be stored', () => {
  const fixture = new Fixture();
  fixture.spec = spec([
    module('plain'),
    module('pure', [0], {
      files: { inputs: [{ variable: 'IN', module: 0, output: 'o' }], outputs: [] },
    }),
  ]);
  fixture.open();
  for (const code of ['BLOB_DISK_FULL', 'BLOB_STORE_FAILED', 'LIMIT_EXCEEDED'] as const) {
    const fence = fixture.fake.notes.length + 1;
    fixture.assign(fence, 1, 7, [
      [{ kind: 'file', cid: 'x' as Cid, name: 'x', size: 1, count: 1 }],
    ]);
    for (const done of fixture.fetched.splice(0))
      fixture.fake.process.run(() => done(new SkeinError(code, 'no room'), 0));
    assert.deepEqual(
      fixture.take('decline').flatMap(({ claims }) => claims.map((claim) => claim.fence)),
      [fence],
      code,
    );
  }
});

/** Returns a worker whose only module fills all slots. Claim 1 runs, and 2 to 4 are queued. */
function withQueue(requires: { cpu?: number; memory?: number } = {}): Fixture {
  const fixture = new Fixture();
  const { slots } = fixture.fake.context.capabilities;
  fixture.spec = spec([module('wide', [], { requires: { cpu: slots, ...requires } })]);
  fixture.open();
  for (const fence of [1, 2, 3, 4]) fixture.assign(fence, 0, 7, [], fence > 1);
  assert.deepEqual(fixture.started, [1]);
  return fixture;
}

function declinedBy(fixture: Fixture): Fence[] {
  return fixture.take('decline').flatMap(({ claims }) => claims.map(({ fence }) => fence));
}

function end(fixture: Fixture, fence: Fence, outcome = succeeded()): void {
  fixture.fake.process.run(() => fixture.executor.started.get(fence)!.done(outcome));
}

test('a worker starts the next queued claim as soon as a process exits, and reports the start', () => {
  const fixture = withQueue();
  fixture.assign(2, 0, 7, [], true);
  fixture.fake.process.run(() => fixture.executor.started.get(1)!.exited!());
  assert.deepEqual(fixture.started, [1, 2]);
  end(fixture, 1);
  assert.deepEqual(fixture.started, [1, 2], 'the slot is freed only once');
  const starts = fixture.take('started').flatMap((message) => message.starts);
  assert.deepEqual(starts, [{ run: RUN, module: 0, fence: 2, agoMs: 0 }]);
  fixture.fake.pass(fixture.fake.context.timing.keepaliveMs);
  assert.deepEqual(fixture.take('keepalive').at(-1)!.queued, [3, 4]);
});

test('a queued claim waits for memory as well as for a slot', () => {
  const { memory } = new Fixture().fake.context.capabilities;
  const fixture = withQueue({ cpu: 1, memory });
  end(fixture, 1);
  assert.deepEqual(fixture.started, [1, 2]);
});

test('a recall returns the claims that have not started, even one that is still in transit', () => {
  const fixture = withQueue();
  end(fixture, 1);
  const claims = [2, 3, 9].map((fence) => ({ run: RUN, module: 0, fence }));
  fixture.receive({ type: 'recall', cell: cellName, claims });
  assert.deepEqual(declinedBy(fixture), [3, 9]);
  for (const fence of [3, 9]) fixture.assign(fence, 0, 7, [], true);
  end(fixture, 2);
  end(fixture, 4);
  assert.deepEqual([fixture.started, fixture.executor.cancelled], [[1, 2, 4], []]);
});

test('a worker returns its queue after a failure of the node, without disk space, or without a lease', () => {
  const causes: ((fixture: Fixture) => Outcome)[] = [
    () => ({ ...failed(), error: { code: 'MODULE_SPAWN', message: '' } }),
    (fixture) => ((fixture.hasRoom = false), succeeded()),
    ({ fake }) => (fake.pass(fake.context.timing.selfFenceMs + 1), succeeded()),
  ];
  for (const cause of causes) {
    const fixture = withQueue();
    end(fixture, 1, cause(fixture));
    assert.deepEqual([fixture.started, declinedBy(fixture)], [[1], [2, 3, 4]]);
  }
});

test('a worker keeps its queue after a failure, unless failures repeat', () => {
  const fixture = withQueue();
  for (const fence of [1, 2]) end(fixture, fence, failed());
  assert.deepEqual([fixture.started, declinedBy(fixture)], [[1, 2, 3], []]);
  end(fixture, 3, failed());
  assert.deepEqual([fixture.started, declinedBy(fixture)], [[1, 2, 3], [4]]);
});

test('a failure of a fail-fast module returns the queue only if no retry follows', () => {
  const retry = { attempts: 2, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };
  const failsFast = module('item', [], { together: ['all'], retry });
  const returns = (attempt: number, more = {}): boolean =>
    new FailureRule().returnsQueue({ ...failed(), ...more }, failsFast, attempt);
  assert.deepEqual([returns(1), returns(2), returns(1, { isFinal: true })], [false, true, true]);
});

test('a task that throws RetryLater never returns the queue, and counts as no failure', () => {
  const action = {
    type: 'bundle',
    bundle: 'code',
    export: TASK_EXPORT,
    sourceName: 't.ts',
  } as const;
  const task = module('task', [], { action });
  const threw: Outcome = { ...failed(), error: { code: 'MODULE_THREW', message: '' } };
  const postponed = { ...threw, values: { [POSTPONED_OUTPUT]: 1000 } };
  const rule = new FailureRule();
  const outcomes = [threw, postponed, postponed, postponed, threw, threw];
  assert.deepEqual(
    outcomes.map((outcome) => rule.returnsQueue(outcome, task, 1)),
    [false, false, false, false, false, true],
  );
  assert.equal(new FailureRule().returnsQueue(postponed, { ...task, together: ['all'] }, 1), false);
});

/** Returns a fixture whose slots are held by a stream: call 3 runs, 4 and 5 follow, and 6 is queued. */
function withStream(): Fixture {
  const fixture = new Fixture();
  const action = { type: 'bundle', bundle: 'code', export: 'f', sourceName: 'f.ts' } as const;
  const requires = { cpu: fixture.fake.context.capabilities.slots };
  fixture.spec = spec([module('call', [], { action, requires })]);
  fixture.open();
  for (const fence of [1, 2]) {
    fixture.assign(fence, 0);
    end(fixture, fence, { ...succeeded(), durationMs: 1 });
  }
  for (const fence of [3, 4, 5, 6]) fixture.assign(fence, 0, 7, [], fence > 3);
  assert.deepEqual([...fixture.executor.streamed.keys()], [4, 5]);
  return fixture;
}

function report(fixture: Fixture, fence: Fence, event: 'begun' | 'returned'): void {
  fixture.fake.process.run(() => fixture.executor.streamed.get(fence)![event]());
}

test('a stream holds one slot, and its calls count as queued until they begin', () => {
  const fixture = withStream();
  end(fixture, 3, { ...succeeded(), durationMs: 1000 });
  report(fixture, 4, 'begun');
  fixture.fake.pass(fixture.fake.context.timing.keepaliveMs);
  assert.deepEqual(fixture.take('keepalive').at(-1)!.queued, [5, 6]);
  assert.deepEqual(fixture.started, [1, 2, 3]);
  assert.equal(fixture.worker.slotsUsed, fixture.fake.context.capabilities.slots);
});

function startsOf(fixture: Fixture): Fence[] {
  return fixture.take('started').flatMap(({ starts }) => starts.map(({ fence }) => fence));
}

test('a quick call in a stream needs no report of its start, and a slow one gets it in time', () => {
  const fixture = withStream();
  const quick = { ...succeeded(), durationMs: 1 };
  end(fixture, 3, quick);
  report(fixture, 4, 'begun');
  assert.deepEqual(startsOf(fixture), [], 'the result of call 3 travels alone');
  fixture.fake.process.run(() => fixture.executor.streamed.get(4)!.done(quick));
  report(fixture, 5, 'begun');
  fixture.fake.pass(250);
  assert.deepEqual(startsOf(fixture), [5]);
});

test('the calls that a stream returns regain their places in the queue', () => {
  const fixture = withStream();
  for (const fence of [4, 5]) report(fixture, fence, 'returned');
  end(fixture, 3);
  assert.deepEqual([fixture.started, declinedBy(fixture)], [[1, 2, 3, 4], []]);
});

test('a recalled call is declined only once its stream has returned it', () => {
  const fixture = withStream();
  const claims = [4, 5].map((fence) => ({ run: RUN, module: 0, fence }));
  fixture.receive({ type: 'recall', cell: cellName, claims });
  assert.deepEqual([declinedBy(fixture), fixture.executor.closedStreams], [[], 1]);
  report(fixture, 4, 'begun');
  report(fixture, 5, 'returned');
  assert.deepEqual(declinedBy(fixture), [5]);
});

test('a new session waits until it is known which streamed calls have begun', () => {
  const fixture = withStream();
  fixture.ack({ known: false });
  assert.deepEqual(fixture.take('sessionOpen'), []);
  report(fixture, 4, 'begun');
  report(fixture, 5, 'returned');
  const listed = fixture.take('sessionOpen').flatMap(({ running }) => running);
  assert.deepEqual(
    listed.map(({ fence }) => fence).toSorted((a, b) => a - b),
    [1, 2, 3, 4],
  );
});

test('a member waits briefly for its replica before it asks for the run of a queued claim', () => {
  const fixture = new Fixture();
  fixture.member = 'member' as MemberId;
  fixture.open();
  fixture.ack();
  fixture.known = false;
  fixture.assign(1, 0, 7, [], true);
  assert.deepEqual(declinedBy(fixture), []);
  fixture.fake.pass(100);
  assert.deepEqual(
    fixture.take('decline').map(({ needSpec }) => needSpec),
    [true],
  );
  fixture.known = true;
  fixture.fake.process.run(() => fixture.worker.replicaAdvanced());
  fixture.fake.pass();
  assert.deepEqual(fixture.started, [1]);
});

test('a worker drops its queue when it opens a session, and lists only what has started', () => {
  const fixture = withQueue();
  fixture.ack({ known: false });
  const listed = fixture.take('sessionOpen').flatMap(({ running }) => running);
  end(fixture, 1);
  assert.deepEqual([listed.map(({ fence }) => fence), fixture.started], [[1], [1]]);
});

test('a worker returns its queue when a claim has waited for 10 s', () => {
  const fixture = withQueue();
  const { keepaliveMs } = fixture.fake.context.timing;
  const declinedWithin = (ms: number): Fence[] =>
    Array.from({ length: ms / keepaliveMs }).flatMap(() => {
      fixture.fake.pass(keepaliveMs);
      return declinedBy(fixture);
    });
  assert.deepEqual(declinedWithin(8000), []);
  assert.deepEqual(declinedWithin(4000), [2, 3, 4]);
});

test('a worker declines a late claim whose memory a queued claim has taken', () => {
  const fixture = new Fixture();
  const { memory } = fixture.fake.context.capabilities;
  fixture.spec = spec([module('large', [], { requires: { cpu: 0.5, memory } })]);
  fixture.open();
  fixture.assign(2, 0, 7, [], true);
  fixture.assign(1, 0);
  assert.deepEqual([fixture.started, declinedBy(fixture)], [[2], [1]]);
});

test('successes wait for each other while the queue has more work, but not for long', () => {
  const fixture = withQueue();
  for (const fence of [5, 6, 7, 8]) fixture.assign(fence, 0, 7, [], true);
  const sent = () => fixture.take('results').map(({ items }) => items.map(({ fence }) => fence));
  for (const fence of [1, 2, 3]) end(fixture, fence);
  assert.deepEqual(sent(), [[1]]);
  fixture.fake.pass(150);
  assert.deepEqual(sent(), [[2, 3]]);
  for (const fence of [4, 5, 6]) end(fixture, fence);
  assert.deepEqual(sent(), [[4, 5, 6]]);
});

test('a worker offers whole slots while a module that holds half of one is slow to stop', () => {
  const fixture = new Fixture();
  fixture.spec = spec([module('half', [], { requires: { cpu: 0.5 } })]);
  fixture.open();
  fixture.assign(1, 0);
  fixture.receive({ type: 'stop', cell: cellName, session: 7, fences: [1], reason: 'cancelled' });
  fixture.fake.pass(2000);
  const { slots } = fixture.fake.context.capabilities;
  assert.equal(fixture.take('keepalive').at(-1)!.slots, slots - 1);
});

test('the slots in use have no rounding error after fractional modules', () => {
  const fixture = new Fixture();
  fixture.spec = spec([0.1, 0.2].map((cpu, at) => module(`m${at}`, [], { requires: { cpu } })));
  fixture.open();
  fixture.assign(1, 0);
  fixture.assign(2, 1);
  assert.equal(fixture.worker.slotsUsed, 0.3);
  end(fixture, 1);
  end(fixture, 2);
  assert.equal(fixture.worker.slotsUsed, 0);
});

/** Returns a worker that has sent the result of fence 1, and the steps that can follow. */
function beforeTakeover(): { fixture: Fixture; answer: () => void; takeOver: () => void } {
  const fixture = new Fixture();
  fixture.open();
  fixture.assign(1, 0);
  end(fixture, 1);
  const { id } = fixture.take('results')[0]!;
  return {
    fixture,
    answer: () =>
      fixture.receive({ type: 'resultsReply', id, verdicts: ['accepted'], nodes: [], hint }),
    takeOver: () => {
      fixture.cell = 'successor' as CellId;
      fixture.worker.renamed(fixture.cell);
      fixture.worker.follow(fixture.cell, leader);
    },
  };
}

test('after a takeover, a worker declines a claim whose result only the old cell has', () => {
  const { fixture, answer, takeOver } = beforeTakeover();
  answer();
  takeOver();
  fixture.open();
  fixture.assign(1, 0);
  assert.deepEqual(declinedBy(fixture), [1]);
});

test('after a takeover, a late reply of the old cell does not keep a result from the new one', () => {
  const { fixture, answer, takeOver } = beforeTakeover();
  takeOver();
  answer();
  fixture.open();
  const sent = fixture.take('results').map(({ cell, items }) => [cell, items[0]!.fence]);
  assert.deepEqual(sent, [[fixture.cell, 1]]);
});
