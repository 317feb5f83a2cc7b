/**
 * Loads packed values back into the state, on the leader, before a cache hit, a resumed run or a
 * rerun takes them. The reducer cannot read blobs, so the values travel through the log.
 */
import type { Reply } from '../../core/cell/spec/types.ts';
import { packText } from '../../core/cell/state/packs/contents.ts';
import type { ModuleRecord, RunRecord } from '../../core/cell/state/state.ts';
import type { Cid } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import { run as runFlow, wait, type Flow } from '../flow.ts';
import type { Replica } from '../member/replica.ts';
import type { PackAccess } from './pack-store.ts';

/** Loaded values are not packed again for this long. */
const HOLD_MS = 10_000;
/** Resumed runs do not wait for a pack for this long after it could not be read. */
const UNREADABLE_MS = 30_000;

interface Request {
  readonly modules: readonly ModuleRecord[];
  readonly done: (error?: Error) => void;
}

export class Unpacker {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #store: PackAccess;
  /** Requests are served one at a time, so that each pack enters the log once. */
  readonly #queue: Request[] = [];
  readonly #heldUntil = new WeakMap<RunRecord, number>();
  readonly #unreadable = new Set<Cid>();
  /** Is set while a `pack` command is in flight, and holds the steps that wait for it. */
  #afterPack: (() => void)[] | undefined;
  #stopped = false;

  constructor(context: NodeContext, replica: Replica, store: PackAccess) {
    this.#context = context;
    this.#replica = replica;
    this.#store = store;
  }

  stop(): void {
    this.#stopped = true;
    for (const { done } of this.#queue.splice(0)) this.#context.defer(() => done());
  }

  isHeld(run: RunRecord): boolean {
    const until = this.#heldUntil.get(run);
    return until !== undefined && (this.#queue.length > 0 || this.#context.now() < until);
  }

  /**
   * Makes requests wait for a `pack` command, which may remove values that they would find present.
   * @returns The function to call once the command has been applied or lost.
   */
  awaitPack(): () => void {
    const waiting: (() => void)[] = [];
    this.#afterPack = waiting;
    return () => {
      this.#afterPack = undefined;
      for (const next of waiting) this.#context.defer(next);
    };
  }

  /** Whether a module's values are in a pack that is worth waiting for. */
  canLoad({ run, outcome }: ModuleRecord): boolean {
    const ref = outcome?.packedValues;
    return ref !== undefined && run.summary && !this.#unreadable.has(ref.cid);
  }

  /**
   * Loads the values of these modules of finished runs.
   * @param done Receives the first error, if any. It is also called if this node stops leading.
   */
  load(modules: readonly ModuleRecord[], done: Request['done']): void {
    if (this.#stopped) return this.#context.defer(() => done());
    if (this.#queue.push({ modules, done }) === 1)
      runFlow(this.#serve(), { wanted: () => !this.#stopped });
  }

  *#serve(): Flow {
    while (this.#queue[0] !== undefined) {
      const { modules, done } = this.#queue[0];
      const runs = new Set(modules.map(({ run }) => run));
      this.#hold(runs);
      const waiting = this.#afterPack;
      if (waiting !== undefined) yield* wait((next) => void waiting.push(next));
      const errors = new Map<Cid, Error>();
      for (const module of modules) {
        const cid = module.outcome?.packedValues?.cid;
        if (cid === undefined || errors.has(cid)) continue;
        const error = yield* this.#unpack(module, cid);
        if (error === undefined) continue;
        errors.set(cid, error);
        this.#giveUp(module.run, cid, error);
      }
      this.#hold(runs);
      this.#queue.shift();
      this.#context.defer(() => done([...errors.values()][0]));
      // Hundreds of commands may have waited for the same values, so each continues in its own turn.
      if (this.#queue.length > 0) yield* wait((next) => void this.#context.after(0, next));
    }
  }

  #hold(runs: Iterable<RunRecord>): void {
    for (const run of runs) this.#heldUntil.set(run, this.#context.now() + HOLD_MS);
  }

  *#unpack(module: ModuleRecord, cid: Cid): Flow<Error | undefined> {
    const pack = yield* this.#store.read(cid);
    if (pack instanceof Error) return pack;
    const fields = { run: module.run.number, cid, content: packText(pack) };
    const reply = yield* wait<Reply | undefined>((done) =>
      this.#replica.propose({ type: 'unpack', now: this.#replica.stamp(), ...fields }, (answer) =>
        done(answer?.reply),
      ),
    );
    if (module.outcome?.packedValues === undefined) return undefined;
    return new Error(reply?.type === 'error' ? reply.message : `${cid} was not recorded`);
  }

  #giveUp({ number: run, shortId }: RunRecord, cid: Cid, { message }: Error): void {
    const text = `cannot reuse the output values of run ${shortId}: ${message}`;
    this.#context.note('error', 'results-unreadable', text, { cid });
    this.#replica.propose({ type: 'packLost', now: this.#replica.stamp(), run, cid });
    this.#unreadable.add(cid);
    this.#context.after(UNREADABLE_MS, () => this.#unreadable.delete(cid));
  }
}
