/**
 * Keeps what modules left available. As long as a run wants files, two nodes shall have them, and
 * the log shall know which. Files on too few nodes are copied to another one. When no node has them
 * any more and somebody still needs them, the module is executed again (Invalidate).
 *
 * Which node is asked for a copy follows from the module and the nodes that are there, so a new
 * leader chooses the same ones. Whatever is not in the log is found out by asking.
 */
import { specOf } from '../../core/cell/state/accessors.ts';
import {
  areFilesMissed,
  areFilesWanted,
  isRecorded,
  itemOf,
  presentHolders,
  takenFiles,
} from '../../core/cell/state/copies.ts';
import { blobsOfOutcome } from '../../core/cell/spec/files.ts';
import { producersOf } from '../../core/cell/state/foreach.ts';
import { learnedDurationMs } from '../../core/cell/state/duration-history.ts';
import { UNABLE_MAX } from '../../core/cell/spec/limits.ts';
import { invalidateProblem } from '../../core/cell/rules/invalidate.ts';
import {
  isFinal,
  isRunFinal,
  moduleAt,
  type CellState,
  type ModuleRecord,
} from '../../core/cell/state/state.ts';
import type { HolderItem, LostItem, ResultItem } from '../../core/cell/spec/types.ts';
import type { NodeId, RunNumber } from '../../core/lib/ids.ts';
import type { Routine } from '../routine.ts';
import { CheckpointIntake } from './checkpoint-intake.ts';
import { Confirmations } from './confirmations.ts';
import type { CopiesInit } from './copies-init.ts';
import type { CopyEnd } from '../blobs/copy-requests.ts';
import {
  COPIES,
  COPIES_ASKED_MAX,
  COPIES_LOOKED_MAX,
  COPIES_TICK_MS,
  COPY_REST_MS,
  COPY_WAIT_MS,
  FULL_REST_MS,
  HOLDERS_PER_ENTRY_MAX,
  LEAVING_KNOWN_MS,
  LOSS_GRACE_MAX_MS,
  LOSS_GRACE_MIN_MS,
} from '../blobs/limits.ts';
import { LooseCopies } from './loose-copies.ts';
import { rankedNodes } from '../blobs/ranked-nodes.ts';

/** A module whose files are on fewer nodes than they should be. */
interface Short {
  readonly module: ModuleRecord;
  /** The generation that left these files. Answers about them say nothing of files that are made anew. */
  readonly generation: number;
  /** Since when none of the nodes that have the files is there (monotonic ms). */
  lostAt: number | undefined;
  /** When a node last looked for the files and found nobody who has them. */
  missedAt: number;
  /** Nodes that should have the files by the log, and from which somebody could not get them. */
  readonly doubted: Set<NodeId>;
  /** For a reused result: when its holders were last asked whether they still have the files. */
  confirmedAt: number;
  /** When executing the module again was last proposed. */
  proposedAt: number;
  /** Nodes that are being asked for a copy. Calling the function takes the question back. */
  readonly asking: Map<NodeId, () => void>;
  /** Nodes that are not asked again before this time (monotonic ms). */
  readonly restUntil: Map<NodeId, number>;
  /**
   * Nodes that have the files by their own word, while the log does not say so yet; until when that
   * is believed (monotonic ms).
   */
  readonly came: Map<NodeId, number>;
}

/** A node that is about to leave. Its copies count for others only as long as it is there. */
interface Leaving {
  /** Modules whose files are on this node only. */
  readonly last: Set<ModuleRecord>;
  /** When the node last asked to leave (monotonic ms). It repeats that until it is let go. */
  askedAt: number;
}

export class Copies {
  readonly checkpoints: CheckpointIntake;
  readonly #init: CopiesInit;
  readonly #short = new Map<ModuleRecord, Short>();
  /** Nodes without room for copies: until this time (monotonic ms) they are asked last. */
  readonly #fullUntil = new Map<NodeId, number>();
  readonly #leaving = new Map<NodeId, Leaving>();
  readonly #loose: LooseCopies;
  readonly #confirmations: Confirmations;
  #changes: HolderItem[] = [];
  #lost: LostItem[] = [];
  #asked = 0;
  readonly #ticks: Routine;
  /** Nodes that have a session and do not leave; undefined when that has to be worked out anew. */
  #stay: ReadonlySet<NodeId> | undefined;
  /** Where the next tick goes on: one tick looks at a bounded number of modules. */
  #cursor: Iterator<Short> = this.#short.values();
  #stopped = false;

  constructor(init: CopiesInit) {
    this.#init = init;
    this.checkpoints = new CheckpointIntake({
      ...init,
      couldKeep: (node, order) => this.couldKeep(node, order),
    });
    this.#loose = new LooseCopies(init);
    this.#confirmations = new Confirmations({
      ...init,
      missing: (module) => {
        if (isUnconfirmed(module)) this.#shortOf(module).missedAt = init.context.now();
      },
    });
    this.#ticks = init.context.routine(
      () => COPIES_TICK_MS,
      () => this.#tick(),
    );
  }

  /** Looks at all files once, for a leader that has just been elected. */
  rebuild(): void {
    this.#each((module) => {
      this.#consider(module);
      if (isUnconfirmed(module)) this.#confirm(module);
    });
    this.#loose.rebuild();
  }

  stop(): void {
    this.#stopped = true;
    this.#ticks.cancel();
    this.checkpoints.stop();
    this.#loose.stop();
    this.#confirmations.stop();
    for (const short of this.#short.values()) this.#drop(short);
  }

  /** A module has changed. It may have ended with files or a log, or have begun to run again. */
  made(run: RunNumber, module: number): void {
    const state = this.#init.state();
    const record = moduleAt(state, run, module);
    if (record === undefined) return;
    this.#consider(record);
    this.#confirm(record);
    this.#loose.ended(record);
    // The module runs again and takes its inputs once more. Their holders may have gone while
    // nobody wanted them.
    if (record.generation > 1 && !isFinal(record.phase))
      for (const source of sourcesOf(record)) this.#consider(source);
  }

  /**
   * Looks at results that were applied, whether or not they counted. They may report inputs that
   * nobody has, and have logs of stopped executions that should outlive their nodes.
   */
  heardOf(items: readonly ResultItem[]): void {
    const state = this.#init.state();
    for (const { run, module, fence, outcome } of items) {
      if (outcome.error?.code === 'INPUT_MISSING') this.missed(run, module);
      const record =
        this.#stopped || outcome.log === undefined ? undefined : moduleAt(state, run, module);
      if (record !== undefined && record.acceptedFence !== fence) this.#loose.ended(record);
    }
  }

  /** The log has taken these changes. Until then it named a node that had lost its copy, and the files seemed to be safe. */
  holdersChanged(items: readonly HolderItem[]): void {
    for (const { run, module, on } of this.#stopped ? [] : items) {
      const record = on ? undefined : moduleAt(this.#init.state(), run, module);
      if (record !== undefined) this.#consider(record);
    }
  }

  /** A run was submitted. It may have brought files, and may reuse results of earlier runs. */
  submitted(run: RunNumber): void {
    const state = this.#init.state();
    this.#loose.came(run);
    for (const module of state.runs.get(run)?.modules ?? []) {
      if (module.outcome?.files === undefined) continue;
      this.#consider(module);
      this.#confirm(module);
    }
  }

  checkpointed(run: RunNumber, module: number): void {
    const record = moduleAt(this.#init.state(), run, module);
    if (record !== undefined) this.#loose.checkpointed(record);
  }

  /** Looks at all files when a second node comes: until then one copy had to be enough. */
  nodeCame(node: NodeId): void {
    this.#leaving.delete(node);
    this.#stay = undefined;
    if (this.staying().size <= COPIES) this.#each((module) => this.#consider(module));
    this.#loose.nodeCame();
  }

  nodeWent(node: NodeId): void {
    this.#leaving.delete(node);
    this.#fullUntil.delete(node);
    this.#stay = undefined;
    this.#loose.nodeWent(node);
    this.#each((module) => {
      if (module.holders.includes(node)) this.#consider(module);
    });
  }

  /**
   * A node could not fetch the inputs of this module, so all nodes that should have them are asked
   * to check.
   */
  missed(run: RunNumber, module: number): void {
    const taker = moduleAt(this.#init.state(), run, module);
    if (this.#stopped || taker === undefined || isRunFinal(taker.run.phase)) return;
    for (const source of sourcesOf(taker)) {
      if (!areFilesWanted(source)) continue;
      const short = this.#shortOf(source);
      for (const node of presentHolders(this.#init.state(), source)) short.doubted.add(node);
    }
  }

  /**
   * Has others copy the files that only this node has, also those of runs that have ended, since it
   * wants to leave.
   * @returns how many modules still have their files on this node only.
   */
  handOver(node: NodeId): number {
    const state = this.#init.state();
    const leaving = this.#leaving.get(node) ?? this.#begins(node);
    leaving.askedAt = this.#init.context.now();
    const { last } = leaving;
    const stay = this.staying();
    for (const module of last) {
      if (
        stay.size === 0 ||
        !isRecorded(state, module) ||
        module.holders.some((holder) => stay.has(holder))
      )
        last.delete(module);
      else this.#shortOf(module);
    }
    return last.size;
  }

  #begins(node: NodeId): Leaving {
    const leaving: Leaving = { last: new Set(), askedAt: 0 };
    for (const run of this.#init.state().runs.values())
      for (const module of run.modules) if (module.holders.includes(node)) leaving.last.add(module);
    this.#leaving.set(node, leaving);
    this.#stay = undefined;
    this.#ticks.wake();
    return leaving;
  }

  /**
   * Nodes other than `node` that could keep a copy, in the given order, but those without room
   * last.
   */
  couldKeep(node: NodeId, order = (nodes: NodeId[]): NodeId[] => nodes): NodeId[] {
    const now = this.#init.context.now();
    const others = order([...this.staying()].filter((other) => other !== node));
    const isFull = (other: NodeId): number => ((this.#fullUntil.get(other) ?? 0) > now ? 1 : 0);
    return others.toSorted((a, b) => isFull(a) - isFull(b)).slice(0, UNABLE_MAX);
  }

  #each(visit: (module: ModuleRecord) => void): void {
    for (const run of this.#init.state().runs.values()) {
      if (isRunFinal(run.phase)) continue;
      for (const module of run.modules) if (module.outcome?.files !== undefined) visit(module);
    }
  }

  #consider(module: ModuleRecord): void {
    if (this.#isShort(module)) this.#shortOf(module);
  }

  /**
   * Asks whether the files of a reused result still exist. If they are gone, the result is dropped,
   * and the module is executed again if its run is live.
   */
  #confirm(module: ModuleRecord): void {
    if (this.#stopped || module.reusedFrom === 0 || !isRecorded(this.#init.state(), module)) return;
    if (isUnconfirmed(module)) this.#shortOf(module).confirmedAt = this.#init.context.now();
    this.#confirmations.ask(module);
  }

  #shortOf(module: ModuleRecord): Short {
    const present = this.#short.get(module);
    if (present?.generation === module.generation) return present;
    if (present !== undefined) this.#drop(present);
    const short: Short = {
      module,
      generation: module.generation,
      lostAt: undefined,
      missedAt: -Infinity,
      confirmedAt: -Infinity,
      proposedAt: -Infinity,
      doubted: new Set(),
      asking: new Map(),
      restUntil: new Map(),
      came: new Map(),
    };
    this.#short.set(module, short);
    this.#ticks.wake();
    return short;
  }

  /** Nodes that have a session and are not about to leave. */
  staying(): ReadonlySet<NodeId> {
    this.#stay ??= new Set(
      [...this.#init.state().sessionOfNode.keys()].filter((node) => !this.#leaving.has(node)),
    );
    return this.#stay;
  }

  #isHandedOver(module: ModuleRecord): boolean {
    return [...this.#leaving.values()].some(({ last }) => last.has(module));
  }

  /**
   * Whether too few nodes have the files of this module.
   * @param came nodes that have them and that the log does not know yet.
   */
  #isShort(module: ModuleRecord, came: ReadonlyMap<NodeId, number> = nobody): boolean {
    if (!isRecorded(this.#init.state(), module)) return false;
    const isWanted = areFilesWanted(module);
    if (
      !isWanted &&
      !(isUnconfirmed(module) && areFilesMissed(module)) &&
      !this.#isHandedOver(module)
    )
      return false;
    const stay = this.staying();
    const wanted = Math.min(isWanted ? COPIES : 1, stay.size);
    const holders =
      came.size === 0 ? module.holders : [...new Set([...module.holders, ...came.keys()])];
    return holders.filter((node) => stay.has(node)).length < wanted;
  }

  #drop(short: Short): void {
    this.#asked -= short.asking.size;
    for (const giveUp of short.asking.values()) giveUp();
    this.#short.delete(short.module);
  }

  /** @returns whether anything is left to do. */
  #tick(): boolean {
    const now = this.#init.context.now();
    // A node that has stopped asking to leave was let go, or stays after all.
    for (const [node, { askedAt }] of this.#leaving) {
      if (now - askedAt >= LEAVING_KNOWN_MS) this.nodeCame(node);
    }
    for (let looked = 0; looked < COPIES_LOOKED_MAX; looked++) {
      const { value, done } = this.#cursor.next();
      if (done === true) {
        this.#cursor = this.#short.values();
        break;
      }
      this.#look(value);
    }
    this.#propose();
    return this.#short.size > 0 || this.#leaving.size > 0;
  }

  #look(short: Short): void {
    const { module, doubted } = short;
    if (module.generation !== short.generation || !isRecorded(this.#init.state(), module))
      return this.#drop(short);
    // Nodes that were asked to check have not answered yet, and their answers decide whether a copy
    // is missing.
    if (doubted.size + short.asking.size === 0 && !isUnconfirmed(module) && !this.#isShort(module))
      return this.#drop(short);
    const state = this.#init.state();
    const now = this.#init.context.now();
    const present = presentHolders(state, module);
    short.lostAt = present.length > 0 ? undefined : (short.lostAt ?? now);
    if (this.#isLost(short, now) && now - short.proposedAt >= COPY_REST_MS) {
      short.proposedAt = now;
      this.#lost.push(itemOf(module));
    }
    for (const doubt of doubted) {
      if (short.asking.has(doubt)) continue;
      doubted.delete(doubt);
      if (present.includes(doubt)) this.#ask(short, doubt, true);
    }
    // Asked once more, since nobody answered or the answers did not get into the log.
    if (isUnconfirmed(module) && now - short.confirmedAt >= COPY_REST_MS) this.#confirm(module);
    for (const [node, until] of short.came) if (until <= now) short.came.delete(node);
    if (
      short.asking.size > 0 ||
      this.#asked >= COPIES_ASKED_MAX ||
      !this.#isShort(module, short.came)
    )
      return;
    const node = this.#candidate(short, now);
    if (node !== undefined) this.#ask(short, node, false);
  }

  /**
   * Whether the files have to be made again. That is so when their holders have been away for so
   * long that making them again is no waste, and somebody has looked for them since. When all
   * holders said that they have lost them, there is nobody to wait for. The third case is a reused
   * result that nobody can confirm: the end of its run does not wait for ever.
   */
  #isLost({ module, lostAt, missedAt, asking }: Short, now: number): boolean {
    const state = this.#init.state();
    if (lostAt === undefined || !areFilesMissed(module) || invalidateProblem(state, module) !== '')
      return false;
    const isGone = module.holders.length === 0;
    if (!isGone && now - lostAt < graceMs(state, module)) return false;
    if (isUnconfirmed(module) && asking.size === 0 && now - lostAt >= COPY_WAIT_MS) return true;
    return missedAt !== -Infinity && (isGone || missedAt >= lostAt);
  }

  /** The next node to ask for a copy. Nodes without room come last. */
  #candidate({ module, restUntil }: Short, now: number): NodeId | undefined {
    const stay = [...this.staying()];
    const nodes = stay.filter(
      (node) => !module.holders.includes(node) && (restUntil.get(node) ?? 0) <= now,
    );
    const ranked = rankedNodes(nodes, module.run.number, module.index);
    const any = ranked.find((node) => (this.#fullUntil.get(node) ?? 0) <= now);
    // When no holder is there, even a full node may be asked: it may find somebody who has the
    // files.
    return (
      any ??
      (presentHolders(this.#init.state(), module).length === 0 ? (ranked[0] ?? stay[0]) : undefined)
    );
  }

  #ask(short: Short, node: NodeId, check: boolean): void {
    const { module } = short;
    this.#asked++;
    const giveUp = this.#init.requests.ask({
      node,
      refs: blobsOfOutcome(module.outcome),
      holders: presentHolders(this.#init.state(), module),
      check,
      urgent: this.#isHandedOver(module),
      done: (end) => {
        this.#asked--;
        short.asking.delete(node);
        if (this.#short.get(module) === short && module.generation === short.generation)
          this.#answered(short, node, end);
      },
    });
    short.asking.set(node, giveUp);
  }

  #answered(short: Short, node: NodeId, end: CopyEnd): void {
    const { context } = this.#init;
    const { module } = short;
    const now = context.now();
    short.restUntil.set(node, now + COPY_REST_MS);
    const had = module.holders.includes(node);
    if (end === 'whole' && !had) {
      short.came.set(node, now + COPY_REST_MS);
      this.#changes.push({ ...itemOf(module), node, on: true });
    }
    if (end === 'full') this.#fullUntil.set(node, now + FULL_REST_MS);
    if (end !== 'missing') return;
    short.missedAt = now;
    if (had) {
      context.note(
        'warn',
        'copy-lost',
        `${node} does not have the files of module ${module.index} of run ${module.run.shortId} any more`,
        { node },
      );
      this.#changes.push({ ...itemOf(module), node, on: false });
    } else
      for (const holder of presentHolders(this.#init.state(), module)) short.doubted.add(holder);
  }

  #propose(): void {
    const { propose, stamp } = this.#init;
    while (this.#changes.length > 0)
      propose({
        type: 'holders',
        now: stamp(),
        items: this.#changes.splice(0, HOLDERS_PER_ENTRY_MAX),
      });
    while (this.#lost.length > 0)
      propose({
        type: 'invalidate',
        now: stamp(),
        items: this.#lost.splice(0, HOLDERS_PER_ENTRY_MAX),
      });
  }
}

/**
 * Whether the run cannot end because nobody has confirmed yet that the files of this reused result
 * exist.
 */
function isUnconfirmed({ run, index }: ModuleRecord): boolean {
  return run.unconfirmed.has(index);
}

const nobody: ReadonlyMap<NodeId, number> = new Map();

function sourcesOf(taker: ModuleRecord): Set<ModuleRecord> {
  return new Set(
    takenFiles(specOf(taker)).flatMap((input) => producersOf(taker.run, input.module)),
  );
}

/**
 * How long files may be out of reach before they are made again: as long as it took to make them.
 * So at most twice the necessary time is spent, whether or not their node comes back. A reused
 * result took no time in this run, so the learned duration of the module counts.
 */
function graceMs(state: CellState, { run, outcome, template }: ModuleRecord): number {
  const tookMs =
    outcome?.durationMs ||
    learnedDurationMs(state, run.spec.name, run.spec.modules[template]!.name) ||
    0;
  return Math.min(LOSS_GRACE_MAX_MS, Math.max(LOSS_GRACE_MIN_MS, tookMs));
}
