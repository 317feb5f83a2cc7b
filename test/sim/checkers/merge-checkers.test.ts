/** Shows the merge checkers two sides of a partition, and a faulty merge that imports nothing. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Applied, Checker } from '../../../sim/checkers/checker.ts';
import { CancelChecker } from '../../../sim/checkers/merge/cancels.ts';
import { Confirmations } from '../../../sim/checkers/merge/confirmations.ts';
import { DuplicateChecker } from '../../../sim/checkers/merge/duplicates.ts';
import { FailureChecker } from '../../../sim/checkers/merge/failures.ts';
import { Knowledge } from '../../../sim/checkers/merge/knowledge.ts';
import { RemovalChecker } from '../../../sim/checkers/merge/removals.ts';
import { PartitionChecker } from '../../../sim/checkers/partitions.ts';
import { Ledger, type ExecutionRecord } from '../../../sim/ledger.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Command, Outcome, Reply } from '../../../src/core/cell/spec/types.ts';
import { succeed } from '../../../src/core/cell/successor.ts';
import { cellId, type CellId } from '../../../src/core/lib/ids.ts';
import { failed, module, succeeded, TestCell } from '../../core/cell/support/cells.ts';
import { entry, FakeNode, FakeWorld, Reports } from './fakes.ts';

class Side extends TestCell {
  readonly node: FakeNode;
  readonly run: number;
  readonly #ledger: Ledger;
  checkers: readonly Checker[] = [];

  constructor(name: string, ledger: Ledger, effectful: boolean) {
    super(false);
    this.#ledger = ledger;
    this.node = Object.assign(new FakeNode(name), { state: this.state });
    this.found();
    this.state.level = LEVEL;
    this.run = this.submit([module('x', [], { effectful })]);
  }

  get id(): CellId {
    return this.state.cellId as CellId;
  }

  override apply(command: Parameters<TestCell['apply']>[0]): Reply {
    const reply = super.apply(command);
    this.show(command, { reply, events: this.events });
    return reply;
  }

  /** Shows an entry to the checkers without applying it. */
  show(command: object, more: Partial<Applied> = {}): void {
    const { node, id: cell, index } = this;
    for (const checker of this.checkers)
      checker.applied?.({
        node,
        cell,
        entry: entry(index, 1),
        command: command as Command,
        reply: { type: 'ok' },
        events: [],
        first: true,
        ...more,
      });
  }

  /** Starts the module, and ends it if there is an outcome. */
  execute(outcome?: Outcome): ExecutionRecord {
    const fence = this.claim(this.run, 0, this.open(this.node.name));
    const { runId, spec } = this.state.runs.get(this.run)!;
    const { effectful, name } = spec.modules[0]!;
    const record = this.#ledger.open({
      node: this.node.id,
      runId,
      module: 0,
      name,
      fence,
      generation: 1,
      attempt: 1,
      effectful,
      limits: [],
      startedAt: 0,
    });
    if (outcome === undefined) return record;
    this.#ledger.close(record, 'finished', outcome.ok, 1);
    this.result(this.run, 0, fence, outcome);
    return record;
  }

  lead(): void {
    this.open(this.node.name);
    const replica = { ...this.node.replica, cell: this.id, mayPlan: () => true };
    Object.defineProperty(this.node, 'replica', { value: replica });
  }

  cancel(): void {
    this.apply({ type: 'cancel', run: this.run, reason: '' });
  }

  mergeInto(target: Side): void {
    target.show(
      { type: 'adopt', cell: this.id },
      { events: [{ type: 'runAdopted', run: target.run }] },
    );
    this.state.closedFor = target.id;
    this.show({ type: 'close', senior: target.id });
    target.open('returned');
  }
}

function partition(effectful = false): {
  server: Side;
  laptop: Side;
  reports: Reports;
  vouch: () => void;
} {
  const [reports, ledger, knowledge] = [new Reports(), new Ledger(), new Knowledge()];
  const { report } = reports;
  const conditions = new FakeWorld();
  const confirmations = new Confirmations(knowledge, () => conditions.now());
  const server = new Side('server', ledger, effectful);
  const laptop = new Side('laptop', ledger, effectful);
  server.checkers = laptop.checkers = [
    knowledge,
    confirmations,
    new PartitionChecker(report, { ledger, knowledge, confirmations, conditions }),
    new CancelChecker(report, knowledge),
    new RemovalChecker(report, knowledge),
    new DuplicateChecker(report, knowledge),
    new FailureChecker(report, knowledge, ledger),
  ];
  succeed(laptop.state, {
    cellId: cellId('d'.repeat(32)),
    agreed: laptop.index++,
    absent: [server.node.id],
    yields: false,
    level: LEVEL,
  });
  const vouch = (): void => {
    confirmations.seenOff(server.node);
    laptop.apply({ type: 'vouch', node: server.node.id, by: 'operator' });
    laptop.apply({ type: 'rival', cell: server.id, to: 'gone' });
  };
  return { server, laptop, reports, vouch };
}

test('S102 reports a lost cancellation once the merge has finished', () => {
  const { server, laptop, reports } = partition();
  server.cancel();
  laptop.execute();
  reports.none();
  server.mergeInto(laptop);
  reports.only('S102');
});

test('S103 reports a deleted run that reappears', () => {
  const { server, laptop, reports } = partition();
  server.cancel();
  server.apply({ type: 'remove', run: server.run });
  laptop.cancel();
  reports.none();
  server.mergeInto(laptop);
  reports.only('S103');
});

test('S103: an expired run may reappear after a merge, but must not repeat a side effect', () => {
  const { server, laptop, reports, vouch } = partition(true);
  server.execute(succeeded());
  server.apply({ type: 'retire', runs: [server.run] });
  vouch();
  server.mergeInto(laptop);
  reports.none();
  laptop.execute();
  reports.some('S103');
});

test('S35 reports a merge that drops a run neither cell had removed', () => {
  for (const isRemoved of [true, false]) {
    const { server, laptop, reports } = partition();
    for (const side of [server, laptop]) side.cancel();
    const { number: run, runId } = server.state.runs.get(server.run)!;
    if (isRemoved) server.apply({ type: 'remove', run });
    laptop.show(
      { type: 'adopt', cell: server.id },
      { events: [{ type: 'runRetired', run, runId, submittedAt: 0, asked: true, blobs: [] }] },
    );
    if (isRemoved) reports.none();
    else reports.only('S35');
  }
});

test('S106 reports a run that is on hold although it has no duplicate', () => {
  const { server, reports } = partition();
  server.state.held.set(server.run, server.run + 1);
  server.show({ type: 'sessionOpen' });
  reports.only('S106');
});

test('S104: reports a merge that fails a module while the other cell is still running it', () => {
  for (const outcome of [undefined, failed()]) {
    const { server, laptop, reports } = partition();
    server.execute(outcome);
    laptop.execute(failed());
    server.mergeInto(laptop);
    if (outcome === undefined) reports.only('S104');
    else reports.none();
  }
});

test('S104: an unreported success overrules a failure, unless its outputs could not be stored', () => {
  for (const code of ['', 'NODE_EXHAUSTED']) {
    const { server, laptop, reports } = partition();
    Object.assign(server.execute(), { end: 'finished', ok: true, code });
    laptop.execute(failed());
    server.mergeInto(laptop);
    if (code === '') reports.only('S104');
    else reports.none();
  }
});

test('S43: a module may run twice if its node was confirmed to be off, but not after the cells have merged', () => {
  for (const isBack of [false, true]) {
    const { server, laptop, reports, vouch } = partition(true);
    server.execute(succeeded());
    vouch();
    if (isBack) server.mergeInto(laptop);
    laptop.execute();
    if (isBack) reports.only('S43');
    else reports.none();
    assert.deepEqual(reports.excused, isBack ? [] : ['S43/confirmed-off']);
  }
});

test('S43: counts a repeat of a success that was recorded during a partition as an exemption', () => {
  const { server, laptop, reports } = partition(true);
  const fence = server.claim(server.run, 0, server.open('server'));
  // The server learns of the partition while the module is running.
  const diverged = laptop.state.lineage.divergedCells.get(server.id)!;
  server.state.lineage.divergedCells.set(laptop.id, { ...diverged, cell: laptop.id });
  server.result(server.run, 0, fence, succeeded());
  laptop.execute();
  reports.none();
  assert.deepEqual(reports.excused, ['S43/partitioned-success']);
});

test('S42 reports a cell that stops tracking its still-active predecessor', () => {
  const { server, laptop, reports } = partition(true);
  server.lead();
  laptop.state.lineage.divergedCells.clear();
  laptop.execute();
  reports.only('S42');
});

/** The run counts as the laptop's own, and the server waits for the laptop to finish a merge. */
function interruptedMerge({ isSent = true } = {}): ReturnType<typeof partition> {
  const sides = partition(true);
  const { server, laptop } = sides;
  server.lead();
  const diverged = laptop.state.lineage.divergedCells.get(server.id)!;
  server.state.lineage.divergedCells.set(laptop.id, { ...diverged, cell: laptop.id, yields: true });
  Object.assign(laptop.state.runs.get(laptop.run)!, { shared: false });
  const { runId } = Object.assign(server.state.runs.get(server.run)!, { shared: true });
  const events = [{ type: 'runSubmitted', run: server.run, runId, at: 0 }] as const;
  if (isSent) server.show({ type: 'adopt', cell: laptop.id }, { events });
  return sides;
}

test('S42 lets a source continue its own run after an interrupted merge', () => {
  const { laptop, reports } = interruptedMerge();
  laptop.execute();
  reports.none();
});

test('S42 reports a source that continues a run after its target has stopped waiting', () => {
  const { server, laptop, reports } = interruptedMerge();
  server.state.lineage.divergedCells.clear();
  laptop.execute();
  reports.only('S42');
});

test('S42 reports a source that continues a run that its target had before the merge', () => {
  const { laptop, reports } = interruptedMerge({ isSent: false });
  laptop.execute();
  reports.only('S42');
});
