/** Delays the commands that would reuse packed values until those are back in the state. */
import { isOverBudget } from '../../core/cell/packs/drafts.ts';
import { comparedModules } from '../../core/cell/rules/rerun/continued-keys.ts';
import { supports } from '../../core/cell/spec/level.ts';
import { hasPackedValues } from '../../core/cell/state/packs/refs.ts';
import type { Command } from '../../core/cell/spec/types.ts';
import { findRun } from '../../core/cell/state/accessors.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../core/cell/state/state.ts';
import type { Cid, RunNumber } from '../../core/lib/ids.ts';
import { isSkeinError } from '../../errors.ts';
import type { Unpacker } from './unpacker.ts';
import { REUSE_REQUESTED } from '../../core/cell/images/pins.ts';

export class ReuseGate {
  readonly #unpacker: Unpacker;
  /** Memoises `oneForEachPack` for one revision of each run. */
  readonly #packed = new WeakMap<RunRecord, { revision: number; modules: ModuleRecord[] }>();

  constructor(unpacker: Unpacker) {
    this.#unpacker = unpacker;
  }

  /** Returns whether a command has to wait. If so, `proceed` is called later. */
  delays(state: CellState, command: Command, proceed: () => void): boolean {
    const resumed = [...new Set(runsOf(command))].flatMap((run) => this.#resumedBy(state, run));
    return this.#load([...resumed, ...packedHits(state, command)], proceed);
  }

  /**
   * Loads the values from which the reducer derives the idempotency keys of a resumed run, and keeps
   * them from being packed until that run is submitted.
   * @param done Receives false if another attempt may load more. Lost values are not waited for.
   */
  beforeResume(state: CellState, runId: string, done: (isReady: boolean) => void): void {
    const before = supports(state.level, 'continuedRepairs') ? findRun(state, runId) : undefined;
    const isLarge = before?.summary && (hasPackedValues(before) || isOverBudget(before, 'values'));
    const loaded = (error?: Error): void => done(error === undefined || isLost(error));
    if (!isLarge || !this.#load(comparedModules(before), loaded)) done(true);
  }

  /** Loads the packed values of the run that a new run resumes, if there are any. */
  submitted(state: CellState, run: RunNumber, loaded: () => void): void {
    this.#load(this.#resumedBy(state, run), loaded);
  }

  #load(modules: readonly ModuleRecord[], done: (error?: Error) => void): boolean {
    if (modules.length > 0) this.#unpacker.load(modules, done);
    return modules.length > 0;
  }

  #resumedBy(state: CellState, run: RunNumber): ModuleRecord[] {
    const resumes = state.runs.get(run)?.spec.resumes;
    if (resumes === undefined || resumes.modules.length === 0) return [];
    const before = findRun(state, resumes.run);
    if (before === undefined) return [];
    const { revision } = before;
    if (this.#packed.get(before)?.revision !== revision)
      this.#packed.set(before, { revision, modules: oneForEachPack(before) });
    return this.#packed.get(before)!.modules.filter((module) => this.#unpacker.canLoad(module));
  }
}

function isLost(error: Error): boolean {
  return isSkeinError(error, 'BLOB_NOT_FOUND') || isSkeinError(error, 'BLOB_INVALID');
}

/** Returns the first module of each pack of values. Loading it loads the others too. */
function oneForEachPack({ modules }: RunRecord): ModuleRecord[] {
  const byPack = new Map<Cid, ModuleRecord>();
  for (const module of modules) {
    const cid = module.outcome?.packedValues?.cid;
    if (cid !== undefined && !byPack.has(cid)) byPack.set(cid, module);
  }
  return [...byPack.values()];
}

/** Returns the runs whose modules a command may start. */
function runsOf(command: Command): readonly RunNumber[] {
  if (command.type === 'claimBatch' || command.type === 'reuse')
    return command.claims.map(({ run }) => run);
  if (command.type === 'workerClaim') return [command.run];
  return command.type === 'waits' ? command.runs : [];
}

/** Returns the cached results with packed values that a command would take. */
function packedHits({ cache }: CellState, command: Command): ModuleRecord[] {
  const lookups = 'lookups' in command ? (command.lookups ?? []) : [];
  return lookups.flatMap(({ at, key }) => {
    const source = cache.get(key);
    const takes =
      command.type !== 'results' || command.items[at]?.outcome.error?.code === REUSE_REQUESTED;
    return takes && source?.outcome?.packedValues !== undefined ? [source] : [];
  });
}
