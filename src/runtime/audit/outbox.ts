/**
 * Delivers the audit entries that no write carries. An entry that the cell does not commit promptly
 * is saved on this node's disk, and resent until it commits. Its ID makes a second copy harmless.
 */
import { AUDIT_BATCH_MAX } from '../../core/cell/spec/limits.ts';
import type { Change } from '../../records/access.ts';
import type { NodeRuntime } from '../node-runtime.ts';

/** A node keeps at most this many uncommitted entries. Further ones reach only its own log. */
export const AUDIT_PENDING_MAX = 1000;
const COMMIT_WAIT_MS = 1000;
const RETRY_MS = 2000;

/** Keeps uncommitted entries across restarts. Both methods throw if they fail. */
export interface AuditStore {
  load(): readonly Change[];
  /** Replaces the stored entries, atomically and durably. */
  save(changes: readonly Change[]): void;
}

export class AuditOutbox {
  readonly #runtime: NodeRuntime;
  readonly #store: AuditStore | undefined;
  readonly #pending: Change[] = [];
  /** The callers whose entries are neither committed nor saved yet. */
  readonly #waiting = new Map<Change, () => void>();
  #hasStored = false;
  #writer: 'idle' | 'writing' | 'retrying' = 'idle';

  constructor(runtime: NodeRuntime, store?: AuditStore) {
    this.#runtime = runtime;
    this.#store = store;
    runtime.context.onStop(() => this.#postpone());
    try {
      this.#pending.push(...(store?.load() ?? []));
    } catch (error) {
      const message = `cannot read the saved audit entries: ${(error as Error).message}`;
      runtime.context.note('error', 'audit-store-failed', message);
    }
    this.#hasStored = this.#pending.length > 0;
  }

  /** Begins to send the entries that were saved before the node restarted. */
  start(): void {
    if (this.#writer === 'idle') this.#flush();
  }

  /**
   * Resolves once the entry is committed or saved. It never rejects, because an operator must be
   * able to repair a node whose disk is full. The entry is then written to the node's own log.
   * @param mayWait Whether to wait briefly for the commit.
   */
  record(change: Change, mayWait: boolean): Promise<void> {
    const { context } = this.#runtime;
    if (context.stopped || this.#pending.length >= AUDIT_PENDING_MAX) {
      this.#drop(change, context.stopped ? 'the node has stopped' : 'too many entries are waiting');
      return Promise.resolve();
    }
    return new Promise((resolve) => {
      const timer = context.after(COMMIT_WAIT_MS, () => this.#postpone());
      this.#pending.push(change);
      this.#waiting.set(change, () => {
        this.#waiting.delete(change);
        timer.cancel();
        resolve();
      });
      if (!mayWait || this.#writer === 'retrying') this.#postpone();
      this.start();
    });
  }

  #flush(): void {
    const { context } = this.#runtime;
    const changes = this.#pending.slice(0, AUDIT_BATCH_MAX);
    this.#writer = changes.length === 0 ? 'idle' : 'writing';
    if (changes.length === 0) return;
    this.#runtime.write({ type: 'audit', changes }, (error) => {
      if (error !== undefined && error.code !== 'REQUEST_INVALID') {
        this.#writer = 'retrying';
        this.#postpone();
        context.after(RETRY_MS, () => this.#flush());
        return;
      }
      for (const change of this.#pending.splice(0, changes.length)) {
        if (error !== undefined) this.#drop(change, error.message);
        this.#waiting.get(change)?.();
      }
      if (this.#hasStored) this.#save();
      this.#flush();
    });
  }

  /** Saves the entries for which callers are waiting, and lets those callers continue. */
  #postpone(): void {
    if (this.#waiting.size === 0) return;
    const isSaved = this.#save();
    const place = isSaved ? "on this node's disk" : 'only in memory';
    for (const [change, release] of this.#waiting) {
      const message = `${describe(change)} is kept ${place} until the cluster can commit it`;
      this.#runtime.context.note(isSaved ? 'info' : 'error', 'audit-postponed', message);
      release();
    }
  }

  #save(): boolean {
    if (this.#store === undefined) return false;
    try {
      this.#store.save(this.#pending);
      this.#hasStored = this.#pending.length > 0;
      return true;
    } catch (error) {
      const message = `cannot save audit entries: ${(error as Error).message}`;
      this.#runtime.context.note('error', 'audit-store-failed', message);
      return false;
    }
  }

  #drop(change: Change, reason: string): void {
    const message = `${describe(change)} will not reach the audit log: ${reason}`;
    this.#runtime.context.note('error', 'audit-dropped', message);
  }
}

function describe({ action, target, by }: Change): string {
  const what = JSON.stringify(`${action} ${target}`.trim());
  return `the audit entry ${what} by ${by.name} (${by.address})`;
}
