/** Even shares among users, and the slot limits of tokens. `sim/scenarios` covers whole clusters. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { fromSections, stateHash, toSections } from '../../../src/core/cell/snapshot/snapshot.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import type { ModuleRecord } from '../../../src/core/cell/state/state.ts';
import { userOf } from '../../../src/core/cell/state/users/user.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { demandsOf } from '../../../src/features/elastic/core/demands.ts';
import { explain } from '../../../src/core/plan/explain/explain.ts';
import type { Actor } from '../../../src/records/access.ts';
import { queueView } from '../../../src/runtime/client/views/queue-view.ts';
import { hooks, module, spec, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { offers, PlannedCell } from './planned-cell.ts';

function actor(name: string, slots?: number, tokenId = `id of ${name}`): Actor {
  return { name, address: 'local', node: 'a', ...(slots && { cap: { tokenId, slots } }) };
}

function modules(count: number, sketch: ModuleSketch = {}) {
  return Array.from({ length: count }, (_, at) => module(`m${at}`, [], sketch));
}

const anna = actor('anna');
const ben = actor('ben');

class SharedCell extends PlannedCell {
  readonly session;
  #keys = 0;

  constructor(slots: number) {
    super();
    this.apply({ type: 'level', level: LEVEL });
    this.session = this.open('a', { capabilities: { slots } });
  }

  request(by: Actor, count: number, sketch: ModuleSketch = {}, priority = 5) {
    const own = spec(modules(count, sketch), 'pipeline', { priority });
    return { type: 'submit', requestKey: `user-${++this.#keys}`, spec: own, by } as const;
  }

  start(...given: Parameters<SharedCell['request']>): number {
    const reply = this.apply(this.request(...given));
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    return reply.run;
  }

  /** The claimed modules, oldest claim first. */
  get running(): ModuleRecord[] {
    return [...this.state.sessions.values()].flatMap(({ claims }) => [...claims.values()]);
  }

  /** Claims what the planner chooses, and counts all claims by who started their runs. */
  fill(): Record<string, number> {
    do this.claimAll();
    while (this.planner.busy);
    const counts: Record<string, number> = {};
    for (const { run } of this.running) counts[run.startedBy] = (counts[run.startedBy] ?? 0) + 1;
    return counts;
  }

  finish({ run, index, fence }: ModuleRecord, afterMs = 0): void {
    this.now += afterMs;
    this.result(run.number, index, fence, succeeded({}, 100));
  }

  /** Plans and applies claims ahead. */
  ahead() {
    const sessions = offers(this.state).map((offer) => ({ ...offer, canQueue: true }));
    const { claims, recalls } = this.planner.planAhead(this.state, this.now, sessions, 1000);
    this.planner.proposed(claims);
    this.apply({ type: 'claimBatch', claims, ahead: true });
    this.planner.settled(this.state, claims);
    return { claims: claims.length, recalls: recalls.length };
  }
}

test('a user is a token, a login name on any node, or a trigger that fires by itself', () => {
  const user = (startedBy: string, name?: string, kind: 'webhook' | 'manual' = 'manual') => {
    const trigger = name === undefined ? {} : { trigger: { name, kind, time: 0, queued: false } };
    return userOf({ startedBy, tokenId: '', slotsMax: 0, spec: { ...spec([]), ...trigger } });
  };
  assert.equal(user('anna@laptop'), user('anna@server'));
  assert.equal(user('anna', 'deploy'), user('anna'));
  assert.equal(user('webhook', 'ci', 'webhook'), user('', 'ci'));
  const others = [user('anna@a'), user('ben@a'), user('anna'), user('', 'anna'), user('', 'b')];
  assert.equal(new Set([...others, user('')]).size, 6);
});

for (const stepMs of [100, 20_000, 600_000])
  test(`100 runs of many sizes get the slots of one run, with a result every ${stepMs} ms`, () => {
    const cell = new SharedCell(8);
    for (let run = 0; run < 100; run++) cell.start(anna, 3, { requires: { memory: run % 50 } });
    cell.start(ben, 200);
    while (cell.planner.busy) cell.planner.advance();
    for (let step = 0; step < 100; step++) {
      assert.deepEqual(cell.fill(), { anna: 4, ben: 4 }, `step ${step}`);
      cell.finish(cell.running[(step * 5) % 8]!, stepMs);
    }
  });

for (const stepMs of [100, 600_000])
  test(`users take turns on a single slot, with a result every ${stepMs} ms`, () => {
    const cell = new SharedCell(1);
    for (let run = 0; run < 20; run++) cell.start(anna, 3, { requires: { memory: run } });
    cell.start(ben, 10);
    cell.start(actor('carl'), 10);
    const turns = Array.from({ length: 12 }, () => {
      const [name] = Object.keys(cell.fill());
      cell.finish(cell.running[0]!, stepMs);
      return name;
    });
    assert.equal(turns.join(' '), 'anna ben carl '.repeat(4).trim());
  });

test('a new user gets the next slots from one whose many runs are overdue', () => {
  const cell = new SharedCell(4);
  for (let run = 0; run < 20; run++) cell.start(anna, 3);
  cell.fill();
  cell.now += 600_000;
  cell.apply({ type: 'release', reason: 'declined', claims: [] });
  cell.fill();
  cell.start(ben, 10);
  for (const one of cell.running.slice(0, 2)) cell.finish(one);
  assert.deepEqual(cell.fill(), { anna: 2, ben: 2 });
});

test('the share that a user does not need goes to the others', () => {
  const cell = new SharedCell(9);
  cell.start(anna, 20);
  cell.start(anna, 20);
  cell.start(ben, 20);
  cell.start(actor('carl'), 1);
  assert.deepEqual(cell.fill(), { anna: 4, ben: 4, carl: 1 });
});

test('a higher priority goes before even shares, until the other user has aged past it', () => {
  const cell = new SharedCell(4);
  cell.start(anna, 100, {}, 7);
  cell.start(ben, 100);
  const counts = Array.from({ length: 8 }, () => {
    const { ben: held = 0 } = cell.fill();
    cell.finish(cell.running[0]!, 10_000);
    return held;
  });
  assert.deepEqual(counts, [0, 0, 0, 0, 0, 0, 1, 1]);
});

test("a user's low priority ages while the same user is served at a higher one", () => {
  const cell = new SharedCell(4);
  cell.start(anna, 100);
  cell.start(ben, 100);
  const low = cell.start(anna, 1, { requires: { memory: 1 } }, 3);
  for (let step = 0; step < 15; step++) {
    assert.deepEqual(cell.fill(), { anna: 2, ben: 2 });
    cell.finish(cell.running[0]!, 10_000);
  }
  assert.notEqual(cell.module(low, 0).phase, 'ready');
});

const limit = { policy: { limits: [{ key: 'licence', max: 1 }] } };
const label = { requires: { labels: ['special'] } };
for (const [what, sketch] of Object.entries({ node: label, limit }))
  test(`a user who holds many slots does not starve for a ${what} that another keeps using`, () => {
    const cell = new SharedCell(what === 'node' ? 3 : 4);
    cell.start(anna, 3);
    cell.fill();
    if (what === 'node') cell.open('b', { capabilities: { slots: 1, labels: { special: '' } } });
    cell.start(ben, 100, sketch);
    const waiting = cell.start(anna, 1, sketch);
    const phases = Array.from({ length: 4 }, () => {
      cell.fill();
      const { phase } = cell.module(waiting, 0);
      cell.finish(cell.running.at(-1)!, 10_000);
      return phase;
    });
    assert.deepEqual(phases, ['ready', 'ready', 'ready', 'claimed']);
  });

test("queued claims are recalled for another user's modules, and resume after them", () => {
  const cell = new SharedCell(2);
  cell.start(anna, 100);
  cell.fill();
  cell.finish(cell.running[0]!);
  cell.fill();
  assert.deepEqual(cell.ahead(), { claims: 8, recalls: 0 });
  const other = cell.start(ben, 5);
  cell.fill();
  assert.deepEqual(cell.ahead(), { claims: 0, recalls: 8 });
  cell.apply({ type: 'cancel', run: other, reason: '' });
  cell.finish(cell.running[0]!);
  assert.deepEqual(cell.ahead(), { claims: 1, recalls: 0 });
});

test('a slot limit holds over all runs of a token, and leaves the other slots to others', () => {
  const cell = new SharedCell(8);
  const runs = [1, 2, 3].map(() => cell.start(actor('ci', 2), 5));
  cell.start(ben, 5);
  assert.deepEqual(cell.fill(), { ci: 2, ben: 5 });
  assert.equal(cell.claim(runs[2]!, 4, cell.session), 0);
  assert.equal(explain(cell.state, runs[2]!, 4), 'token ci is limited to 2 slots; its runs hold 2');
  assert.deepEqual(queueView(cell.state, cell.now).users, [
    { kind: 'token', name: 'ben', runs: 1, ready: 0, slots: 5 },
    { kind: 'token', name: 'ci', runs: 3, ready: 13, slots: 2, slotsMax: 2 },
  ]);
  // The slot of a cancelled run goes to another run, which has had no event of its own.
  cell.apply({ type: 'cancel', run: runs[0]!, reason: '' });
  assert.deepEqual(cell.fill(), { ci: 2, ben: 5 });
});

test('fractions count exactly, and each module counts as at least a tenth of a slot', () => {
  const claimed = (cpu: number) => {
    const cell = new SharedCell(8);
    cell.start(actor('ci', 2), 50, { requires: { cpu } });
    const demand = demandsOf(cell.state, cell.now)[0]!.count;
    assert.deepEqual(cell.fill(), { ci: demand });
    return demand;
  };
  assert.deepEqual([2, 1.5, 0.25, 0.001, 0].map(claimed), [1, 1, 8, 20, 20]);
});

test('first claims, claims ahead and hedges count towards the slot limit', () => {
  const cell = new SharedCell(2);
  const submit: Command = { ...cell.request(actor('ci', 1), 5), now: cell.now };
  const first = cell.planner.planFirst(cell.state, submit, 99, offers(cell.state), 10);
  assert.equal(first.length, 1);
  cell.planner.settled(cell.state, first);

  const queued = cell.start(actor('ci', 3), 50);
  cell.fill();
  cell.finish(cell.running[0]!);
  cell.fill();
  assert.equal(cell.ahead().claims, 1);
  const claims = [{ run: queued, module: 40, session: cell.session }];
  const refused = { type: 'claims', fences: [0] };
  assert.deepEqual(cell.apply({ type: 'claimBatch', claims, ahead: true }), refused);

  const slow = new SharedCell(2);
  const run = slow.start(actor('ci', 3), 2, { durationMs: 1000, policy: { hedgeFactor: 2 } });
  slow.fill();
  const session = slow.open('b', { capabilities: { slots: 2 } });
  slow.now += 10_000;
  assert.equal(slow.planner.planHedges(slow.state, slow.now, offers(slow.state), 10).length, 1);
  const reply = slow.apply({
    type: 'hedgeBatch',
    claims: [0, 1].map((index) => ({ run, module: index, session })),
  });
  assert.deepEqual(reply.type === 'claims' && reply.fences.map(Boolean), [true, false]);
});

test('the modules of HTTP workers are shared among users, and count towards the slot limit', () => {
  const cell = new SharedCell(8);
  const settings = { types: [], labels: {}, slots: 9, cpu: 0, memory: 0, silenceMs: 5000 };
  const rest = { sendsNoFence: false, metadata: 'null', owner: '', registeredAt: 0 };
  const value = encodeValue('workers', { ...settings, ...rest });
  cell.apply({ type: 'put', table: 'workers', key: 'w', row: '', value });
  const mail = { action: { type: 'worker', workerType: 'mail', with: 'null' } } as const;
  const claim = (run: number, index: number): boolean => {
    cell.apply({ type: 'workerClaim', run, module: index, worker: 'w', key: `${run} ${index}` });
    return cell.module(run, index).phase === 'claimed';
  };
  const capped = cell.start(actor('ci', 1), 5, mail);
  for (const by of [anna, anna, anna, ben]) cell.start(by, 5, mail);
  cell.fill();
  const served = Array.from({ length: 7 }, () => {
    const offer = { fits: () => true, isBarred: () => false };
    const item = cell.planner.planForWorker(cell.state, cell.now, offer)!;
    cell.planner.proposed([item]);
    assert.ok(claim(item.run, item.module));
    return cell.state.runs.get(item.run)!.startedBy;
  });
  assert.equal(served.join(' '), 'ci anna ben anna ben anna ben');
  assert.equal(claim(capped, 1), false);
  cell.start(actor('ci', 1), 1);
  assert.deepEqual(cell.fill(), {});
});

test('a run with a module that is larger than the slot limit is refused, also as a rerun', () => {
  const cell = new SharedCell(8);
  const large = { requires: { cpu: 2.5 } };
  const run = cell.start(ben, 1, large);
  cell.apply({ type: 'cancel', run, reason: '' });
  const by = actor('ci', 2);
  for (const reply of [
    cell.apply(cell.request(by, 1, large)),
    cell.apply({ type: 'rerun', requestKey: 'again', run, failedOnly: false, modules: [], by }),
  ])
    assert.match(
      JSON.stringify(reply),
      /REQUEST_INVALID.*module m0 requires 2.5 slots, but token ci is limited to 2/,
    );
});

test('two tokens of one name have a slot limit each', () => {
  const cell = new SharedCell(8);
  cell.start(actor('ci', 2, 'old'), 5);
  cell.start(actor('ci', 3, 'new'), 5);
  assert.deepEqual(cell.fill(), { ci: 5 });
});

test('runs of one token with different slot limits, as after a merge, all finish', () => {
  for (const [first, second] of [
    [4, 2],
    [2, 4],
  ] as const) {
    const cell = new SharedCell(8);
    cell.start(actor('ci', first), 3, { requires: { cpu: first - 1 } });
    cell.start(actor('ci', second), 3, { requires: { cpu: second - 1 } });
    for (let left = 6; left > 0; left--) {
      cell.fill();
      assert.ok(cell.running.length > 0, `${left} modules are stuck`);
      cell.finish(cell.running[0]!);
    }
  }
});

test('a snapshot keeps the slot limit and what each user holds, without the token', () => {
  const cell = new SharedCell(8);
  const run = cell.start(actor('ci', 2), 5);
  cell.start(actor('anna@laptop'), 3);
  cell.fill();
  const { header, runs } = toSections(cell.state);
  const restored = fromSections(
    header,
    runs.map((one) => one.encode()),
    hooks,
  );
  assert.deepEqual(restored.milliCpuByUser, cell.state.milliCpuByUser);
  assert.equal(stateHash(restored), stateHash(cell.state));
  assert.match(explain(restored, run, 4), /token ci is limited to 2 slots/);
});
