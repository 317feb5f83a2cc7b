/** A cell with its archiver, whose log commits at once and whose blobs are in memory. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { segmentsOf } from '../../../../src/features/history/core/segments.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { Command, Reply, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import type { Cid, RunNumber } from '../../../../src/core/lib/ids.ts';
import { cidOf } from '../../../../src/protocol/blobs/cid.ts';
import type { HistoryPage, HistoryQuery, HistoryRun } from '../../../../src/runtime/api/history.ts';
import type { StateBlobAccess } from '../../../../src/runtime/blobs/state-blobs.ts';
import { run, wait, type Flow } from '../../../../src/runtime/flow.ts';
import { Archiver } from '../../../../src/features/history/runtime/archiver.ts';
import { retainedPage } from '../../../../src/features/history/runtime/retained-page.ts';
import { withExpiredRuns } from '../../../../src/features/history/runtime/search.ts';
import type { SegmentWriterInit } from '../../../../src/features/history/runtime/segment-writer.ts';
import { module, spec, TestCell } from '../../../core/cell/support/cells.ts';

let writes = 0;

function given<T>(value: T): Flow<T> {
  return wait((done) => done(value));
}

export class HistoryBed {
  readonly cell: TestCell;
  readonly blobs: Map<Cid, Uint8Array>;
  readonly notes: string[] = [];
  isDiskFull = false;
  leaptMs = 0;
  /** The number of bytes read and written. */
  traffic = 0;
  #archiver: Archiver;
  #uptimeMs = 0;

  readonly store: StateBlobAccess = {
    read: (cid) => given(this.#count(this.blobs.get(cid))),
    readRange: (cid, offset, length, isIntact) => {
      const part = this.#count(this.blobs.get(cid)?.subarray(offset, offset + length));
      return given(part instanceof Error || isIntact(part) ? part : new Error('corrupt'));
    },
    write: (bytes) => {
      if (this.isDiskFull) return given(new Error('the disk is full'));
      const cid = cidOf('raw', createHash('sha256').update(bytes).digest());
      this.blobs.set(cid, bytes);
      this.#count(bytes);
      return given({ cid, size: bytes.length });
    },
  };

  constructor(cell = new TestCell(), blobs = new Map<Cid, Uint8Array>()) {
    this.cell = cell;
    this.blobs = blobs;
    if (cell.state.level < LEVEL) cell.apply({ type: 'level', level: LEVEL });
    this.#archiver = this.elect();
  }

  #count(bytes: Uint8Array | undefined): Uint8Array | Error {
    this.traffic += bytes?.length ?? 0;
    return bytes ?? new Error('missing');
  }

  get segments(): ReturnType<typeof segmentsOf> {
    return segmentsOf(this.cell.state);
  }

  /** Replaces the leader, which loses everything that is not in the state. */
  elect(): Archiver {
    const { cell } = this;
    const context = {
      self: 'a',
      init: { storage: { stepsPerSlice: Infinity } },
      now: () => this.#uptimeMs,
      note: (_level: string, event: string) => this.notes.push(event),
      newWriteId: () => `write-${++writes}`,
    };
    const replica = {
      state: cell.state,
      config: { voters: ['a/disk'], standbys: [] },
      ages: this,
      stamp: () => cell.now,
      get wall(): number {
        return cell.now;
      },
      propose: (command: Command, done: (answer: { reply: Reply }) => void) =>
        done({ reply: this.apply(command) }),
    };
    const inCopyOrder = (nodes: unknown): unknown => nodes;
    const init = { context, replica, inCopyOrder, store: this.store, auditSoon: () => undefined };
    return (this.#archiver = new Archiver(init as unknown as SegmentWriterInit));
  }

  apply(command: Parameters<TestCell['apply']>[0]): Reply {
    const reply = this.cell.apply(command);
    this.#archiver.applied(this.cell.events);
    return reply;
  }

  /** Submits a run and cancels it. */
  finish(more: Partial<RunSpec> = {}, reason = ''): RunNumber {
    const requestKey = `key-${++writes}`;
    const reply = this.apply({
      type: 'submit',
      requestKey,
      spec: { ...spec([module('a')]), ...more },
    });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    this.apply({ type: 'cancel', run: reply.run, reason });
    return reply.run;
  }

  /** Lets enough time pass for any work of the archiver to become due. */
  tick(): void {
    const flow = this.#archiver.tick((this.#uptimeMs += 60_000));
    if (typeof flow === 'object') run(flow);
  }

  /** Retires the runs that the archiver allows, by default all finished ones. */
  expire(numbers: Iterable<RunNumber> = this.cell.state.finished.keys()): void {
    const due = Array.from(numbers, (number) => this.cell.state.runs.get(number)!);
    for (const one of due) this.#archiver.mayRetire(one);
    this.tick();
    const runs = due.filter((one) => this.#archiver.mayRetire(one)).map(({ number }) => number);
    this.apply({ type: 'retire', runs });
  }

  page(query: Partial<HistoryQuery> = {}): HistoryPage {
    const whole = { limit: 500, ...query };
    const { state } = this.cell;
    let page: HistoryPage | undefined;
    run(withExpiredRuns(state, whole, retainedPage(state, whole), this.store), {
      done: (answer) => (page = answer),
    });
    return page!;
  }

  all(query: Partial<HistoryQuery> = {}): HistoryRun[] {
    const runs: HistoryRun[] = [];
    for (let after: HistoryPage['next'] | undefined; after !== null;) {
      const page = this.page({ ...query, after });
      assert.deepEqual(page.gaps, []);
      runs.push(...page.runs);
      after = page.next;
    }
    return runs;
  }

  /** Whether any current segment contains the text. */
  stores(text: string): boolean {
    return this.segments.some(({ cid }) => Buffer.from(this.blobs.get(cid)!).includes(text));
  }
}
