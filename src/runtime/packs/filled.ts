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
import { VIEW_TAILS_BYTES_MAX } from '../limits.ts';
import type { PackAccess } from './pack-store.ts';

/** The answer of a query that must be asked again with these packs. */
export class PacksNeeded extends SkeinError {
  readonly cids: readonly Cid[];

  constructor({ shortId }: RunRecord, cids: Iterable<Cid>) {
    super('BLOB_NOT_FOUND', `cannot read the stored values or logs of run ${shortId}`);
    this.cids = [...cids];
  }
}

/** Returns the packs that a view of these modules shows. The default is both kinds. */
function shownPacks(modules: readonly ModuleRecord[], kind?: PackKind): Cid[] {
  const cids = kind === 'logs' ? [] : [...packsOf(modules, 'values').keys()];
  if (kind === 'values') return cids;
  let bytes = 0;
  for (const [cid, size] of packsOf(modules, 'logs')) {
    bytes += size;
    if (bytes <= VIEW_TAILS_BYTES_MAX) cids.push(cid);
  }
  return cids;
}

/** Requests the packs of a run that a view shows and `packs` lacks, if there are any. */
export function packsNeeded(
  run: RunRecord,
  packs: LoadedPacks,
  kind?: PackKind,
): PacksNeeded | undefined {
  const needed = shownPacks(run.modules, kind).filter((cid) => !packs.has(cid));
  return needed.length > 0 ? new PacksNeeded(run, needed) : undefined;
}

/**
 * Returns a run with the values, logs or both that can be read. The others keep their references,
 * which the views report.
 */
function readableRun(run: RunRecord, packs: LoadedPacks, kind?: PackKind): RunRecord | PacksNeeded {
  return packsNeeded(run, packs, kind) ?? (packs.size === 0 ? run : filledRun(run, packs));
}

/** The same for one module. */
export function readableModule(
  module: ModuleRecord,
  packs: LoadedPacks,
  kind?: PackKind,
): ModuleRecord | PacksNeeded {
  const needed = shownPacks([module], kind).filter((cid) => !packs.has(cid));
  if (needed.length > 0) return new PacksNeeded(module.run, needed);
  return packs.size === 0 ? module : filledModule(module, packs);
}

/** Returns a module with the logs of all its executions, or an error if one cannot be read. */
export function withAllLogs(module: ModuleRecord, packs: LoadedPacks): ModuleRecord | SkeinError {
  const filled = readableModule(module, packs, 'logs');
  if (filled instanceof PacksNeeded) return filled;
  const [cid] = packsOf([filled], 'logs').keys();
  if (cid === undefined) return filled;
  const message = `the log is unavailable, because no reachable node has blob ${cid}`;
  return new SkeinError('BLOB_NOT_FOUND', message, { cid });
}

/** Runs a query that finds out as it goes which runs' values it needs. */
export function* withValuesOfRuns<T>(
  packs: LoadedPacks,
  query: (fill: FillValues) => Generator<undefined, T>,
): Generator<undefined, T | PacksNeeded> {
  const known = new Map<RunRecord, RunRecord | PacksNeeded>();
  const answer = yield* query((run) => {
    if (!known.has(run) && !hasPackedValues(run)) return run;
    const whole = known.get(run) ?? readableRun(run, packs, 'values');
    known.set(run, whole);
    return whole instanceof PacksNeeded ? run : whole;
  });
  return [...known.values()].find((whole) => whole instanceof PacksNeeded) ?? answer;
}

/**
 * Calls `ask` until it needs no more packs. The state may change while they are being read. A pack
 * that no reachable node has is passed as an empty one.
 */
export function* withPacks<T>(
  store: PackAccess,
  ask: (packs: LoadedPacks) => Flow<T | SkeinError>,
): Flow<T | SkeinError> {
  const packs = new Map<Cid, Pack>();
  for (;;) {
    const answer = yield* ask(packs);
    if (!(answer instanceof PacksNeeded)) return answer;
    for (const cid of answer.cids) {
      const pack = yield* store.read(cid);
      if (pack instanceof Error) {
        const code = isSkeinError(pack) ? pack.code : 'BLOB_STORE_FAILED';
        if (code !== 'BLOB_NOT_FOUND')
          return new SkeinError(code, `${answer.message}: ${pack.message}`, { cid });
      }
      packs.set(cid, pack instanceof Error ? new Map() : pack);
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
