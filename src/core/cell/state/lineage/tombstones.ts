/**
 * Remembers removed runs, so that a merge does not bring them back. The tombstones are spread over
 * 256 rows by the digest of their request key, so that adding one rewrites little. A row is a sorted
 * list of `SECONDS:KEY` `ORIGIN` `FLAGS,` in hexadecimal, with the flags in base 32. It keeps the
 * newest entries of the union of its copies, which does not depend on the order of merges.
 */
import { RUN_TOMBSTONE_LENGTH, RUN_TOMBSTONES_PER_ROW } from '../../../../records/tables.ts';
import { Hasher } from '../../../lib/hash.ts';
import { mutant } from '../../../lib/mutants.ts';
import { copiesAt, storeCombined } from '../../tables/combined.ts';
import type { Origin } from './lineage-state.ts';
import { originsOf } from './lineage.ts';
import type { CellState, RunRecord } from '../state.ts';

/** What is remembered about a removed run. */
export interface Removal {
  /** It is `unknown` if the tombstone was derived from a request key. */
  readonly cause: 'deleted' | 'expired' | 'unknown';
  /** False if the run expired after an ending that another copy's work could have overruled. */
  readonly isConclusive: boolean;
  readonly endsDuplicates: boolean;
}

export interface Tombstone extends Removal {
  /** After a split, two cells may give one origin to different runs. The key tells them apart. */
  readonly requestKey: string;
  readonly origins: readonly Origin[];
  /** A log time that is not before the run was submitted, in ms. */
  readonly at: number;
}

const TIME_DIGITS = 10;
const KEY_DIGITS = 12;
const ORIGIN_DIGITS = 8;

const CONCLUSIVE = 1;
const DELETED = 2;
const ENDS_DUPLICATES = 4;
/** The run is a new request that reuses the expired key of a removed run. */
const REUSES_KEY = 8;
const EXPIRED = 16;
const FLAGS_RADIX = 32;

const CAUSE_FLAGS = { deleted: DELETED | CONCLUSIVE, expired: EXPIRED, unknown: CONCLUSIVE };

interface Place {
  readonly row: string;
  /** The text that follows the time in every entry of the request key. */
  readonly prefix: string;
}

function placeOf(requestKey: string): Place {
  const digest = new Hasher().text(requestKey).hex();
  return { row: digest.slice(0, 2), prefix: `:${digest.slice(2, 2 + KEY_DIGITS)}` };
}

function digestOf({ cell, number }: Origin): string {
  return new Hasher().text(cell).number(number).hex().slice(0, ORIGIN_DIGITS);
}

function textAt(state: CellState, row: string): string {
  return copiesAt(state, 'removedRuns', row)
    .map(({ entries }) => entries)
    .join('');
}

/** Returns the union of the flags of a key's entries that have, or do not have, one of the origins. */
function flagsOf(
  state: CellState,
  requestKey: string,
  origins: readonly Origin[],
  which: 'with' | 'without' = 'with',
): number {
  if (state.tables.removedRuns.rows.size === 0) return 0;
  const { row, prefix } = placeOf(requestKey);
  let flags = 0;
  for (const rest of textAt(state, row).split(prefix).slice(1))
    if (origins.some((origin) => rest.startsWith(digestOf(origin))) === (which === 'with'))
      flags |= Number.parseInt(rest.charAt(ORIGIN_DIGITS), FLAGS_RADIX);
  return flags;
}

function entryOf({ prefix }: Place, origin: Origin, at: number, flags: number): string {
  const seconds = Math.floor(at / 1000)
    .toString(16)
    .padStart(TIME_DIGITS, '0');
  return `${seconds}${prefix}${digestOf(origin)}${flags.toString(FLAGS_RADIX)}`;
}

function store(state: CellState, row: string, added: readonly string[]): void {
  const kept = [...textAt(state, row).split(','), ...added]
    .sort()
    .filter((entry, at, all) => entry.length + 1 === RUN_TOMBSTONE_LENGTH && entry !== all[at - 1])
    .slice(-RUN_TOMBSTONES_PER_ROW);
  storeCombined(state, 'removedRuns', row, { entries: `${kept.join(',')},` });
}

/** Stores tombstones, and returns whether any of them says something new. */
export function addTombstones(state: CellState, tombstones: readonly Tombstone[]): boolean {
  const added = tombstones.flatMap(
    ({ requestKey, origins, at, cause, isConclusive, endsDuplicates }) => {
      const place = placeOf(requestKey);
      const flags =
        CAUSE_FLAGS[cause] |
        (isConclusive ? CONCLUSIVE : 0) |
        (endsDuplicates ? ENDS_DUPLICATES : 0);
      return origins
        .filter((origin) => (flagsOf(state, requestKey, [origin]) & flags) !== flags)
        .map((origin) => ({ row: place.row, entry: entryOf(place, origin, at, flags) }));
    },
  );
  for (const [row, all] of Map.groupBy(added, (one) => one.row))
    store(
      state,
      row,
      all.map(({ entry }) => entry),
    );
  return added.length > 0;
}

/** @param origins By default, any run of the key matches. */
export function findTombstone(
  state: CellState,
  requestKey: string,
  origins?: readonly Origin[],
): Removal | undefined {
  const flags = flagsOf(state, requestKey, origins ?? [], origins ? 'with' : 'without');
  const has = (flag: number): boolean => (flags & flag) !== 0;
  if (!has(CONCLUSIVE | EXPIRED)) return undefined;
  return {
    cause: has(DELETED) ? 'deleted' : has(EXPIRED) ? 'expired' : 'unknown',
    isConclusive: has(CONCLUSIVE),
    endsDuplicates: has(ENDS_DUPLICATES),
  };
}

/** Whether a duplicate of a run ended by itself, and has been removed since. */
export function hasRemovedDuplicate(state: CellState, run: RunRecord): boolean {
  const { requestKey, number, earlierRuns } = run;
  const origins = originsOf(state, number);
  return (
    earlierRuns.length === 0 &&
    (flagsOf(state, requestKey, origins, 'without') & ENDS_DUPLICATES) !== 0 &&
    (flagsOf(state, requestKey, origins) & REUSES_KEY) === 0 &&
    !mutant(state.hooks, 'removed-success-forgotten')
  );
}

/**
 * Records that a newly submitted run is no duplicate of the removed runs with its key. Tombstones
 * outlast request keys, and an expired key may be used again.
 */
export function noteReusedKey(
  state: CellState,
  { requestKey, number }: Pick<RunRecord, 'requestKey' | 'number'>,
): void {
  if (flagsOf(state, requestKey, [], 'without') === 0) return;
  const place = placeOf(requestKey);
  const entries = originsOf(state, number).map((one) => entryOf(place, one, state.now, REUSES_KEY));
  store(state, place.row, entries);
}

/** Returns the time before which a removed run may have lost its tombstone, or 0 if none has. */
export function tombstoneHorizon(state: CellState): number {
  let horizon = 0;
  for (const row of state.tables.removedRuns.rows.keys()) {
    const text = textAt(state, row);
    if (text.length < RUN_TOMBSTONES_PER_ROW * RUN_TOMBSTONE_LENGTH) continue;
    const oldest = (Number.parseInt(text.slice(0, TIME_DIGITS), 16) + 1) * 1000;
    if (oldest > horizon) horizon = oldest;
  }
  return horizon;
}

/** Combines the copies that a merge has left. */
export function settleTombstones(state: CellState): void {
  for (const row of state.tables.removedRuns.rows.keys())
    if (copiesAt(state, 'removedRuns', row).length > 1) store(state, row, []);
}
