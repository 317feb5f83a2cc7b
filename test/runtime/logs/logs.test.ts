/**
 * Tests log streaming between simulated nodes: live through another node, by offset, across
 * partitions and crashes, and from storage.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import test from 'node:test';
import * as fc from 'fast-check';
import { truncationMarker } from '../../../src/core/lib/truncation-marker.ts';
import { nodeId, type Cid, type RunId } from '../../../src/core/lib/ids.ts';
import type { LogRef } from '../../../src/core/cell/spec/types.ts';
import type { ModuleRecord } from '../../../src/core/cell/state/state.ts';
import { isSkeinError } from '../../../src/errors.ts';
import type { LogEvent, LogOptions } from '../../../src/runtime/api.ts';
import { LogFollower } from '../../../src/runtime/logs/follower.ts';
import type { ExecutionLog, ModuleLogs } from '../../../src/runtime/logs/view.ts';
import { partOfTail, placeInBlob, wholeCharacters } from '../../../src/runtime/logs/stored.ts';
import {
  SERVICE_VARIABLE,
  SUMMARY_VARIABLE,
  type Behaviour,
} from '../../../sim/workload/behaviour.ts';
import { INDEXED_VARIABLE } from '../../../sim/ports/executor.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { Stage } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { FakeContext } from '../fake-context.ts';

// ── Offsets ──

test('reads a stored log from any offset, with one marker for the truncated range', () => {
  fc.assert(
    fc.property(
      fc.nat(3000),
      fc.nat(3000),
      fc.nat(3000),
      fc.integer({ min: 1, max: 500 }),
      fc.nat(9000),
      (cutAt, cut, end, piece, from) => {
        const bytes = createHash('sha512').update(`${cutAt}`).digest();
        const printed = Buffer.from(
          Array.from({ length: cutAt + cut + end }, (_, i) => bytes[i % 64]! ^ (i >>> 6)),
        );
        const mark = cut === 0 ? Buffer.alloc(0) : Buffer.from(truncationMarker(cut));
        const stored = Buffer.concat([
          printed.subarray(0, cutAt),
          mark,
          printed.subarray(cutAt + cut),
        ]);
        const log: LogRef = {
          cid: 'b' as Cid,
          size: stored.length,
          cut,
          cutAt: cut === 0 ? 0 : cutAt,
        };
        const start = Math.min(from, printed.length);
        const read: Buffer[] = [];
        for (let at = start; ;) {
          const place = placeInBlob(log, at, piece);
          if (place === undefined) break;
          assert.ok(place.length > 0 && place.from + place.length <= stored.length);
          read.push(stored.subarray(place.from, place.from + place.length));
          at = place.isMark ? cutAt + cut : at + place.length;
        }
        const inCut = start < cutAt + cut && cut > 0;
        const expected = inCut
          ? [printed.subarray(Math.min(start, cutAt), cutAt), mark, printed.subarray(cutAt + cut)]
          : [printed.subarray(start)];
        assert.ok(Buffer.concat(read).equals(Buffer.concat(expected)));
      },
    ),
  );
});

test('reads the end of a module log starting at a given byte offset', () => {
  const text = (offset: number, tail: string): string | undefined => {
    const part = partOfTail(tail, offset);
    return part && Buffer.from(part.bytes).toString();
  };
  assert.equal(text(0, 'whole\n'), 'whole\n');
  assert.equal(text(3, 'whole\n'), 'le\n');
  assert.equal(text(6, 'whole\n'), undefined);
  assert.equal(text(0, ''), undefined);
  const cut = '[100 bytes cut]\nlast\n';
  assert.equal(text(0, cut), cut);
  assert.equal(text(50, cut), cut);
  assert.equal(text(100, cut), 'last\n');
  assert.equal(text(102, cut), 'st\n');
  assert.equal(text(105, cut), undefined);
  assert.equal(partOfTail(cut, 0)?.next, 105);
});

test('text is split only at UTF-8 character boundaries', () => {
  const text = Buffer.from('aü€😀b');
  for (let length = 0; length <= text.length; length++) {
    const whole = wholeCharacters(text.subarray(0, length));
    assert.ok(length - whole <= 3);
    assert.ok(!text.toString('utf8', 0, whole).includes('\ufffd'));
  }
  assert.equal(wholeCharacters(text), text.length);
  assert.equal(wholeCharacters(Buffer.from([0x80, 0x80, 0x80, 0x80])), 4, 'no text anyway');
});

test('reads a stored log completely even if truncation split a character', () => {
  const [head, end] = [Buffer.from('€€').subarray(0, 5), Buffer.from('the end\n')];
  const stored = Buffer.concat([head, Buffer.from(truncationMarker(1000)), end]);
  const log: LogRef = { cid: 'b' as Cid, size: stored.length, cut: 1000, cutAt: head.length };
  const execution: ExecutionLog = {
    fence: 1,
    attempt: 1,
    nodeId: nodeId('a'),
    node: 'a',
    state: 'ended',
    code: '',
    tail: '',
    log,
  };
  const fake = new FakeContext();
  const follower = new LogFollower({
    context: fake.context,
    asks: undefined as never,
    look: (done) =>
      done(undefined, {
        runId: 'run' as RunId,
        module: 'm',
        phase: 'succeeded',
        final: true,
        executions: [execution],
      }),
    readBlob: (_log, from, length, done) => done(undefined, stored.subarray(from, from + length)),
    follow: false,
    attempt: 0,
    after: undefined,
  });
  const events: LogEvent[] = [];
  const read: Buffer[] = [];
  for (let count = 0; count < 20 && events.at(-1)?.type !== 'end'; count++) {
    follower.next((_error, event) => event && events.push(event));
    fake.pass(1);
    const event = events.at(-1);
    if (event?.type === 'output') read.push(Buffer.from(event.bytes));
  }
  assert.deepEqual(events.at(-1), { type: 'end', phase: 'succeeded', final: true });
  assert.ok(Buffer.concat(read).equals(stored));
});

test("follows a publisher's rounds as one log when its run finishes between two lookups", () => {
  const fake = new FakeContext();
  const module = { runId: 'run' as RunId, module: 'publish m' };
  const round = { attempt: 1, nodeId: nodeId('a'), node: 'a', code: '', tail: '', log: null };
  const lookups: ModuleLogs[] = [
    {
      ...module,
      phase: 'running',
      final: false,
      lastRound: 0,
      executions: [{ ...round, fence: 1, state: 'running' }],
    },
    {
      ...module,
      phase: 'succeeded',
      final: true,
      executions: [{ ...round, fence: 2, state: 'ended' }],
    },
  ];
  const follower = new LogFollower({
    context: fake.context,
    asks: {
      ask: (_node, _fence, _offset, _waits, done) => {
        fake.context.defer(() => done(undefined));
        return () => {};
      },
    },
    look: (done) => done(undefined, lookups.length > 1 ? lookups.shift() : lookups[0]),
    readBlob: undefined as never,
    follow: true,
    attempt: 0,
    after: undefined,
  });
  const events: LogEvent[] = [];
  for (let count = 0; count < 20 && events.at(-1)?.type !== 'end'; count++) {
    follower.next((_error, event) => event && events.push(event));
    fake.pass(10_000);
  }
  assert.deepEqual(
    events.map((event) => (event.type === 'execution' && event.isRound ? 'round' : event.type)),
    ['round', 'round', 'end'],
  );
});

// ── Between nodes ────────────────────────────────────────────────────────────────────────────────────────────────

/** A reader on one node that consumes events either immediately or on demand. */
class Reader {
  readonly events: LogEvent[] = [];
  ended = false;
  error: Error | undefined;
  readonly #lab: Lab;
  readonly #node: SimNode;
  readonly #follower: LogFollower;
  paused = false;

  constructor(lab: Lab, node: SimNode, module: string, options: LogOptions = {}) {
    this.#lab = lab;
    this.#node = node;
    let follower: LogFollower | undefined;
    lab.at(node, (runtime) => (follower = runtime.logs.follow(lab.runId, module, options)));
    this.#follower = follower!;
    this.next();
  }

  next(): void {
    this.#lab.at(this.#node, () =>
      this.#follower.next((error, event) => {
        this.error = error;
        if (event === undefined) this.ended = true;
        else {
          this.events.push(event);
          if (!this.paused) this.next();
        }
      }),
    );
  }

  /**
   * Returns each execution's output as received, checking that every offset arrived once and in
   * order.
   */
  texts(): string[] {
    const texts: string[] = [];
    let expected = 0;
    for (const event of this.events) {
      if (event.type === 'execution') {
        texts.push('');
        expected = 0;
      }
      if (event.type !== 'output') continue;
      assert.equal(event.offset, expected, 'nothing is missing, nothing comes twice');
      expected = event.next;
      texts[texts.length - 1] += Buffer.from(event.bytes).toString();
    }
    return texts;
  }

  get lines(): number {
    return (this.texts().at(-1)?.split('\n').length ?? 1) - 1;
  }
}

class Lab extends Stage {
  runId = '';
  module = '';

  constructor(seed: string, nodes: number) {
    super({ seed, mutants: new Set() }, { nodes });
    this.form();
  }

  at(node: SimNode, action: (runtime: NonNullable<SimNode['runtime']>) => void): void {
    node.incarnation?.process.run(() => node.runtime && action(node.runtime));
  }

  /**
   * Submits a run, and returns a non-leader node that is running a module. `module` is set to that
   * module.
   */
  begin(behaviour: Behaviour, env: Readonly<Record<string, string>> = {}): SimNode {
    this.submit(modulesOf(4 * this.cluster.nodes.length, behaviour, { env }));
    const { leader } = this;
    const claimed = (): ModuleRecord | undefined =>
      [...this.replica(leader).state.runs.values()][0]?.modules.find(
        ({ phase, nodeId }) => phase === 'claimed' && nodeId !== leader.id,
      );
    this.until('somebody works', () => claimed() !== undefined);
    const { run, index, nodeId } = claimed()!;
    this.runId = run.runId;
    this.module = `m${index}`;
    return this.cluster.nodes.find(({ id }) => id === nodeId)!;
  }
}

function expectedLines(text: string): void {
  const lines = text.split('\n').slice(0, -1);
  const fence = /^(\d+) line 0$/.exec(lines[0] ?? '')?.[1];
  assert.deepEqual(
    lines,
    lines.map((_, i) => `${fence} line ${i}`),
  );
}

test("a running module's output can be streamed promptly from another node", () => {
  const lab = new Lab('live', 3);
  const worker = lab.begin({ kind: 'ok', durationMs: 10_000 });
  const watcher = lab.others(worker)[0]!;
  const reader = new Reader(lab, watcher, lab.module, { follow: true });
  lab.until('lines', () => reader.lines >= 5, 5000, 1);
  const before = reader.lines;
  lab.run(1000);
  assert.ok(
    reader.lines - before >= 8,
    `${reader.lines - before} of about 10 lines came in a second`,
  );
  lab.until('the end', () => reader.ended, 30_000, 5);
  assert.equal(reader.error, undefined);
  assert.deepEqual(reader.events.at(-1), { type: 'end', phase: 'succeeded', final: true });
  expectedLines(reader.texts()[0]!);
});

test('a service log and a summary are replicated with the module log and survive the loss of its node', () => {
  const lab = new Lab('service', 3);
  const worker = lab.begin(
    { kind: 'ok', durationMs: 5_000 },
    { [SERVICE_VARIABLE]: 'db', [SUMMARY_VARIABLE]: 'done' },
  );
  const watcher = lab.others(worker)[0]!;
  const own = new Reader(lab, watcher, lab.module, { follow: true });
  lab.until('the end', () => own.ended, 30_000, 5);
  lab.run(30_000);
  lab.crash(worker, 'power');
  lab.run(5_000);
  const reader = new Reader(lab, watcher, lab.module, { service: 'db' });
  lab.until("the service's log", () => reader.ended, 60_000, 5);
  assert.equal(reader.error, undefined);
  assert.match(reader.texts().join(''), /^db served \d+\n$/);
  const [run] = lab.replica(lab.leader).state.runs.values();
  for (const { outcome } of run!.modules)
    assert.ok(lab.others(worker).some(({ blobs }) => blobs.whole.has(outcome!.log!.summary!.cid)));
});

for (const [stored, durationMs] of [
  ['in the result', 5000],
  ['in a blob', 25_000],
] as const)
  test(`streamed timestamps and step boundaries match those in the stored log index (${stored})`, () => {
    const lab = new Lab('times', 3);
    const worker = lab.begin({ kind: 'ok', durationMs }, { [INDEXED_VARIABLE]: '1' });
    const [watcher, other] = lab.others(worker);
    const read = (node: SimNode, options: LogOptions): LogEvent[] => {
      const reader = new Reader(lab, node, lab.module, options);
      lab.until('the end', () => reader.ended, 60_000, 50);
      expectedLines(reader.texts()[0]!);
      return reader.events;
    };
    const marksOf = (events: readonly LogEvent[]): unknown[] =>
      events.flatMap<unknown>((event) =>
        event.type === 'step' ? [event] : event.type === 'output' ? (event.times ?? []) : [],
      );
    const details = { timestamps: true, steps: true };
    const live = marksOf(read(watcher!, { ...details, follow: true }));
    assert.ok(live.length > durationMs / 200, `${live.length} marks`);
    assert.partialDeepStrictEqual(live[0], { type: 'step', name: 'print', offset: 0 });
    assert.deepEqual(marksOf(read(other!, details)), live);
    assert.deepEqual(marksOf(read(other!, {})), []);
    const [run] = lab.replica(lab.leader).state.runs.values();
    const { log } = run!.modules[Number(lab.module.slice(1))]!.outcome!;
    assert.equal(log?.index !== undefined, stored === 'in a blob');
  });

test('a log reader resumes where it left off after being partitioned from the worker', () => {
  const lab = new Lab('cut', 3);
  const worker = lab.begin({ kind: 'ok', durationMs: 30_000 });
  const watcher = lab.others(worker, lab.leader)[0] ?? lab.others(worker)[0]!;
  const reader = new Reader(lab, watcher, lab.module, { follow: true });
  lab.until('lines', () => reader.lines >= 5, 5000, 1);
  lab.cut(watcher, worker);
  lab.run(8000);
  const during = reader.lines;
  lab.heal(watcher, worker);
  lab.until('it catches up', () => reader.lines >= during + 60, 20_000, 5);
  assert.equal(reader.texts().length, 1);
  expectedLines(reader.texts()[0]!);
});

test("when a worker dies, a log reader sees a gap followed by the next execution's output", () => {
  const lab = new Lab('moves', 4);
  const worker = lab.begin({ kind: 'ok', durationMs: 20_000 });
  const watcher = lab.others(worker, lab.leader)[0]!;
  const reader = new Reader(lab, watcher, lab.module, { follow: true });
  lab.until('lines', () => reader.lines >= 5, 5000, 1);
  lab.crash(worker, 'power');
  lab.until(
    'the other execution',
    () => reader.texts().length === 2 && reader.lines >= 5,
    30_000,
    5,
  );
  const told = reader.events.filter(({ type }) => type !== 'output' && type !== 'idle');
  assert.deepEqual(
    told.map(({ type }) => type),
    ['execution', 'lost', 'execution'],
  );
  const [first, lost, second] = told as [
    Extract<LogEvent, { type: 'execution' }>,
    Extract<LogEvent, { type: 'lost' }>,
    Extract<LogEvent, { type: 'execution' }>,
  ];
  assert.deepEqual([lost.why, lost.node, lost.fence], ['node', first.node, first.fence]);
  assert.ok(second.fence > first.fence && second.nodeId !== first.nodeId);
  for (const text of reader.texts()) expectedLines(text);
});

test('log streaming pauses while the reader is stalled, and can resume from an offset on another node', () => {
  const lab = new Lab('resume', 3);
  const worker = lab.begin({ kind: 'ok', durationMs: 60_000 });
  const [watcher] = lab.others(worker);
  const slow = new Reader(lab, watcher!, lab.module, { follow: true });
  lab.until('lines', () => slow.lines >= 3, 5000, 1);
  slow.paused = true;
  lab.run(6000);
  const count = slow.events.length;
  lab.run(6000);
  assert.equal(slow.events.length, count);
  slow.paused = false;
  slow.next();
  lab.until('all of it', () => slow.lines >= 120, 5000, 1);
  const at = slow.events.filter((event) => event.type === 'output')[1]!;
  const back = new Reader(lab, lab.leader, lab.module, {
    follow: true,
    after: { fence: at.fence, offset: at.next },
  });
  lab.until('the rest', () => back.events.some(({ type }) => type === 'output'), 5000, 1);
  const first = back.events.find((event) => event.type === 'output')!;
  assert.equal(first.offset, at.next);
});

test('reading a module log without following it returns only the output written so far', () => {
  const lab = new Lab('now', 3);
  const worker = lab.begin({ kind: 'ok', durationMs: 30_000 });
  lab.run(2000);
  const reader = new Reader(lab, lab.others(worker)[0]!, lab.module);
  lab.until('its end', () => reader.ended, 5000, 1);
  assert.ok(reader.lines >= 15);
  assert.deepEqual(reader.events.at(-1), { type: 'end', phase: 'running', final: false });
  const unknown = new Reader(lab, worker, 'nothing');
  lab.until('the error', () => unknown.ended, 5000, 1);
  assert.ok(isSkeinError(unknown.error, 'MODULE_NOT_FOUND'));
});

test('log readers get an error instead of hanging when the node stops', () => {
  const lab = new Lab('stops', 3);
  const worker = lab.begin({ kind: 'ok', durationMs: 60_000 });
  const through = lab.others(worker, lab.leader)[0]!;
  const reader = new Reader(lab, through, lab.module, { follow: true });
  lab.until('something is printed', () => reader.lines > 2);
  reader.paused = true;
  lab.run(1000);
  reader.paused = false;
  reader.next();
  const late = new Reader(lab, through, lab.module, { follow: true });
  late.paused = true;
  lab.run(500);
  lab.at(through, (runtime) => runtime.stop());
  assert.ok(isSkeinError(reader.error, 'NODE_STOPPING') && reader.ended, String(reader.error));
  late.next();
  assert.ok(isSkeinError(late.error, 'NODE_STOPPING') && late.ended, String(late.error));
});

test("a cancelled module's log is complete whether it is streamed or read afterwards", () => {
  const lab = new Lab('cancelled', 3);
  const worker = lab.begin({ kind: 'ok', durationMs: 60_000 });
  const watcher = lab.others(worker)[0]!;
  const reader = new Reader(lab, watcher, lab.module, { follow: true });
  lab.until('lines', () => reader.lines >= 5, 5000, 1);
  lab.at(lab.leader, (runtime) =>
    runtime.write(
      { type: 'cancel', run: modules(lab)[0]!.run.number, reason: '' },
      () => undefined,
    ),
  );
  lab.until('the end', () => reader.ended, 30_000, 5);
  assert.deepEqual(reader.events.at(-1), { type: 'end', phase: 'cancelled', final: true });
  assert.ok(!reader.events.some(({ type }) => type === 'lost'));
  expectedLines(reader.texts()[0]!);
  const [execution] = ofModule(lab).executions;
  assert.equal(execution?.code, 'MODULE_CANCELLED');
  assert.ok(reader.texts()[0]!.endsWith(execution.tail.slice(-20)), 'to the last line');
  const later = new Reader(lab, watcher, lab.module);
  lab.until('its end', () => later.ended, 5000, 1);
  assert.deepEqual(later.texts(), reader.texts());
});

test('a log reader sees the output from before and after a module is requeued', () => {
  const lab = new Lab('handed back', 4);
  const worker = lab.begin({ kind: 'ok', durationMs: 20_000 });
  const watcher = lab.others(worker, lab.leader)[0]!;
  const reader = new Reader(lab, watcher, lab.module, { follow: true });
  lab.until('lines', () => reader.lines >= 5, 5000, 1);
  lab.at(worker, (runtime) => runtime.leave(true, () => undefined));
  lab.until(
    'the other execution',
    () => reader.texts().length === 2 && reader.lines >= 5,
    30_000,
    5,
  );
  assert.deepEqual(
    reader.events.flatMap(({ type }) => (type === 'output' || type === 'idle' ? [] : [type])),
    ['execution', 'execution'],
  );
  for (const text of reader.texts()) expectedLines(text);
  assert.deepEqual(
    ofModule(lab).executions.map(({ code }) => code),
    ['NODE_STOPPING'],
  );
  assert.deepEqual([ofModule(lab).losses, ofModule(lab).failures], [0, 0]);
});

function modules(lab: Lab): readonly ModuleRecord[] {
  return [...lab.replica(lab.leader).state.runs.values()][0]!.modules;
}

function ofModule(lab: Lab): ModuleRecord {
  return modules(lab).find(({ index }) => `m${index}` === lab.module)!;
}
