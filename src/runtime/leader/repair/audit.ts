/**
 * Counts the copies of retained blobs by querying the nodes. The Raft log is not enough: it records
 * no holders for module logs and submitted files, and no evictions or wiped disks.
 */
import { isRecorded, itemOf } from '../../../core/cell/state/files/copies.ts';
import { submittedFiles, blobsOfOutcome } from '../../../core/cell/spec/files/files.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import type { HolderItem, Outcome } from '../../../core/cell/spec/types.ts';
import type { NodeId, RunNumber } from '../../../core/lib/ids.ts';
import { INVENTORY_BLOBS_MAX } from '../../../protocol/limits.ts';
import {
  inventoryBlob,
  keyOf,
  type InventoryBlob,
  type InventoryRequests,
  type NodeInventory,
} from '../../blobs/inventory-requests.ts';
import { AUDIT_SCAN_MAX, AUDIT_PAUSE_MS, AUDIT_SILENT_MS, COPIES } from '../../blobs/limits.ts';
import { isWithinRetention, retentionMsOf } from '../../blobs/quota.ts';
import { rankedNodes } from '../../blobs/ranked-nodes.ts';
import { countedRoots, lastsWithRun, type CountedRoot } from '../../blobs/retained.ts';
import { SUBMITTED } from '../../../core/cell/state/files/blob-refs.ts';
import { historyBlobs, storedInputs, TRIGGERS, triggerBlobs } from '../../blobs/roots.ts';
import { isRoaming } from '../../cluster/roaming.ts';
import type { NodeContext } from '../../context.ts';
import { all, wait, type Flow } from '../../flow.ts';
import type { Shortfall } from './shortfall.ts';
import { packsOfRun } from '../../../core/cell/state/packs/refs.ts';

export interface AuditInit {
  readonly context: NodeContext;
  readonly inventory: Pick<InventoryRequests, 'ask'>;
  readonly state: () => CellState;
  /** Returns the nodes that may receive copies. See `Copies.keepers`. */
  readonly targets: () => ReadonlySet<NodeId>;
  /** Returns how long ago the run finished, in milliseconds; 0 for an unfinished run. */
  readonly ageOf: (run: RunRecord) => number;
  readonly shortfall: Shortfall;
  /** Receives the blobs of an unfinished run that lack a copy, each with the nodes that have it. */
  readonly shortInLiveRun: (run: RunRecord, module: number, roots: readonly CountedRoot[]) => void;
  /** Corrects the holders that the log records. */
  readonly record: (changes: readonly HolderItem[]) => void;
  /** Called when a node with a session did not respond, so the counts may be too low. */
  readonly incomplete: () => void;
}

/**
 * The owner of some blobs: a run and a module index. The index is SUBMITTED for the files submitted
 * with the run.
 */
export type Owner = readonly [run: RunRecord, module: number];

interface Item {
  /** Undefined for a blob of a trigger or of the history. */
  readonly run: RunRecord | undefined;
  readonly module: number;
  readonly blobs: readonly CountedRoot[];
  /**
   * The module's artifacts at the time of the query. If the module has a newer result by the time
   * the responses arrive, its holders are not updated.
   */
  readonly files: Outcome['files'];
  readonly asked: Set<NodeId>;
  readonly answers: Map<NodeId, NodeInventory>;
}

export class Audit {
  readonly #init: AuditInit;
  /** Unresponsive nodes, which are not queried again before this time (monotonic ms). */
  readonly #silentUntil = new Map<NodeId, number>();
  /** The number of full audits started so far. */
  #number = 0;
  /** The number of the last full audit that has ended. */
  #completed = 0;
  /** For each node, the value of `#number` when it last failed to answer. */
  readonly #unansweredIn = new Map<NodeId, number>();
  /** The number of the last full audit during which a retained blob was missing from all nodes. */
  #missingIn = -1;

  constructor(init: AuditInit) {
    this.#init = init;
  }

  /**
   * Whether any retained blob has turned out to be missing from all nodes since the last full audit
   * began.
   */
  get hasMissing(): boolean {
    return this.#missingIn === this.#number;
  }

  /** Whether the node has answered every request since the last completed full audit began. */
  hasAnswered(node: NodeId): boolean {
    return (this.#unansweredIn.get(node) ?? 0) < this.#completed;
  }

  forget(node: NodeId): void {
    this.#unansweredIn.delete(node);
    this.#silentUntil.delete(node);
  }

  /** Audits the blobs of all runs and triggers, and stops tracking blobs that none refers to. */
  *everything(): Flow {
    const { state, shortfall } = this.#init;
    this.#number++;
    yield* this.triggers();
    yield* this.some(ownersOf(liveFirst(state())));
    let looked = 0;
    for (const blob of shortfall.values()) {
      if (blob.audit !== this.#number) shortfall.delete(blob);
      if (++looked % AUDIT_SCAN_MAX === 0) yield* this.#pause();
    }
    this.#completed = this.#number;
  }

  /** Checks the blobs of all triggers, stored jobs and the history in batches, with a pause after each. */
  *triggers(): Flow {
    const blobs = [
      ...triggerBlobs(this.#init.state()).values(),
      ...storedInputs(this.#init.state()),
      ...historyBlobs(this.#init.state()),
    ];
    for (let from = 0; from < blobs.length; from += INVENTORY_BLOBS_MAX) {
      const batch = blobs.slice(from, from + INVENTORY_BLOBS_MAX);
      const owner = { run: undefined, module: SUBMITTED, files: undefined };
      yield* this.#check([{ ...owner, blobs: batch, asked: new Set(), answers: new Map() }]);
      yield* this.#pause();
    }
  }

  /**
   * Checks the blobs of these owners in batches, with a pause after each. The jobs of a task have the
   * same code, so one stands for the others unless a copy is missing.
   */
  *some(owners: Iterable<Owner>, sharesCode = true): Flow {
    const byCode = new Map<object, { readonly first: Item; readonly others: Owner[] }>();
    let batch: Item[] = [];
    let blobCount = 0;
    let looked = 0;
    for (const [run, module] of owners) {
      const code = sharesCode && hasOnlyCode(run, module) ? run.spec.bundles : undefined;
      const same = code && byCode.get(code);
      if (same !== undefined) same.others.push([run, module]);
      const blobs = same ? [] : countedRoots(this.#init.state(), run, module);
      if (blobs.length > 0) {
        const files = run.modules[module]?.outcome?.files;
        batch.push({ run, module, blobs, files, asked: new Set(), answers: new Map() });
        if (code !== undefined) byCode.set(code, { first: batch.at(-1)!, others: [] });
      }
      blobCount += blobs.length;
      if (blobCount < INVENTORY_BLOBS_MAX && ++looked < AUDIT_SCAN_MAX) continue;
      yield* this.#check(batch);
      yield* this.#pause();
      [batch, blobCount, looked] = [[], 0, 0];
    }
    yield* this.#check(batch);
    const short = [...byCode.values()].filter(({ first }) => !this.#hasCopies(first));
    const rest = short.flatMap(({ others }) => others);
    if (rest.length > 0) yield* this.some(rest, false);
  }

  /** Whether a checked item's run still exists, and all its blobs have enough copies. */
  #hasCopies(item: Item): boolean {
    const isCurrent = this.#init.state().runs.get(item.run!.number) === item.run;
    return isCurrent && item.blobs.every((blob) => !this.#isShort(item, blob));
  }

  #pause(): Flow {
    return wait((done) => void this.#init.context.after(AUDIT_PAUSE_MS, done));
  }

  /**
   * Audits one batch. The likely holders are queried first. All other nodes are queried only for
   * blobs that still lack a copy.
   */
  *#check(batch: readonly Item[]): Flow {
    if (batch.length === 0) return;
    const nodes = [...this.#init.state().sessionOfNode.keys()];
    yield* this.#ask(batch, (item) => likelyHolders(item, nodes));
    const short = batch.filter((item) => item.blobs.some((blob) => this.#isShort(item, blob)));
    yield* this.#ask(short, () => nodes);
    const current = batch.filter(
      ({ run }) => run === undefined || this.#init.state().runs.get(run.number) === run,
    );
    for (const item of current) {
      // The next checkpoint soon replaces a transient blob, so the shortfall does not track it.
      for (const blob of item.blobs) if (blob.isTransient !== true) this.#count(item, blob);
      if (nodes.length >= COPIES) this.#reportIfLive(item);
    }
    this.#init.record(current.flatMap((item) => this.#holderChanges(item)));
  }

  *#ask(items: readonly Item[], nodesOf: (item: Item) => readonly NodeId[]): Flow {
    const byNode = new Map<NodeId, Item[]>();
    for (const item of items)
      for (const node of nodesOf(item)) {
        if (item.asked.has(node)) continue;
        item.asked.add(node);
        if (!byNode.has(node)) byNode.set(node, []);
        byNode.get(node)!.push(item);
      }
    yield* all(Array.from(byNode, ([node, own]) => this.#askNode(node, own)));
  }

  *#askNode(node: NodeId, items: readonly Item[]): Flow {
    const { context, inventory } = this.#init;
    if ((this.#silentUntil.get(node) ?? 0) > context.now()) return this.#unanswered(node);
    const blobs = new Map<string, InventoryBlob>();
    for (const item of items)
      for (const blob of item.blobs) blobs.set(keyOf(blob), inventoryBlob(blob, 0, 0));
    const stock = yield* inventory.ask(node, [...blobs.values()]);
    if (stock !== undefined) for (const { answers } of items) answers.set(node, stock);
    else {
      this.#silentUntil.set(node, context.now() + AUDIT_SILENT_MS);
      this.#unanswered(node);
    }
  }

  #unanswered(node: NodeId): void {
    this.#unansweredIn.set(node, this.#number);
    this.#init.incomplete();
  }

  /** Whether a blob has too few copies, or none on a node where it lasts. */
  #isShort(item: Item, blob: CountedRoot): boolean {
    const holders = holdersOf(item, blob);
    if (holders.length < COPIES) return true;
    const targets = this.#init.targets();
    return targets.size > 0 && !holders.some((node) => targets.has(node));
  }

  #reportIfLive(item: Item): void {
    const { run, module, blobs } = item;
    if (run === undefined || isRunFinal(run.phase)) return;
    const short = blobs.filter((blob) => this.#isShort(item, blob));
    const roots = short.map((blob) => ({ ...blob, holders: holdersOf(item, blob) }));
    this.#init.shortInLiveRun(run, module, roots);
  }

  #count(item: Item, blob: CountedRoot): void {
    const { context, state, shortfall, ageOf } = this.#init;
    if (!this.#isShort(item, blob)) return shortfall.delete(blob);
    const known = shortfall.get(blob);
    const [online, ...coHolders] = holdersOf(item, blob);
    const suspects = known === undefined ? blob.holders : [known.holder, ...blob.holders];
    const silent = suspects.filter((node) => !item.answers.has(node));
    const holder = online ?? silent[0];
    const isLasting = item.run !== undefined && lastsWithRun(state(), item.run, blob);
    const ageMs = item.run === undefined || isLasting ? 0 : ageOf(item.run);
    // Every node that had the blob has removed it, so there is nothing left to protect.
    if (holder === undefined) {
      if (isWithinRetention(ageMs, retentionMsOf(context))) this.#missingIn = this.#number;
      return shortfall.delete(blob);
    }
    const retentionMs = item.answers.get(holder)?.retentionMs ?? retentionMsOf(context);
    if (!isWithinRetention(ageMs, retentionMs)) return;
    const own = { run: item.run?.number ?? TRIGGERS, module: item.module };
    const otherAgeMs = known && ageOfOwner(this.#init, known.run);
    const { run, module } = otherAgeMs !== undefined && otherAgeMs < ageMs ? known! : own;
    shortfall.set({
      cid: blob.cid,
      tree: blob.tree,
      stripe: blob.stripe,
      size: blob.size,
      files: blob.files,
      ...((isLasting || (known?.isLasting && known.audit === this.#number)) && { isLasting: true }),
      holder,
      coHolders,
      offline: online === undefined,
      away: online === undefined && silent.every((node) => isRoaming(state(), node, undefined)),
      run,
      module,
      shared:
        known !== undefined &&
        (known.shared || known.run !== own.run || known.module !== own.module),
      audit: this.#number,
      ...(known?.failed && { failed: known.failed }),
    });
  }

  /**
   * Returns corrections to the holders that the log records for a module. Reruns, the result cache
   * and `skein module list` rely on that record. For an unfinished run, `Copies` is responsible for
   * removing holders and confirming reused results.
   */
  #holderChanges({ run, module: index, files, answers }: Item): HolderItem[] {
    const module = run?.modules[index];
    if (run === undefined || module === undefined || module.outcome?.files !== files) return [];
    if (!isRecorded(this.#init.state(), module) || run.unconfirmed.has(index)) return [];
    const keys = blobsOfOutcome(module.outcome).map(keyOf);
    const whole = [...answers]
      .filter(([, { has }]) => keys.every((key) => has.has(key)))
      .map(([node]) => node);
    const unrecorded = whole.filter((node) => !module.holders.includes(node));
    const added = unrecorded.slice(0, Math.max(0, COPIES - whole.length + unrecorded.length));
    const removed = isRunFinal(run.phase)
      ? module.holders.filter((node) => answers.has(node) && !whole.includes(node))
      : [];
    return [
      ...added.map((node) => ({ ...itemOf(module), node, on: true })),
      ...removed.map((node) => ({ ...itemOf(module), node, on: false })),
    ];
  }
}

/** Returns the age of a blob's owner, or undefined if that run is gone. A trigger never ages. */
export function ageOfOwner(
  { state, ageOf }: Pick<AuditInit, 'state' | 'ageOf'>,
  owner: RunNumber,
): number | undefined {
  const run = state().runs.get(owner);
  return owner === TRIGGERS ? 0 : run && ageOf(run);
}

/** Whether an owner has no other blobs than the bundles of its run. */
function hasOnlyCode(run: RunRecord, module: number): boolean {
  const hasFiles = (): boolean => submittedFiles(run.spec.params).size + packsOfRun(run).size > 0;
  return module === SUBMITTED && !hasFiles();
}

function liveFirst({ runs }: CellState): RunRecord[] {
  const rank = ({ phase }: RunRecord): number => Number(isRunFinal(phase));
  return [...runs.values()].toSorted((a, b) => rank(a) - rank(b));
}

export function* ownersOf(runs: Iterable<RunRecord>): Generator<Owner> {
  for (const run of runs)
    for (let module = -1; module < run.modules.length; module++) yield [run, module];
}

/**
 * Returns the holders recorded in the log, plus the preferred copy targets if too few are recorded.
 */
function likelyHolders({ run, module, blobs }: Item, nodes: readonly NodeId[]): readonly NodeId[] {
  if (nodes.length <= COPIES) return nodes;
  const named = nodes.filter((node) => blobs.some(({ holders }) => holders.includes(node)));
  if (blobs.every(({ holders }) => holders.length >= COPIES)) return named;
  return [...named, ...rankedNodes(nodes, run?.number ?? TRIGGERS, module).slice(0, COPIES)];
}

function holdersOf({ answers }: Item, blob: CountedRoot): NodeId[] {
  const key = keyOf(blob);
  return [...answers].filter(([, { has }]) => has.has(key)).map(([node]) => node);
}
