/** The first half of `replayLog`: gives the old entries of a stored log to the frozen reducer. */
import type { Slice } from '../../core/lib/slice.ts';
import { EMPTY_CONFIG } from '../../core/raft/config.ts';
import type { NodeRuntimeInit } from '../../runtime/init.ts';
import type { Restored } from '../../runtime/member/snapshot-image.ts';
import type { DiskReader } from '../../runtime/storage/names.ts';
import type { StoredLog } from '../../runtime/storage/recover.ts';
import { beginsOld, isOldLevel } from './old-data.ts';
import { OldLog, type ChangedOver } from './old-log.ts';

/** Replaying an entry costs this many steps of the `Slice` work budget. */
const ENTRY_STEPS = 50;

export interface LogOptions {
  /** The directory of the log. */
  readonly disk: DiskReader;
  readonly mutants?: NodeRuntimeInit['mutants'];
  /** Whether entries may be missing, so that the terms of the others must not be recorded. */
  readonly hasGaps?: boolean;
}

/**
 * Applies the entries up to the one that ends the old log, or all of them and then raises the state.
 * @returns Undefined if the log has no old entries after its snapshot.
 * @throws SkeinError LOG_DAMAGED
 */
export function* replayOldEntries(
  { snapshot, entries }: StoredLog,
  { state, storedLevel }: Restored,
  { disk, mutants, hasGaps }: LogOptions,
  slice: Slice,
): Generator<undefined, ChangedOver | undefined> {
  if (storedLevel === undefined ? !beginsOld(entries) : !isOldLevel(storedLevel)) return undefined;
  const log = new OldLog({ sections: snapshot?.sections, level: storedLevel ?? 0 }, disk);
  let config = snapshot?.meta.config ?? EMPTY_CONFIG;
  for (const entry of entries) {
    if (entry.index <= state.appliedIndex) continue;
    config = entry.config ?? config;
    yield* log.apply(entry, hasGaps === true ? undefined : config, slice);
    if (log.hasEnded) break;
    if (slice.spent(ENTRY_STEPS)) yield undefined;
  }
  return yield* log.changeOver(mutants, slice);
}
