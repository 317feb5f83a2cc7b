/** Gives queries the packed values and logs of runs. */
import {
  filledModule,
  filledRun,
  type LoadedPacks,
  type Pack,
  type FillValues,
} from '../../core/cell/state/packs/contents.ts';
import { packsOf, type PackKind, hasPackedValues } from '../../core/cell/state/packs/refs.ts';
import type { ModuleRecord, RunRecord } from '../../core/cell/state/state.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { Flow } from '../flow.ts';
import type { PackAccess } from './pack-store.ts';

/** The answer of a query that must be asked again with these packs. */
export class PacksNeeded extends SkeinError {
  readonly cids: readonly Cid[];

  constructor({ shortId }: RunRecord, cids: Iterable<Cid>) {
    super('BLOB_NOT_FOUND', `cannot read the stored values or logs of run ${shortId}`);
    this.cids = [...cids];
  }
}

/** Returns a run with all its values, logs or both. That is the run itself if none are packed. */
export function wholeRun(
  run: RunRecord,
  packs: LoadedPacks,
  kind?: PackKind,
): RunRecord | PacksNeeded {
  const filled = packs.size === 0 ? run : filledRun(run, packs);
  const missing = packsOf(filled.modules, kind);
  return missing.size === 0 ? filled : new PacksNeeded(run, missing.keys());
}

export function wholeModule(
  module: ModuleRecord,
  packs: LoadedPacks,
  kind?: PackKind,
): ModuleRecord | PacksNeeded {
  const filled = packs.size === 0 ? module : filledModule(module, packs);
  const missing = packsOf([filled], kind);
  return missing.size === 0 ? filled : new PacksNeeded(module.run, missing.keys());
}

/** Runs a query that finds out as it goes which runs' values it needs. */
export function* withValuesOfRuns<T>(
  packs: LoadedPacks,
  query: (fill: FillValues) => Generator<undefined, T>,
): Generator<undefined, T | PacksNeeded> {
  const known = new Map<RunRecord, RunRecord | PacksNeeded>();
  const answer = yield* query((run) => {
    if (!known.has(run) && !hasPackedValues(run)) return run;
    const whole = known.get(run) ?? wholeRun(run, packs, 'values');
    known.set(run, whole);
    return whole instanceof PacksNeeded ? run : whole;
  });
  return [...known.values()].find((whole) => whole instanceof PacksNeeded) ?? answer;
}

/** Calls `ask` until it needs no more packs. The state may change while they are being read. */
export function* withPacks<T>(
  store: PackAccess,
  ask: (packs: LoadedPacks) => Flow<T | SkeinError>,
): Flow<T | SkeinError> {
  const packs = new Map<Cid, Pack>();
  for (;;) {
    const answer = yield* ask(packs);
    if (!(answer instanceof PacksNeeded)) return answer;
    for (const cid of answer.cids) {
      const pack = packs.has(cid) ? new Error(`${cid} lacks an entry`) : yield* store.read(cid);
      if (pack instanceof Error) {
        const code = isSkeinError(pack) ? pack.code : 'BLOB_STORE_FAILED';
        return new SkeinError(code, `${answer.message}: ${pack.message}`, { cid });
      }
      packs.set(cid, pack);
    }
  }
}

/** Returns a copy of a finished run with all the values that can be read. */
export function* withReadableValues(store: PackAccess, run: RunRecord): Flow<RunRecord> {
  const packs = new Map<Cid, Pack>();
  for (;;) {
    const missing = [...packsOf(run.modules, 'values').keys()].filter((cid) => !packs.has(cid));
    if (missing.length === 0) return filledRun(run, packs);
    for (const cid of missing) {
      const pack = yield* store.read(cid);
      packs.set(cid, pack instanceof Error ? new Map() : pack);
    }
  }
}
