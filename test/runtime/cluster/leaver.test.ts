/** Tests each transition of a departure on virtual time, with a scripted worker and leader. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { GRACE_MS } from '../../../src/core/cell/spec/limits.ts';
import { nodeId, type CellId } from '../../../src/core/lib/ids.ts';
import {
  HAND_OVER_MS,
  HAND_OVER_NOW_MS,
  TEMPORARY_HAND_OVER_MS,
} from '../../../src/runtime/blobs/limits.ts';
import type { LeaveReply } from '../../../src/runtime/cluster/leave-requests.ts';
import {
  Leaver,
  TEMPORARY_PATIENCE_MS,
  type Departure,
} from '../../../src/runtime/cluster/leaver.ts';
import { cellName } from '../../core/cell/support/cells.ts';
import { FakeContext } from '../fake-context.ts';

const FINISH_MS = 30_000;
const REPORT_MS = 3000;
const DEPART_MS = 10_000;
/** A transition is noticed within this time, which covers the intervals of polls and requests. */
const LATE_MS = 200;
const leader = nodeId('leader');

class Bench {
  readonly fake = new FakeContext();
  /** When each event first happened. The two kinds of request are named after their phases. */
  readonly times = new Map<string, number>();
  readonly departures: Departure[] = [];
  requests = 0;
  cell: CellId | '' = cellName;
  /** The leader's reply to each request, or undefined while it is silent. */
  reply: Partial<LeaveReply> | undefined = { lastCopies: 1 };
  readonly worker = {
    idle: false,
    isHandingOver: false,
    claimsReceived: 1,
    graceMs: 20_000,
    hasWorkedOnlyFor: () => true,
    drain: (now: boolean) => this.#note(now ? 'requeueing' : 'finishing'),
    kill: () => this.#note('kill'),
  };
  readonly leaver = new Leaver(this.fake.context, {
    worker: this.worker,
    target: () => ({ cell: this.cell, node: leader }),
    session: () => 1,
    stopNode: (done) => {
      this.#note('left');
      this.fake.context.stop();
      done();
    },
  });

  constructor({ idle = false, temporary = false } = {}) {
    this.worker.idle = idle;
    this.fake.connected.add(leader);
    if (temporary) Object.assign(this.fake.context.capabilities, { temporary });
  }

  #note(event: string): void {
    if (!this.times.has(event)) this.times.set(event, this.fake.kernel.now);
  }

  leave({ now = false, isPatient = false } = {}): this {
    this.leaver.leave(now, (departure) => this.departures.push(departure), isPatient);
    return this;
  }

  pass(ms: number): this {
    for (let passed = 0; passed < ms; passed += 50) {
      this.fake.pass(50);
      for (const { message } of this.fake.takeWork()) {
        assert.ok(message.type === 'leave');
        this.requests++;
        this.#note(message.handOver ? 'handing-over' : 'departing');
        const hint = { cell: cellName, node: leader, addresses: [] };
        const usual = { type: 'leaveReply', id: message.id, done: false, hint } as const;
        if (this.reply) this.leaver.receive(leader, { ...usual, lastCopies: 0, ...this.reply });
      }
    }
    return this;
  }

  /** Checks all events so far, with their order and times. */
  expect(expected: Record<string, number>): void {
    assert.deepEqual([...this.times.keys()], Object.keys(expected));
    for (const [event, ms] of Object.entries(expected)) {
      const at = this.times.get(event)!;
      assert.ok(at >= ms && at <= ms + LATE_MS, `${event} at ${at} ms instead of ${ms} ms`);
    }
  }
}

test('finishing ends when the worker is idle', () => {
  const bench = new Bench().leave().pass(7000);
  bench.worker.idle = true;
  bench.pass(1000).expect({ finishing: 0, 'handing-over': 7000 });
});

test('modules that do not finish in time are requeued, and get their own grace period', () => {
  const bench = new Bench().leave();
  const reportedBy = FINISH_MS + bench.worker.graceMs + REPORT_MS;
  bench
    .pass(reportedBy + 1000)
    .expect({ finishing: 0, requeueing: FINISH_MS, 'handing-over': reportedBy });
});

test('a second signal requeues the modules, and kills them after the default grace period', () => {
  const bench = new Bench().leave().pass(2000).leave({ now: true });
  bench.pass(GRACE_MS + REPORT_MS + 1000).expect({
    finishing: 0,
    requeueing: 2000,
    kill: 2000 + GRACE_MS,
    'handing-over': 2000 + GRACE_MS + REPORT_MS,
  });
});

test('requeueing ends when the worker is idle, and is followed by a short hand-over', () => {
  const bench = new Bench().leave({ now: true }).pass(1000);
  bench.worker.idle = true;
  bench
    .pass(HAND_OVER_NOW_MS + 1000)
    .expect({ requeueing: 0, 'handing-over': 1000, departing: 1000 + HAND_OVER_NOW_MS });
});

for (const [temporary, ms] of [
  [false, HAND_OVER_MS],
  [true, TEMPORARY_HAND_OVER_MS],
] as const)
  test(`a ${temporary ? 'temporary ' : ''}node that is never released leaves at its deadlines`, () => {
    const bench = new Bench({ idle: true, temporary }).leave().pass(ms + DEPART_MS + 1000);
    bench.expect({ finishing: 0, 'handing-over': 0, departing: ms, left: ms + DEPART_MS });
    assert.deepEqual(bench.departures, [{ isReleased: false, lastCopies: 1 }]);
  });

for (const [phase, ms] of [
  ['handing-over', 1000],
  ['departing', HAND_OVER_MS + 1000],
] as const) {
  const before = {
    finishing: 0,
    'handing-over': 0,
    ...(phase === 'departing' && { departing: HAND_OVER_MS }),
  };

  test(`${phase} ends when the node is released`, () => {
    const bench = new Bench({ idle: true }).leave().pass(ms);
    bench.reply = { done: true };
    bench.pass(1000).expect({ ...before, left: ms });
    assert.deepEqual(bench.departures, [{ isReleased: true, lastCopies: 0 }]);
  });

  test(`${phase} ends when the node is outside a cell`, () => {
    const bench = new Bench({ idle: true }).leave().pass(ms);
    bench.cell = '';
    bench.pass(1000).expect({ ...before, left: ms });
  });

  test(`${phase} ends when the leader stays silent`, () => {
    // The silence must begin before `departing`, or else that phase's deadline would come first.
    const silentSince = Math.min(ms, HAND_OVER_MS - 5000);
    const bench = new Bench({ idle: true }).leave().pass(silentSince);
    bench.reply = undefined;
    bench.pass(DEPART_MS + 1000).expect({ ...before, left: silentSince + DEPART_MS - 100 });
  });
}

test('a patient node waits longer for a silent leader', () => {
  const bench = new Bench({ idle: true, temporary: true });
  bench.reply = undefined;
  bench.leave({ isPatient: true }).pass(TEMPORARY_PATIENCE_MS + 1000);
  bench.expect({ finishing: 0, 'handing-over': 0, left: TEMPORARY_PATIENCE_MS });
});

test('a second signal shortens a hand-over, and both callers hear of its end', () => {
  const bench = new Bench({ idle: true, temporary: true }).leave().pass(2000).leave({ now: true });
  const departing = 2000 + HAND_OVER_NOW_MS;
  const left = departing + DEPART_MS;
  bench.pass(left).expect({ finishing: 0, 'handing-over': 0, requeueing: 2000, departing, left });
  assert.equal(bench.departures.length, 2);
});

test('a second signal shortens the grace period of modules that are being requeued', () => {
  const at = FINISH_MS + 1000;
  const bench = new Bench().leave().pass(at).leave({ now: true });
  bench.pass(GRACE_MS + REPORT_MS + 1000).expect({
    finishing: 0,
    requeueing: FINISH_MS,
    kill: at + GRACE_MS,
    'handing-over': at + GRACE_MS + REPORT_MS,
  });
});

test('a second call joins the departure, and sends no requests of its own', () => {
  const once = new Bench({ idle: true }).leave().pass(2000);
  const twice = new Bench({ idle: true }).leave().leave().pass(2000);
  assert.equal(twice.requests, once.requests);
});

test('an expired session confirms no hand-over', () => {
  const bench = new Bench({ idle: true, temporary: true }).leave();
  bench.reply = { done: true };
  bench.pass(2000).expect({ finishing: 0, 'handing-over': 0 });
  assert.equal(bench.leaver.isHandedOver, false);
  bench.reply = { isHandedOver: true };
  bench.pass(500).reply = { done: true };
  assert.equal(bench.pass(500).leaver.isHandedOver, true);
});
