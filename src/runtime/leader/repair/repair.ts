/**
 * Makes and restores the second copies of retained artifacts, logs and submitted files in the
 * background. This class decides when to audit and when to copy: an audit finds under-replicated
 * blobs, and a copy round repairs them. Those of live runs go to `LiveCopies` at once, and so do new
 * ones. None of this state is in the log, so a new leader starts with a full audit.
 */
import { isTemporary } from '../../../core/cell/rules/joined-nodes.ts';
import { rootsOf, SUBMITTED, submittedWith } from '../../../core/cell/state/files/blob-refs.ts';
import { withoutUnsent } from '../../../core/cell/state/requests/uploads.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import type { CellEvent, Command, HolderItem } from '../../../core/cell/spec/types.ts';
import { backoffMs } from '../../../core/lib/backoff.ts';
import type { NodeId, RunNumber } from '../../../core/lib/ids.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { Replication } from '../../api.ts';
import {
  AUDIT_CHANGES_MAX,
  AUDIT_EVERY_MS,
  AUDIT_MISSING_MS,
  AUDIT_REST_FACTOR,
  AUDIT_SETTLE_MS,
  AUDIT_SILENT_MS,
  HOLDERS_PER_ENTRY_MAX,
  LIVE_RETRY_MS,
  REPAIR_GRACE_MS,
  REPAIR_RETRY_MAX_MS,
  REPAIR_RETRY_MIN_MS,
} from '../../blobs/limits.ts';
import { countedRoots, retainedBy } from '../../blobs/retained.ts';
import { triggerBlobs } from '../../blobs/roots.ts';
import { run, type Flow } from '../../flow.ts';
import { deferredInputs } from '../copies/deferred-inputs.ts';
import type { Duty, Holds } from '../duties/duty.ts';
import { Audit, ownersOf, type AuditInit, type Owner } from './audit.ts';
import { CopyRound, type CopyRoundInit, type RoundResult } from './copy-round.ts';
import { LiveCopies, type Evidence, type LiveCopiesInit } from './live-copies.ts';
import type { Origins } from './origins.ts';
import { Shortfall, type ShortBlob } from './shortfall.ts';
import type { SpreadCopies } from './spread-copies.ts';

export interface RepairInit
  extends
    Pick<CopyRoundInit, 'context' | 'inventory' | 'state' | 'targets' | 'spreads' | 'rateTo'>,
    Pick<LiveCopiesInit, 'requests' | 'inCopyOrder'> {
  readonly origins: Origins;
  readonly spread: Pick<SpreadCopies, 'begin' | 'covers'>;
  /** Returns how long ago a run with this `finishedAt` finished, in milliseconds. */
  readonly ageOf: (finishedAt: number) => number;
  readonly propose: (command: Command) => void;
  readonly stamp: () => number;
}

export class Repair implements Duty {
  /** It has no holds, because a further copy of a file is safe in every situation. */
  readonly holds: Holds = {};
  readonly #init: RepairInit;
  readonly #shortfall = new Shortfall();
  readonly #parts: AuditInit & CopyRoundInit;
  readonly #audit: Audit;
  readonly #live: LiveCopies;
  /** Modules that changed since they were audited, by run; `all` for a new run. */
  #changed = new Map<RunNumber, Set<number> | 'all'>();
  #changeCount = 0;
  /**
   * When the next audit of changes, full audit and copy round are due, in monotonic ms. Infinity
   * means not scheduled.
   */
  #changesAt = Infinity;
  #auditAt = 0;
  #roundAt = Infinity;
  /**
   * Non-urgent audits do not start before this time. The pause limits the share of time spent on
   * auditing.
   */
  #restUntil = 0;
  /** Nothing is copied before this time, because a node that was just lost may be restarting. */
  #graceUntil = 0;
  #failedRounds = 0;
  /** The number of full audits in a row after which a live copy has failed, before the last one. */
  #failedAudits = 0;
  /** Whether a live copy has failed since the last full audit began. */
  #hasLiveCopyFailed = false;
  #isAuditing = false;
  #isCopying = false;
  /**
   * Counts events that invalidate the replication totals, such as a node joining or leaving.
   * `#upsetsAudited` is the count at the start of the last completed full audit.
   */
  #upsets = 1;
  #upsetsAudited = 0;
  /** When the last full audit began, and when the last completed one did, in monotonic ms. */
  #auditBeganAt = -Infinity;
  #auditedAsOf = -Infinity;
  #lastRound: RoundResult | undefined;
  /** How many blobs each node has reported as lost since it started. */
  readonly #lostBlobs = new Map<NodeId, number>();
  /**
   * Nodes that have a session but no connection. Their copies still count as replicas, although
   * they may be gone.
   */
  readonly #disconnected = new Set<NodeId>();
  /** Whether a run has ended since the last audit of all runs began. */
  #hasRunEnded = false;
  /** The blobs of the triggers at the last tick. */
  #triggerBlobs: ReturnType<typeof triggerBlobs>;
  #keepChanges: number;
  /** The temporary nodes that have asked to leave, in that order, and when, in monotonic ms. */
  readonly #leavingForGood = new Map<NodeId, number>();
  #stopped = false;

  constructor(init: RepairInit) {
    this.#init = init;
    this.#parts = {
      ...init,
      shortfall: this.#shortfall,
      ageOf: ({ phase, finishedAt }) =>
        isRunFinal(phase) ? Math.max(1, Math.round(init.ageOf(finishedAt))) : 0,
      record: (changes) => this.#record(changes),
      incomplete: () => this.#auditLater(AUDIT_SILENT_MS),
      shortInLiveRun: (record, module, roots) => this.#live.add(record, module, roots, 'audited'),
      copied: (blob) => this.#copied(blob),
    };
    this.#audit = new Audit(this.#parts);
    this.#live = new LiveCopies({ ...init, failed: (evidence) => this.#liveCopyFailed(evidence) });
    this.#triggerBlobs = triggerBlobs(init.state());
    this.#keepChanges = keepChanges(init.state());
  }

  stop(): void {
    this.#stopped = true;
    this.#live.stop();
  }

  get replication(): Replication {
    const { single, offline, away } = this.#shortfall;
    // Count at least one file if any blob is affected, because the blob of an empty directory
    // contains no files.
    const filesOf = ({ blobs, files }: typeof single): number => Math.max(files, Math.sign(blobs));
    const bytesOf = ({ bytes }: typeof single): number =>
      Math.min(Math.max(0, bytes), Number.MAX_SAFE_INTEGER);
    const isUncertain = this.#upsetsAudited < this.#upsets || this.#disconnected.size > 0;
    return {
      singleCopyFiles: filesOf(single),
      singleCopyBytes: bytesOf(single),
      offlineFiles: filesOf(offline),
      offlineBytes: bytesOf(offline),
      ...(away.blobs > 0 && { awayFiles: filesOf(away) }),
      checking: isUncertain && this.#init.state().runs.size + this.#triggerBlobs.size > 0,
      outOfSpace: single.blobs > 0 && (this.#lastRound?.noSpace ?? 0) > 0,
    };
  }

  applied(events: readonly CellEvent[]): void {
    for (const event of events) this.#onEvent(event);
  }

  #onEvent(event: CellEvent): void {
    switch (event.type) {
      case 'sessionOpened':
      case 'sessionClosed': {
        const now = this.#init.context.now();
        // Do not extend a grace period that is running or has just ended. Otherwise a node that
        // keeps failing would block all repairs.
        if (event.type === 'sessionClosed' && now >= this.#graceUntil + REPAIR_GRACE_MS)
          this.#graceUntil = now + REPAIR_GRACE_MS;
        this.#audit.forget(event.node);
        this.#lostBlobs.delete(event.node);
        this.#leavingForGood.delete(event.node);
        this.#disconnected.delete(event.node);
        return this.#upset();
      }
      case 'runAdopted':
        return this.#upset();
      case 'runSubmitted':
        this.filesArrived(event.run);
        return this.#change(event.run, 'all');
      case 'checkpointed':
        return this.#checkpointed(event.run, event.module);
      case 'module':
        return this.changed(event.run, event.module);
      case 'runFinal':
        this.#hasRunEnded = true;
        return this.#dropUnreferenced(event.run);
      case 'streamed':
        return this.#dropUnreferenced(event.run);
      case 'runRetired':
        return this.#dropAllOf(event.run);
      case 'runDemoted':
        this.#dropAllOf(event.run);
        // The record still needs its input, which only a full audit counts.
        if (this.#init.state().backlog.get(event.run)?.extras?.inputFile === undefined) return;
        return this.#leavingForGood.size > 0 ? this.#upset() : this.#auditLater();
      default:
    }
  }

  #dropAllOf(number: RunNumber): void {
    for (const blob of this.#shortfall.ofRun(number)) this.#drop(blob);
  }

  /** Audits a module soon, because it may have new artifacts or logs. The logs are copied first. */
  changed(number: RunNumber, module: number): void {
    const record = this.#init.state().runs.get(number);
    const roots = record === undefined ? [] : retainedBy(record, module);
    if (record === undefined || roots.length === 0) return;
    if (module !== SUBMITTED) this.#live.add(record, module, roots, 'presumed');
    this.#change(number, module);
  }

  /**
   * Copies the files that were submitted with a run. Call it again when their upload has finished,
   * or a list has ceased to be spread.
   * @param uploadedTo The node that has received the upload.
   */
  filesArrived(number: RunNumber, uploadedTo?: NodeId): void {
    const { origins, spread } = this.#init;
    const state = this.#init.state();
    const record = state.runs.get(number);
    if (record === undefined) return;
    const receiver = origins.record(record, uploadedTo);
    if (state.finished.has(number)) return;
    if (receiver !== undefined) spread.begin(record, receiver);
    const origin = origins.ofRun(record);
    const holders = origin === undefined ? [] : [origin];
    const roots = submittedWith(record.spec).map((root) => ({ ...root, holders }));
    this.#live.add(record, SUBMITTED, withoutUnsent(state, record, roots), 'presumed');
  }

  #checkpointed(number: RunNumber, module: number): void {
    const record = this.#init.state().runs.get(number);
    if (record === undefined) return;
    const roots = rootsOf(record, module).filter(({ isTransient }) => isTransient === true);
    this.#live.add(record, module, roots, 'presumed');
  }

  /** Audits everything soon, because a blob that belongs to no run may lack a copy. */
  auditSoon(): void {
    this.#auditLater();
  }

  peerDown(node: NodeId): void {
    this.#disconnected.add(node);
  }

  /**
   * Handles a node's keepalive.
   * @param count How many blobs the node has evicted, deleted or found corrupt since it started.
   */
  keepalive(node: NodeId, count: number): void {
    this.#disconnected.delete(node);
    if (count === (this.#lostBlobs.get(node) ?? 0)) return;
    this.#lostBlobs.set(node, count);
    this.#auditLater();
  }

  /**
   * Handles a leave request from a node that counted as staying, as it does again after a pause.
   * Temporary nodes that leave together must not rely on an audit that counted on its copies.
   */
  beganLeaving(node: NodeId, isClosing: boolean): void {
    const waiting = this.#leavingForGood;
    if (waiting.has(node) || (isClosing && waiting.size > 0)) this.#upset();
  }

  /**
   * Immediately copies the blobs that exist only on a leaving node.
   * @param isClosing Whether the whole cluster is shutting down.
   * @returns How many blobs the node should wait for; 0 if they cannot be copied anywhere.
   */
  handOver(node: NodeId, isClosing = false): number {
    if (isTemporary(this.#init.state(), node)) return this.#handOverForGood(node, isClosing);
    const targets = this.#init.targets();
    // A leaving node is a target only if no node stays.
    const isHopeless = targets.size === 0 || targets.has(node) || (this.#lastRound?.left ?? 0) > 0;
    if (!isHopeless && this.#hasUncountedInputs(node)) return 1;
    const count = isHopeless ? 0 : this.#shortfall.countOn(node);
    if (count > 0) this.#roundAt = this.#graceUntil = 0;
    return count;
  }

  /** Whether the node may have inputs whose copies were put off, and that no audit has seen yet. */
  #hasUncountedInputs(node: NodeId): boolean {
    return [...this.#init.state().runs.values()].some((record) => {
      if (record.spec.readerNode !== node || deferredInputs(record).length === 0) return false;
      const changed = this.#changed.get(record.number);
      const isPending = changed === 'all' || changed?.has(SUBMITTED) === true;
      return isPending || this.#isAuditing || this.#upsetsAudited < this.#upsets;
    });
  }

  /**
   * A temporary node will not return, so it waits for a fresh audit that it has answered, and also
   * while no other node can take a copy. Such nodes leave one at a time, unless the whole cluster
   * is shutting down: then no session ends until all nodes are ready.
   */
  #handOverForGood(node: NodeId, isClosing: boolean): number {
    if (!this.#leavingForGood.has(node)) {
      this.#leavingForGood.set(node, this.#init.context.now());
      if (this.#leavingForGood.size === 1) this.#upset();
    }
    const [first] = this.#leavingForGood.keys();
    const askedAt = this.#leavingForGood.get(node)!;
    const hasTurn = first === node || (isClosing && this.#ensureAuditSince(askedAt));
    if (!hasTurn || this.#upsetsAudited < this.#upsets) return 1;
    if (!this.#audit.hasAnswered(node)) return 1;
    const count = this.#shortfall.countOn(node);
    if (count === 0) return 0;
    const isRetry = (this.#lastRound?.left ?? 0) > 0;
    const dueAt = isRetry ? this.#init.context.now() + REPAIR_RETRY_MIN_MS : 0;
    this.#roundAt = Math.min(this.#roundAt, dueAt);
    this.#graceUntil = 0;
    return count;
  }

  /**
   * Whether a full audit that the node has answered shows that no blob exists only on it.
   * @param since The audit must begin after this time, in monotonic ms. If none has, one is started.
   */
  hasCopiedAllOf(node: NodeId, since: number): boolean {
    const isAudited = this.#ensureAuditSince(since) && this.#audit.hasAnswered(node);
    return isAudited && !this.replication.checking && this.#shortfall.countOn(node) === 0;
  }

  /** Schedules a full audit unless one has begun after `since`. Returns whether it has ended. */
  #ensureAuditSince(since: number): boolean {
    if (this.#auditBeganAt <= since) this.#auditAt = 0;
    return this.#auditedAsOf > since;
  }

  /** Starts the work that is due. */
  tick(now: number): void {
    const ofTriggers = triggerBlobs(this.#init.state());
    if (ofTriggers !== this.#triggerBlobs) this.#upset();
    this.#triggerBlobs = ofTriggers;
    const keeps = keepChanges(this.#init.state());
    if (keeps !== this.#keepChanges) this.#upset();
    this.#keepChanges = keeps;
    // A missing blob can reappear when another run happens to store the same content, for example
    // as an intermediate checkpoint. Audit again after a run ends, so that such a blob gets its
    // second copy.
    if (this.#hasRunEnded && this.#audit.hasMissing) this.#auditLater(AUDIT_MISSING_MS);
    if (!this.#isAuditing && now >= Math.min(this.#auditAt, this.#changesAt)) {
      this.#isAuditing = true;
      this.#start(now >= this.#auditAt ? this.#auditEverything(now) : this.#auditChanges(), () => {
        this.#isAuditing = false;
        this.#scheduleRound();
      });
    }
    if (!this.#isCopying && now >= Math.max(this.#roundAt, this.#graceUntil)) {
      this.#isCopying = true;
      this.#start(this.#copy(), () => {
        this.#isCopying = false;
        this.#scheduleRound();
      });
    }
  }

  #start(flow: Flow, done: () => void): void {
    run(flow, { done, wanted: () => !this.#stopped });
  }

  /** Schedules an immediate full audit, after nodes, runs or triggers were added or removed. */
  #upset(): void {
    this.#upsets++;
    this.#auditAt = 0;
    this.#failedRounds = 0;
    this.#failedAudits = 0;
    this.#hasLiveCopyFailed = false;
    this.#lastRound = undefined;
  }

  /** A new blob is retried soon, however often the copies of others have failed. */
  #liveCopyFailed(evidence: Evidence): void {
    if (evidence === 'presumed') return this.#auditLater(LIVE_RETRY_MS);
    this.#hasLiveCopyFailed = true;
    this.#auditLater(backoffMs(LIVE_RETRY_MS, AUDIT_EVERY_MS, this.#failedAudits));
  }

  #auditLater(delayMs = AUDIT_SETTLE_MS): void {
    const at = Math.max(this.#init.context.now() + delayMs, this.#restUntil);
    this.#auditAt = Math.min(this.#auditAt, at);
  }

  #change(number: RunNumber, module: number | 'all'): void {
    if (this.#changeCount >= AUDIT_CHANGES_MAX) return this.#auditLater();
    const modules = this.#changed.get(number) ?? new Set();
    if (modules !== 'all')
      this.#changed.set(number, module === 'all' ? module : modules.add(module));
    this.#changeCount++;
    this.#changesAt = Math.min(this.#changesAt, this.#init.context.now() + AUDIT_SETTLE_MS);
  }

  /**
   * Stops tracking the blobs that a run no longer refers to. Results and logs that were counted
   * may have been replaced or delivered since.
   */
  #dropUnreferenced(number: RunNumber): void {
    const state = this.#init.state();
    const record = state.runs.get(number);
    if (record === undefined) return;
    for (const blob of this.#shortfall.ofRun(number)) {
      const roots = countedRoots(state, record, blob.module);
      if (roots.some(({ cid, tree }) => cid === blob.cid && tree === blob.tree)) continue;
      this.#drop(blob);
      // The list of delivered files still needs its second copy.
      if (record.streams) this.changed(number, blob.module);
    }
  }

  /**
   * Stops tracking a blob that its run no longer refers to. Another run may still do so, and only an
   * audit can tell. A temporary node that has the blob must not leave before that audit.
   */
  #drop(blob: ShortBlob): void {
    this.#shortfall.delete(blob);
    const holders = [blob.holder, ...blob.coHolders];
    if (holders.some((node) => this.#leavingForGood.has(node))) this.#upset();
    else if (blob.shared) this.#auditLater();
  }

  *#auditEverything(startedAt: number): Flow {
    const upsets = this.#upsets;
    this.#auditBeganAt = startedAt;
    this.#auditAt = startedAt + AUDIT_EVERY_MS;
    this.#hasRunEnded = false;
    this.#failedAudits = this.#hasLiveCopyFailed ? this.#failedAudits + 1 : 0;
    this.#hasLiveCopyFailed = false;
    this.#takeChanges();
    yield* this.#audit.everything();
    this.#upsetsAudited = upsets;
    this.#auditedAsOf = startedAt;
    const now = this.#init.context.now();
    this.#restUntil = now + Math.min(AUDIT_EVERY_MS, AUDIT_REST_FACTOR * (now - startedAt));
    if (upsets === this.#upsets) this.#auditAt = Math.max(this.#auditAt, this.#restUntil);
  }

  *#auditChanges(): Flow {
    yield* this.#audit.some(changedOwners(this.#init.state().runs, this.#takeChanges()));
  }

  #takeChanges(): ReadonlyMap<RunNumber, ReadonlySet<number> | 'all'> {
    const changed = this.#changed;
    this.#changed = new Map();
    this.#changeCount = 0;
    this.#changesAt = Infinity;
    return changed;
  }

  #scheduleRound(): void {
    const { context, state } = this.#init;
    const retryMs = backoffMs(REPAIR_RETRY_MIN_MS, REPAIR_RETRY_MAX_MS, this.#failedRounds);
    if (this.#shortfall.single.blobs > 0 && state().sessionOfNode.size > 1)
      this.#roundAt = Math.min(this.#roundAt, context.now() + retryMs);
  }

  *#copy(): Flow {
    this.#roundAt = Infinity;
    if (this.#shortfall.single.blobs === 0 || mutant(this.#init.context.init, 'no-repair')) return;
    const upsets = this.#upsets;
    const result = yield* new CopyRound(this.#parts).run();
    if (upsets !== this.#upsets) return;
    this.#lastRound = result;
    this.#failedRounds = result.left === 0 ? 0 : this.#failedRounds + 1;
  }

  /** Marks a blob as repaired, and schedules an audit that records the new holder in the log. */
  #copied(blob: ShortBlob): void {
    this.#shortfall.delete(blob);
    this.#change(blob.run, blob.module);
    if (blob.shared) this.#auditLater();
  }

  #record(changes: readonly HolderItem[]): void {
    const { propose, stamp } = this.#init;
    for (let from = 0; from < changes.length; from += HOLDERS_PER_ENTRY_MAX)
      propose({
        type: 'holders',
        now: stamp(),
        items: changes.slice(from, from + HOLDERS_PER_ENTRY_MAX),
      });
  }
}

/** Returns a number that changes whenever a run is kept or released. */
function keepChanges({ tables: { keptRuns } }: CellState): number {
  return keptRuns.rows.size + 2 * keptRuns.tombstones.size;
}

function* changedOwners(
  runs: ReadonlyMap<RunNumber, RunRecord>,
  changed: ReadonlyMap<RunNumber, ReadonlySet<number> | 'all'>,
): Generator<Owner> {
  for (const [number, modules] of changed) {
    const record = runs.get(number);
    if (record === undefined) continue;
    if (modules === 'all') yield* ownersOf([record]);
    else for (const module of modules) yield [record, module];
  }
}
