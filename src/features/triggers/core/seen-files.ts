/**
 * Keeps the files that a trigger has started runs for. They are spread over 256 rows by the start of
 * their digest, so that adding one rewrites little. A row is a sorted list of `DIGEST:PLACE,`. Like
 * progress, the copies of a row are combined after a merge, here by union.
 */
import type { SeenFile } from '../../../records/automation/files.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { ok, type Applied } from '../../../core/cell/spec/reply.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { copiesAt, storeCombined } from '../../../core/cell/tables/combined.ts';

const DIGEST_LENGTH = 16;
const ENTRY_LENGTH = DIGEST_LENGTH + ':12345678,'.length;
const PREFIXES = Array.from({ length: 256 }, (_, at) => at.toString(16).padStart(2, '0'));

function keyOf(trigger: string, digest: string): string {
  return `${trigger}/${digest.slice(0, 2)}`;
}

function textAt(state: CellState, key: string): string {
  return copiesAt(state, 'triggerFiles', key)[0]?.entries ?? '';
}

function entriesOf(text: string): string[] {
  return text.split(',').slice(0, -1);
}

/** Stores the entries of one row. Of two with the same digest, the lower place stays. */
function store(state: CellState, key: string, entries: readonly string[]): void {
  const { rows } = state.tables.triggerFiles;
  const text = entries
    .toSorted()
    .filter((entry, at, all) => all[at - 1]?.startsWith(entry.slice(0, DIGEST_LENGTH)) !== true)
    .map((entry) => `${entry},`)
    .join('');
  state.sharedRevision = state.appliedIndex;
  if (text === '') return void rows.delete(key);
  storeCombined(state, 'triggerFiles', key, { entries: text });
}

export function hasSeen(state: CellState, trigger: string, digest: string): boolean {
  return textAt(state, keyOf(trigger, digest)).includes(`${digest}:`);
}

export function seenCount(state: CellState, trigger: string): number {
  let length = 0;
  for (const prefix of PREFIXES) length += textAt(state, keyOf(trigger, prefix)).length;
  return length / ENTRY_LENGTH;
}

/** Returns the digests of the files that were seen in one place. */
export function seenIn(state: CellState, trigger: string, place: string): string[] {
  return PREFIXES.flatMap((prefix) => entriesOf(textAt(state, keyOf(trigger, prefix))))
    .filter((entry) => entry.endsWith(`:${place}`))
    .map((entry) => entry.slice(0, DIGEST_LENGTH));
}

export function rememberFile(state: CellState, trigger: string, { digest, place }: SeenFile): void {
  const key = keyOf(trigger, digest);
  store(state, key, [...entriesOf(textAt(state, key)), `${digest}:${place}`]);
}

/** Applies the log command `forgetFiles`. Files that were seen in another place stay. */
export function forgetFiles(
  state: CellState,
  { row, place, digests }: CommandOf<'forgetFiles'>,
): Applied {
  for (const [key, gone] of Map.groupBy(digests, (digest) => keyOf(row, digest))) {
    const forgotten = new Set(gone.map((digest) => `${digest}:${place}`));
    const kept = entriesOf(textAt(state, key)).filter((entry) => !forgotten.has(entry));
    store(state, key, kept);
  }
  return { reply: ok, events: [] };
}

/**
 * Combines the copies that a merge has left, and drops the files of removed triggers.
 * @param triggers The IDs of all triggers.
 */
export function settleSeenFiles(state: CellState, triggers: ReadonlySet<string>): void {
  const { rows } = state.tables.triggerFiles;
  for (const key of rows.keys()) {
    const copies = copiesAt(state, 'triggerFiles', key);
    if (!triggers.has(key.slice(0, key.indexOf('/')))) rows.delete(key);
    else if (copies.length > 1) {
      const kept = mutant(state.hooks, 'seen-files-not-merged') ? copies.slice(0, 1) : copies;
      store(state, key, entriesOf(kept.map(({ entries }) => entries).join('')));
    }
  }
}
