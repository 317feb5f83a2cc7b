/**
 * Every execution that ever started in a simulation, on whatever node: the independent record that the cell's own
 * results are compared with. Also watches that an `effectful` module is never executed twice at once (S20).
 */
import type { Limit } from '../src/core/cell/spec/types.ts';
import type { CellId, Fence, NodeId, RunId } from '../src/core/lib/ids.ts';
import type { Execution } from '../src/ports/executor.ts';
import type { Taken } from './workload/files.ts';

/** `finished`: ended by itself. `stopped`: cancelled, timed out or fenced. `killed`: its node died. */
export type ExecutionEnd = 'finished' | 'stopped' | 'killed';

export interface ExecutionRecord {
  readonly node: NodeId;
  readonly runId: RunId;
  readonly module: number;
  /** Of an item with its place in the list: `m1[2]`. */
  readonly name: string;
  readonly fence: Fence;
  readonly generation: number;
  readonly attempt: number;
  readonly effectful: boolean;
  readonly limits: readonly Limit[];
  /** This module was executed before, for whatever reason. */
  readonly again: boolean;
  /** Virtual ms. */
  readonly startedAt: number;
  endedAt: number;
  end: ExecutionEnd | 'running';
  ok: boolean;
}

/** What is executed. */
type Work = Pick<ExecutionRecord, 'runId' | 'name'>;

export class Ledger {
  readonly #byFence = new Map<string, ExecutionRecord[]>();
  /** Effectful executions under way, by run and module. */
  readonly #effects = new Map<string, ExecutionRecord>();
  /** Executions under way that hold a key, by cell and key. */
  readonly #holders = new Map<string, Set<ExecutionRecord>>();
  /** Called when an execution is under way although as many as its limit allows were claimed before and still are, too. */
  onCrowd:
    | ((limit: Limit, before: readonly ExecutionRecord[], execution: ExecutionRecord) => void)
    | undefined;
  /** Called when two executions of one effectful module overlap. */
  onOverlap: ((first: ExecutionRecord, second: ExecutionRecord) => void) | undefined;
  /** Called when an effectful module begins whose success is recorded. */
  onRepeat: ((execution: ExecutionRecord) => void) | undefined;
  /** Called when a module begins without a file, or without its code, that no fault took, or with other bytes in its place. */
  onLacking: ((execution: ExecutionRecord, lacking: Taken) => void) | undefined;
  /** Called when one goes on from a checkpoint of other inputs. */
  onForeign: ((execution: ExecutionRecord) => void) | undefined;
  /** Called with everything that an execution is given, when it starts. */
  onExecution: ((execution: Execution, node: NodeId) => void) | undefined;
  started = 0;
  /** Executions that went on from a checkpoint. */
  wentOn = 0;
  /** Files that modules took as they are, though bits of them had changed without a trace. */
  believed = 0;
  readonly ended: Record<ExecutionEnd, number> = { finished: 0, stopped: 0, killed: 0 };
  /** Executions of a module that was executed before, for whatever reason. */
  repeated = 0;
  readonly #seen = new Set<string>();
  /** What runs are known by here: parts of a cluster may call one by two ids. */
  readonly #names = new Map<string, string>();

  readonly #succeeded = new Set<string>();
  /** The cell that each part of a cluster was before the first parting. */
  readonly #origins = new Map<string, string>();

  descends(cell: CellId, from: CellId): void {
    this.#origins.set(cell, this.#origins.get(from) ?? from);
  }

  /** Some cell has recorded it. */
  succeeded(work: Work): void {
    this.#succeeded.add(this.#workKey(work));
  }

  knows(runId: RunId): boolean {
    return this.#names.has(runId);
  }

  /** @param ids that one cell knows the run by, its own first. */
  learn(ids: readonly RunId[], requestKey: string): void {
    const [own] = ids;
    if (own === undefined) return;
    const keys = ids.map((id) => `${requestKey} ${id}`);
    const name = keys.map((key) => this.#names.get(key)).find((one) => one !== undefined) ?? own;
    for (const key of [own, ...keys]) this.#names.set(key, name);
  }

  open(record: Omit<ExecutionRecord, 'again' | 'endedAt' | 'end' | 'ok'>): ExecutionRecord {
    const module = this.#workKey(record);
    const again = this.#seen.has(module);
    const opened: ExecutionRecord = { ...record, again, endedAt: 0, end: 'running', ok: false };
    this.started += 1;
    if (again) this.repeated += 1;
    this.#seen.add(module);
    const key = this.#fenceKey(record.runId, record.fence);
    const same = this.#byFence.get(key);
    if (same === undefined) this.#byFence.set(key, [opened]);
    else same.push(opened);
    if (record.effectful) {
      const other = this.#effects.get(module);
      if (other !== undefined) this.onOverlap?.(other, opened);
      if (this.#succeeded.has(module)) this.onRepeat?.(opened);
      this.#effects.set(module, opened);
    }
    for (const { key } of record.limits) this.#hold(key, opened);
    return opened;
  }

  /**
   * What a module allows counts when it is claimed: of those that were claimed before it. Who was claimed later may allow
   * more, and begin earlier.
   */
  #hold(key: string, opened: ExecutionRecord): void {
    const place = this.#limitPlace(opened.runId, key);
    const holders = (this.#holders.get(place) ?? new Set()).add(opened);
    this.#holders.set(place, holders);
    for (const holder of holders) {
      if (holder.fence < opened.fence) continue;
      const limit = holder.limits.find((one) => one.key === key);
      const before = [...holders].filter(({ fence }) => fence < holder.fence);
      if (limit !== undefined && before.length >= limit.max) this.onCrowd?.(limit, before, holder);
    }
  }

  close(record: ExecutionRecord, end: ExecutionEnd, ok: boolean, now: number): void {
    record.end = end;
    record.ok = ok;
    record.endedAt = now;
    this.ended[end] += 1;
    for (const { key } of record.limits)
      this.#holders.get(this.#limitPlace(record.runId, key))?.delete(record);
    const module = this.#workKey(record);
    if (this.#effects.get(module) === record) this.#effects.delete(module);
  }

  /** Every execution so far. */
  *records(): Generator<ExecutionRecord> {
    for (const same of this.#byFence.values()) yield* same;
  }

  /** Executions under this fence; more than one would be a bug of the worker side. */
  under(runId: RunId, fence: Fence): readonly ExecutionRecord[] {
    return this.#byFence.get(this.#fenceKey(runId, fence)) ?? [];
  }

  /** By name: two parts of a cluster may have numbered the items of a run in another order. */
  #workKey({ runId, name }: Work): string {
    return `${this.#names.get(runId) ?? runId}/${name}`;
  }

  #fenceKey(runId: RunId, fence: Fence): string {
    return `${this.#names.get(runId) ?? runId}/${fence}`;
  }

  /** Keys of two clusters that never were one have nothing to do with each other; the cell is the end of a run's id. */
  #limitPlace(runId: RunId, key: string): string {
    const cell = runId.slice(runId.indexOf('-') + 1);
    return `${this.#origins.get(cell) ?? cell} ${key}`;
  }
}
