/** A cell with deployed tasks, whose jobs a test can store, promote, run and merge. */
import assert from 'node:assert/strict';
import {
  jobChunk,
  keyChunks,
  remainingChunks,
} from '../../../../src/core/cell/merge/stored-jobs.ts';
import {
  chooseJobs,
  countWindows,
  type WindowSizes,
} from '../../../../src/core/cell/backlog/window.ts';
import { senderOf, termsChunk } from '../../../../src/core/cell/merge/chunks.ts';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { ownTools } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { TASK_EXPORT } from '../../../../src/core/cell/spec/task-modules.ts';
import type { Outcome, Reply, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import type { EncodedValue } from '../../../../src/core/lib/encoded-value.ts';
import type { CellId, RunNumber } from '../../../../src/core/lib/ids.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { encodeSnapshotValue } from '../../../../src/protocol/snapshot-value-codec.ts';
import type { JobSettings } from '../../../../src/records/automation/job-settings.ts';
import { module, spec, succeeded, TestCell, type ModuleSketch } from './cells.ts';
import { chunksOf, copyOf, goOn } from './halves.ts';
import type { WaitTimes } from '../../../../src/core/cell/waits/status.ts';
import type { ChainRound } from '../../../../src/core/cell/backlog/chain-round.ts';

export function taskRun(name: string, sketch: ModuleSketch = {}, bundle = 'code'): RunSpec {
  const action = { type: 'bundle', bundle, export: TASK_EXPORT, sourceName: './jobs.ts' } as const;
  return {
    ...spec([module(name, [], { action, ...sketch })], name),
    bundles: { [bundle]: bundle },
  };
}

interface Start extends JobSettings {
  readonly task?: string;
  readonly key?: string;
  /** The ID of the run whose task starts the job. */
  readonly parent?: string;
  /** @default 0, which stores the job */
  readonly storeFrom?: number;
}

export class BacklogCell extends TestCell {
  session: number;
  readonly rounds = new Map<string, ChainRound>();

  constructor(first = taskRun('mail')) {
    super();
    this.apply({ type: 'level', level: LEVEL });
    this.session = this.open('a', { capabilities: { tools: ownTools, slots: 1 } });
    this.deploy(first);
  }

  get times(): WaitTimes {
    return { log: this.now, wall: this.now };
  }

  deploy(run: RunSpec, flag?: '--waiting', keepKeysMs?: number): void {
    const value = encodeValue('triggers', {
      on: { schedule: [], overlap: 'default', catchUpMs: 0, ...(keepKeysMs && { keepKeysMs }) },
      spec: encodeStoredRun(run),
      by: '',
      ...(flag && { waiting: { edit: 0 } }),
    });
    const put = {
      type: 'trigger',
      action: 'put',
      name: run.name,
      row: '',
      value,
      wall: 1,
    } as const;
    assert.deepEqual(this.apply(put), { type: 'ok' });
  }

  fire({ task: name = 'mail', key, parent, storeFrom = 0, ...job }: Start = {}): Reply {
    const { id: row, versions } = this.state.tables.triggers.rows.get(name)![0]!;
    return this.apply({
      type: 'fire',
      name,
      row,
      version: versions[0].id,
      kind: 'manual',
      occasion: key ?? `${this.state.cellId} ${this.index}`,
      wall: this.now,
      agreedWall: this.now,
      spec: '',
      job,
      storeFrom,
      ...(parent !== undefined && { parent }),
    });
  }

  start(options?: Start): Extract<Reply, { type: 'run' }> {
    const reply = this.fire(options);
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    return reply;
  }

  cancelWaiting(task = 'mail'): void {
    this.apply({ type: 'cancelJobs', task, acceptedBy: this.state.now, reason: '' });
  }

  /** Returns a member that has started from a snapshot of this one. */
  restarted(): this {
    return Object.assign(Object.create(Object.getPrototypeOf(this)), this, copyOf(this));
  }

  promote(...jobs: RunNumber[]): void {
    this.apply({ type: 'promote', jobs });
  }

  demote(...runs: RunNumber[]): void {
    this.apply({ type: 'demote', runs });
  }

  /** Promotes what a leader would, and returns it. */
  fillWindows(size: number, total = 100 * size): RunNumber[] {
    const sizes: WindowSizes = { freeRuns: 0, min: size, total, crowdedRuns: 0 };
    const now = this.times;
    const jobs = chooseJobs(
      this.state,
      countWindows(this.state, now, sizes),
      now,
      1000,
      this.rounds,
    );
    this.promote(...jobs);
    return jobs;
  }

  /** Runs one attempt of a job without a delay. */
  finish(run: RunNumber, outcome: Outcome = succeeded()): void {
    this.promote(run);
    assert.equal(this.result(run, 0, this.claim(run, 0, this.session), outcome), 'accepted');
  }

  /** Returns a copy that has taken over, as on the other side of a partition. */
  split(name: CellId, options: { readonly yields?: boolean; readonly agreed?: number } = {}): this {
    const other = this.restarted();
    goOn(other, [], { name, agreed: this.index, ...options });
    return other;
  }

  /** Imports everything that another cell has, in the order in which a merge sends it. */
  mergeFrom({ state }: TestCell): void {
    const sender = senderOf(state, state.now);
    const [header, tables, ...runs] = chunksOf(state);
    // The reducer of a test records no terms by itself.
    const { terms } = this.state.lineage;
    const own = this.state.cellId as CellId;
    if (terms.every(({ cell }) => cell !== own))
      terms.push({
        cell: own,
        starts: [{ term: 1, index: 1, soleVoter: '' }],
        upTo: 1,
      });
    for (const chunk of [
      header!,
      tables!,
      ...runToCompletion((slice) => keyChunks(state, sender, 0, slice)).map((encode) => encode()),
      ...runToCompletion((slice) => remainingChunks(state, sender, slice)),
      ...Array.from(state.backlog.jobs.from(), (job) => jobChunk(state, sender, job, true)),
      ...runs,
      termsChunk(sender, state, 1),
    ])
      while (this.adopt(state.cellId as CellId, chunk) === 'again');
    this.apply({ type: 'rival', cell: state.cellId as CellId, to: 'gone' });
  }

  adopt(cell: CellId, chunk: EncodedValue): 'again' | 'done' {
    const bytes = encodeSnapshotValue(chunk);
    const reply = this.apply({ type: 'adopt', cell, key: 'chunk', part: 0, parts: 1, bytes });
    if (reply.type === 'error' && reply.message.includes('more to drop')) return 'again';
    assert.deepEqual(reply, { type: 'ok' });
    return 'done';
  }
}
