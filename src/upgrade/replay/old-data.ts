/** Tells old snapshots and logs from current ones, without loading the frozen reducer. */
import type { EncodedValue } from '../../core/lib/encoded-value.ts';
import type { Entry } from '../../core/raft/types.ts';
import { isSkeinError } from '../../errors.ts';
import { commandType } from '../../protocol/command-codec.ts';
import { commandIfReadable } from '../../protocol/logged-command.ts';
import { decodeSnapshotValue } from '../../protocol/snapshot-value-codec.ts';
import type { StoredLog } from '../../runtime/storage/recover.ts';
import { FROZEN_LEVEL, frozenReducer, type Sections } from './frozen-reducer.ts';

/** A snapshot of level 0 has this format, and no level. */
const FIRST_FORMAT = 9;
/** The position of the level in the header of a snapshot of any later format. */
const LEVEL_POSITION = 20;

/** Whether only the frozen reducer may read a state of this level. */
export function isOldLevel(level: number): boolean {
  return level < FROZEN_LEVEL;
}

/** Returns the level in a snapshot's decoded header, or undefined if the header is malformed. */
export function levelOfHeader(header: EncodedValue): number | undefined {
  if (!Array.isArray(header)) return undefined;
  const level: unknown = header[0] === FIRST_FORMAT ? 0 : header[LEVEL_POSITION];
  return typeof level === 'number' ? level : undefined;
}

export function isOldHeader(header: EncodedValue): boolean {
  return isOldLevel(levelOfHeader(header) ?? FROZEN_LEVEL);
}

function levelSetBy(entry: Entry): number | undefined {
  if (entry.kind !== 'command' || commandType(entry.data) !== 'level') return undefined;
  const command = commandIfReadable(entry);
  return command?.type === 'level' ? command.level : undefined;
}

/** Whether the entry is a `level` command after which the log is no longer old. */
export function endsOldLog(entry: Entry): boolean {
  return !isOldLevel(levelSetBy(entry) ?? 0);
}

/**
 * Whether a log without a snapshot starts with old entries. Every log begins at level 0, but the
 * first command of a current one sets its level. If a damaged log has lost that command, it counts
 * as old only if a later `level` command proves it.
 */
export function beginsOld(entries: readonly Entry[]): boolean {
  const position = entries.findIndex(({ kind }) => kind === 'command');
  const first = entries[position];
  if (first === undefined) return false;
  if (first.index === position + 1) return !endsOldLog(first);
  return entries.some((entry) => (levelSetBy(entry) ?? Infinity) <= FROZEN_LEVEL);
}

/** Whether a stored log is old up to its last entry. */
export function isOldLog({ snapshot, entries }: StoredLog): boolean {
  return (snapshot === undefined || isOldSnapshot(snapshot.sections)) && !entries.some(endsOldLog);
}

/** A snapshot whose header cannot be read does not count as old. */
export function isOldSnapshot([header]: Sections): boolean {
  try {
    return header !== undefined && isOldHeader(decodeSnapshotValue(header));
  } catch (error) {
    if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
    return false;
  }
}

/**
 * Whether an entry that today's decoder refuses is an old one that the frozen reducer can read. Up
 * to level 7, a leader could commit a command beyond the limits of its own decoder.
 * @param log The log that contains the entry.
 */
export function isReadableAsOld(entry: Entry, { snapshot, entries }: StoredLog): boolean {
  const earlier = entries.filter(({ index }) => index < entry.index);
  const isOld =
    snapshot === undefined
      ? beginsOld(entries) && !earlier.some(endsOldLog)
      : entry.index <= snapshot.meta.index || isOldLog({ snapshot, entries: earlier });
  return isOld && frozenReducer().isReadable(entry);
}
