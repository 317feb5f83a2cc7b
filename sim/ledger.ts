/**
 * An independent record of every execution on every node, against which the cell's results are
 * checked. It also detects overlapping executions of an `effectful` module (S20).
 */
import type { Limit } from '../src/core/cell/spec/types.ts';
import type { CellId, Fence, NodeId, RunId } from '../src/core/lib/ids.ts';
import type { Execution } from '../src/ports/executor.ts';
import type { RequiredBlob } from './workload/files.ts';
import type { ExemptionOf } from './checkers/exemptions.ts';

/**
 * How an execution ended: `finished` by itself, `stopped` by a cancel, timeout or fence, or
 * `killed` with its node.
 */
export type ExecutionEnd = 'finished' | 'stopped' | 'killed';

export interface ExecutionRecord {
  readonly node: NodeId;
  readonly runId: RunId;
  readonly module: number;
  /** The module's name. For a `foreach` item it includes the index, as in `m1[2]`. */
  readonly name: string;
  readonly fence: Fence;
  readonly generation: number;
  readonly attempt: number;
  readonly effectful: boolean;
  readonly limits: readonly Limit[];
  /** Whether this module was executed before, for any reason. */
  readonly again: boolean;
  /** Virtual time in ms. */
  readonly startedAt: number;
  endedAt: number;
  end: ExecutionEnd | 'running';
  ok: boolean;
  /** The error code that the executor reported, or ''. */
  code: string;
}

export interface LedgerWatcher {
  opened(record: ExecutionRecord, execution: Execution): void;
  /** Called when the executor reports how an execution has ended. */
  closed(record: ExecutionRecord): void;
}

/** Identifies a module of a run. */
type Work = Pick<ExecutionRecord, 'runId' | 'name'>;

export class Ledger {
  readonly #byFence = new Map<string, ExecutionRecord[]>();
  /** Running executions of effectful modules, by run and module. */
  readonly #effects = new Map<string, ExecutionRecord>();
  /** Running executions that hold a limit key, by cell and key. */
  readonly #holders = new Map<string, Set<ExecutionRecord>>();
  /**
   * Called when a running execution exceeds its module's `limit`, because executions that were
   * claimed before it already hold all permits.
   */
  onLimitExceeded:
    | ((limit: Limit, before: readonly ExecutionRecord[], execution: ExecutionRecord) => void)
    | undefined;
  /** Called when two executions of one effectful module overlap. */
  onOverlap: ((first: ExecutionRecord, second: ExecutionRecord) => void) | undefined;
  /** Called when an effectful module starts. */
  onEffect: ((execution: ExecutionRecord) => void) | undefined;
  /**
   * Called when a module starts although an input file or its bundle is missing or corrupt. The
   * exemption is set if an injected fault caused that.
   */
  onMissingInput:
    | ((execution: ExecutionRecord, lacking: RequiredBlob, exemption?: ExemptionOf<'S24'>) => void)
    | undefined;
  /** Called when an execution resumes from a checkpoint that was computed from different inputs. */
  onForeignCheckpoint: ((execution: ExecutionRecord) => void) | undefined;
  /** Called with an execution's full parameters when it starts. */
  onExecution: ((execution: Execution, node: NodeId) => void) | undefined;
  /** Called when an execution that has just started is in the ledger. */
  onStarted: ((execution: Execution, record: ExecutionRecord) => void) | undefined;
  readonly watchers: LedgerWatcher[] = [];
  started = 0;
  /** Number of executions that resumed from a checkpoint. */
  resumedFromCheckpoint = 0;
  readonly ended: Record<ExecutionEnd, number> = { finished: 0, stopped: 0, killed: 0 };
  /** Number of executions of modules that had been executed before. */
  repeated = 0;
  readonly #seen = new Set<string>();
  /**
   * The canonical ID of each run. The two sides of a partition may know one run by different IDs.
   */
  readonly #names = new Map<string, string>();

  /** The original cell from which each successor cell descends. */
  readonly #origins = new Map<string, string>();

  descends(cell: CellId, from: CellId): void {
    this.#origins.set(cell, this.#origins.get(from) ?? from);
  }

  /** Returns the ID by which all cells' records of a run are tracked. */
  canonicalId(runId: RunId): string {
    return this.#names.get(runId) ?? runId;
  }

  knows(runId: RunId): boolean {
    return this.#names.has(runId);
  }

  /**
   * Registers the IDs of a run.
   * @param ids All IDs by which one cell knows the run, its own first.
   */
  learn(ids: readonly RunId[], requestKey: string): void {
    const [own] = ids;
    if (own === undefined) return;
    const keys = ids.map((id) => `${requestKey} ${id}`);
    const name = keys.map((key) => this.#names.get(key)).find((one) => one !== undefined) ?? own;
    for (const key of [own, ...keys]) this.#names.set(key, name);
  }

  open(
    record: Omit<ExecutionRecord, 'again' | 'endedAt' | 'end' | 'ok' | 'code'>,
  ): ExecutionRecord {
    const module = this.#workKey(record);
    const again = this.#seen.has(module);
    const opened: ExecutionRecord = {
      ...record,
      again,
      endedAt: 0,
      end: 'running',
      ok: false,
      code: '',
    };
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
      this.onEffect?.(opened);
      this.#effects.set(module, opened);
    }
    for (const { key, perMs } of record.limits) if (perMs === undefined) this.#hold(key, opened);
    return opened;
  }

  /**
   * Records that an execution holds a limit key, and checks the limit. Each execution is compared
   * only with holders that were claimed before it, because a later claim may have a higher limit
   * and still start first.
   */
  #hold(key: string, opened: ExecutionRecord): void {
    const place = this.#limitPlace(opened.runId, key);
    const holders = (this.#holders.get(place) ?? new Set()).add(opened);
    this.#holders.set(place, holders);
    for (const holder of holders) {
      if (holder.fence < opened.fence) continue;
      const limit = holder.limits.find((one) => one.key === key);
      const before = [...holders].filter(({ fence }) => fence < holder.fence);
      if (limit !== undefined && before.length >= limit.max)
        this.onLimitExceeded?.(limit, before, holder);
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

  /** Yields every execution so far. */
  *records(): Generator<ExecutionRecord> {
    for (const same of this.#byFence.values()) yield* same;
  }

  /** Returns the executions under this fence. More than one indicates a bug in the worker. */
  under(runId: RunId, fence: Fence): readonly ExecutionRecord[] {
    return this.#byFence.get(this.#fenceKey(runId, fence)) ?? [];
  }

  /**
   * Returns a key for a module of a run. It uses the module's name, because the two sides of a
   * partition may give `foreach` items different indexes.
   */
  #workKey({ runId, name }: Work): string {
    return `${this.canonicalId(runId)}/${name}`;
  }

  #fenceKey(runId: RunId, fence: Fence): string {
    return `${this.canonicalId(runId)}/${fence}`;
  }

  /**
   * Scopes a limit key to the run's original cell, since unrelated clusters do not share limits.
   * The cell is the suffix of the run ID.
   */
  #limitPlace(runId: RunId, key: string): string {
    const cell = runId.slice(runId.indexOf('-') + 1);
    return `${this.#origins.get(cell) ?? cell} ${key}`;
  }
}
