/** Recovers a log, and treats an intact entry whose command cannot be read as damage. */
import type { Slice } from '../../core/lib/slice.ts';
import { isSkeinError } from '../../errors.ts';
import { commandOfEntry } from '../../protocol/logged-command.ts';
import { isReadableAsOld } from '../../upgrade/replay/old-data.ts';
import type { DiskReader } from './names.ts';
import { recoverLogInSlices, type Recovered } from './recover.ts';

/** Reading an entry costs this many `Slice` steps, plus one per BYTES_PER_STEP bytes. */
const ENTRY_STEPS = 10;
const BYTES_PER_STEP = 8;

export function* recoverReadableLog(
  disk: DiskReader,
  slice: Slice,
): Generator<undefined, Recovered> {
  const recovered = yield* recoverLogInSlices(disk, slice);
  if (recovered.damage !== undefined) return recovered;
  for (const entry of recovered.entries) {
    if (entry.kind === 'noop' || entry.kind === 'config') continue;
    try {
      commandOfEntry(entry);
    } catch (error) {
      if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
      if (isReadableAsOld(entry, recovered)) continue;
      return { ...recovered, damage: { file: 'log', offset: 0, reason: error.message } };
    }
    if (slice.spent(ENTRY_STEPS + entry.data.length / BYTES_PER_STEP)) yield undefined;
  }
  return recovered;
}
