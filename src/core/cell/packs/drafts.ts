/** Chooses the values and short logs that the leader moves from the state into packs. */
import type { Slice } from '../../lib/slice.ts';
import {
  FAILURES_SHOWN_MAX,
  SUMMARY_TAILS_LENGTH_MAX,
  SUMMARY_VALUES_BYTES_MAX,
  TAILS_PER_RUN_LENGTH_MAX,
} from '../spec/limits.ts';
import type { Outcome } from '../spec/types.ts';
import { isFault } from '../state/conditions.ts';
import { logEntry, type Pack } from '../state/packs/contents.ts';
import { entryKey, type PackKind } from '../state/packs/refs.ts';
import { isFinal, type ModuleRecord, type RunRecord } from '../state/state.ts';
import { hasPackableValues } from './commands.ts';
import { stringify } from '../../lib/values/output-values.ts';

/** A pack is closed once its entries have this many characters. */
const PACK_LENGTH = 512 * 1024;
/** A shorter entry stays in the state, where its reference would take as much space. */
const ENTRY_LENGTH_MIN = 200;
/** The number of characters that are encoded and hashed per `Slice` step. */
const LENGTH_PER_STEP = 16;

export interface Draft {
  readonly entries: Pack;
  /** The positions of the modules that the entries come from, in ascending order. */
  readonly modules: readonly number[];
}

/** Whether a run has more values, or more short logs, than the state should hold. */
export function isOverBudget(run: RunRecord, kind: PackKind): boolean {
  if (kind === 'values') return run.summary && run.valuesBytes > SUMMARY_VALUES_BYTES_MAX;
  return run.tailsLength > (run.summary ? SUMMARY_TAILS_LENGTH_MAX : TAILS_PER_RUN_LENGTH_MAX);
}

/** Collects the next pack from the modules at `from` and after. It is empty if nothing is left. */
export function* draftPack(
  run: RunRecord,
  kind: PackKind,
  from: number,
  slice: Slice,
): Generator<undefined, Draft> {
  const entries = new Map<string, Outcome['values']>();
  const modules = new Set<number>();
  const kept = kind === 'logs' ? quotedFailures(run) : undefined;
  let total = 0;
  for (let at = from; at < run.modules.length && total < PACK_LENGTH; at++) {
    const module = run.modules[at]!;
    if (!isFinal(module.phase) || kept?.has(module) === true) continue;
    for (const entry of entriesOf(module, kind)) {
      const { length } = stringify(entry);
      if (length >= ENTRY_LENGTH_MIN) {
        entries.set(entryKey(entry), entry);
        modules.add(at);
        total += length;
      }
      if (slice.spent(1 + length / LENGTH_PER_STEP)) yield undefined;
    }
  }
  return { entries, modules: [...modules] };
}

function entriesOf(module: ModuleRecord, kind: PackKind): Outcome['values'][] {
  const { outcome, executions } = module;
  if (kind === 'values') return hasPackableValues(module) ? [outcome!.values] : [];
  return (outcome === null ? executions : [outcome, ...executions]).map(logEntry);
}

/** Returns the modules whose logs the run's table and its notifications read from the state. */
function quotedFailures({ modules }: RunRecord): ReadonlySet<ModuleRecord> {
  const failed = modules.filter(({ phase }) => phase === 'failed');
  const lists = [failed, failed.filter((module) => isFault(module))];
  return new Set(lists.flatMap((list) => list.slice(0, FAILURES_SHOWN_MAX)));
}
