/**
 * Deduplicates submits by request key, and assembles submits that arrive in parts. A key that was
 * evicted from the table must not create a second run, so keys older than the table's horizon are
 * refused with KEY_EXPIRED. See src/core/cell/README.md.
 *
 * The horizon is measured by the timestamps in the keys, not by log time. Otherwise a leader whose
 * clock was a month ahead would make the cell refuse every client for a month, and one whose clock
 * was a month behind would make it forget requests that are seconds old.
 */
import { uuidV7Time } from '../../../lib/uuid-v7.ts';
import type { RunNumber } from '../../../lib/ids.ts';
import { mutant } from '../../../lib/mutants.ts';
import type { CommandOf } from '../../spec/commands.ts';
import {
  MERGE_CHUNK_BYTES_MAX,
  PARTS_PER_MERGE_CHUNK_MAX,
  PARTS_PER_SUBMIT_MAX,
  PART_BYTES_MAX,
  REQUEST_KEY_LENGTH_MAX,
  SUBMIT_BYTES_MAX,
  UNFINISHED_AGE_MAX_MS,
  UNFINISHED_BYTES_MAX,
  UNFINISHED_SUBMITS_MAX,
} from '../../spec/limits.ts';
import { forgetOrigin, isSameOrigin, numberOf, originOf, publicIdOf } from '../lineage/lineage.ts';
import type { Origin } from '../lineage/lineage-state.ts';
import { refuse } from '../../spec/reply.ts';
import { runIdOf } from '../../spec/run-id.ts';
import type { CellState, RequestEntry, RunRecord } from '../state.ts';
import { hasGeneratedOccasion, keysToEvict } from './key-eviction.ts';
import type { Reply } from '../../spec/types.ts';

/**
 * Returns the stored reply for a known key, an error for an invalid or expired key, or undefined
 * for a new key.
 */
export function answerForKey(state: CellState, key: string): Reply | undefined {
  if (key === '' || key.length > REQUEST_KEY_LENGTH_MAX || !key.isWellFormed()) {
    return refuse(
      'REQUEST_INVALID',
      `a request key must have 1 to ${REQUEST_KEY_LENGTH_MAX} characters`,
    );
  }
  const entry = state.requests.get(key);
  const [job] = state.runs.has(entry?.run ?? 0) ? [] : state.backlog.withKey(key);
  if (job !== undefined && !mutant(state.hooks, 'dedupe-off'))
    return { type: 'run', run: job.number, runId: publicIdOf(state, job.number), duplicate: true };
  if (entry !== undefined && !mutant(state.hooks, 'dedupe-off'))
    return { type: 'run', run: entry.run, runId: entry.runId, duplicate: true };
  const madeAt = uuidV7Time(key);
  if (madeAt !== undefined && madeAt < state.requestHorizon) {
    return refuse(
      'KEY_EXPIRED',
      'this request key is too old: the cluster no longer remembers whether it was used',
    );
  }
  return undefined;
}

export function rememberKey(state: CellState, key: string, run: RunNumber): void {
  const record = state.runs.get(run)!;
  state.requests.set(key, {
    run,
    runId: record.runId,
    ...(hasGeneratedOccasion(record) && { isGenerated: true }),
    at: state.now,
    time: timeOfKey(key, state.now),
  });
  forgetKeys(state);
}

/**
 * Remembers that a request was answered with the job of another one. The entry names that job only
 * by its origin, so it can be evicted while the job is live, however many requests join it.
 */
export function rememberJoinedKey(
  state: CellState,
  key: string,
  home: Origin,
  isGenerated: boolean,
): void {
  const entry = requestEntry(state, { key, run: 0, at: state.now, home });
  state.requests.set(key, { ...entry, isJoined: true, ...(isGenerated && { isGenerated }) });
  forgetKeys(state);
}

/** A request key of another cell, with the origin of the run that it created. */
export interface ForeignRequest extends Origin {
  readonly key: string;
  readonly at: number;
  /** Whether the other cell still has the run. */
  readonly isKept: boolean;
  /** See `RequestEntry.isJoined`. */
  readonly isJoined?: true;
}

/**
 * Imports the request keys of another cell. A key that this cell already has keeps pointing to its
 * current run. If a key's run has not been imported yet, the key is added later with that run.
 */
export function rememberForeignKeys(
  state: CellState,
  requests: readonly ForeignRequest[],
  horizon: number,
): void {
  for (const { key, cell, number, at, isKept, isJoined } of requests) {
    const home = { cell, number };
    if (state.requests.has(key) || key.length > REQUEST_KEY_LENGTH_MAX) continue;
    // An entry must not name a record by its number, which has no origins once it is dropped.
    const isStored = state.backlog.withKey(key).length > 0;
    const run = isJoined || isStored ? undefined : runOfForeignKey(state, key, home);
    if (run === undefined && isKept && !isStored) continue;
    const entry = run === undefined ? { key, run: 0, at, home } : { key, run, at };
    state.requests.set(key, { ...requestEntry(state, entry), ...(isJoined && { isJoined }) });
  }
  state.requestHorizon = Math.max(state.requestHorizon, horizon);
  forgetKeys(state);
}

/** Returns the local number of the run of another cell's request, if this cell knows that run. */
function runOfForeignKey(state: CellState, key: string, home: Origin): RunNumber | undefined {
  const run = numberOf(state, home);
  if (run === undefined) return run;
  // An alias may be the id of a different run in the other cell.
  const isAlias = !isSameOrigin(originOf(state, run), home);
  return isAlias && state.runs.get(run)?.requestKey !== key ? undefined : run;
}

/** Points an imported run's request key at that run. */
export function rememberRunOf(state: CellState, run: RunRecord): void {
  const { requestKey: key, number, submittedAt } = run;
  const known = state.requests.get(key);
  state.requests.set(key, {
    ...requestEntry(state, { key, run: number, at: known?.at ?? submittedAt }),
    ...(hasGeneratedOccasion(run) && { isGenerated: true }),
  });
  if (known !== undefined) forgetOrigin(state, known.run, key);
  forgetKeys(state);
}

export function requestEntry(
  state: CellState,
  {
    key,
    run,
    at,
    home,
  }: {
    readonly key: string;
    readonly run: RunNumber;
    readonly at: number;
    readonly home?: Origin | undefined;
  },
): RequestEntry {
  const runId = home === undefined ? publicIdOf(state, run) : runIdOf(home.cell, home.number);
  return { run, ...(home === undefined ? {} : { home }), runId, at, time: timeOfKey(key, at) };
}

/** Returns the run that a request key points to, if it is still retained. */
export function answeredRun(state: CellState, key: string): RunRecord | undefined {
  return state.runs.get(state.requests.get(key)?.run ?? 0);
}

/**
 * Evicts request keys if the table is over its limit, and advances `requestHorizon` past them. An
 * evicted key with a timestamp is then always refused, however wrong any clock was.
 */
export function forgetKeys(state: CellState): void {
  const { requests } = state;
  for (const oldest of keysToEvict(state)) {
    const { run } = requests.get(oldest)!;
    requests.delete(oldest);
    forgetOrigin(state, run, oldest);
    const madeAt = uuidV7Time(oldest);
    if (madeAt !== undefined) state.requestHorizon = Math.max(state.requestHorizon, madeAt + 1);
  }
}

/**
 * Returns the time that orders a request key for eviction: the timestamp embedded in the key, or
 * `acceptedAt` if it has none.
 */
export function timeOfKey(key: string, acceptedAt: number): number {
  return uuidV7Time(key) ?? acceptedAt;
}

type SubmitPart = CommandOf<'submitPart'>;

/**
 * Returns all parts of a submit if this part completes it, and otherwise undefined. It does not
 * change the state.
 */
export function lastPartOf(
  state: CellState,
  { requestKey, part, parts, bytes }: SubmitPart,
): readonly Uint8Array[] | undefined {
  if (part !== parts - 1) return undefined;
  const unfinished = state.unfinished.get(requestKey);
  if (unfinished === undefined || unfinished.parts !== parts)
    return parts === 1 ? [bytes] : undefined;
  return allOf(unfinished.received.with(part, bytes));
}

/**
 * Stores one part of a submit or merge chunk.
 * @returns `whole` if this part completed it (see `lastPartOf`), and otherwise the reply for this
 * part.
 */
export function addPart(
  state: CellState,
  command: SubmitPart,
  of: 'submit' | 'merge chunk' = 'submit',
): 'whole' | { readonly reply: Reply } {
  const { requestKey: key, part, parts, bytes } = command;
  dropAbandoned(state);
  const known = Number.isInteger(parts) && Number.isInteger(part);
  if (!known || parts < 1 || part < 0 || part >= parts || bytes.length === 0) {
    return {
      reply: refuse(
        'REQUEST_INVALID',
        `part ${part} of ${parts} with ${bytes.length} bytes is invalid`,
      ),
    };
  }
  const partsMax = of === 'merge chunk' ? PARTS_PER_MERGE_CHUNK_MAX : PARTS_PER_SUBMIT_MAX;
  if (parts > partsMax || bytes.length > PART_BYTES_MAX) {
    return {
      reply: refuse(
        'REQUEST_TOO_LARGE',
        `a ${of === 'merge chunk' ? of : 'submit'} can have at most ${partsMax} parts of ${PART_BYTES_MAX} bytes`,
      ),
    };
  }
  if (state.unfinished.get(key)?.parts !== parts) dropUnfinished(state, key);
  if (!state.unfinished.has(key)) {
    // A leader appends one large chunk at a time, so any earlier one was abandoned.
    if (isLarge(command))
      for (const [other, unfinished] of state.unfinished)
        if (isLarge(unfinished)) dropUnfinished(state, other);
    if (state.unfinished.size >= UNFINISHED_SUBMITS_MAX)
      return {
        reply: refuse(
          'LIMIT_EXCEEDED',
          `${UNFINISHED_SUBMITS_MAX} large submits are already in progress; try again later`,
        ),
      };
    state.unfinished.set(key, {
      parts,
      received: Array.from({ length: parts }, () => undefined),
      bytes: 0,
      at: state.now,
    });
  }
  return keepPart(state, command);
}

/**
 * Whether this is a merge chunk with more parts than a submit may have. It has a separate budget,
 * so that it does not block submits.
 */
function isLarge({ parts }: { readonly parts: number }): boolean {
  return parts > PARTS_PER_SUBMIT_MAX;
}

function keepPart(state: CellState, command: SubmitPart): 'whole' | { readonly reply: Reply } {
  const { requestKey: key, part, parts, bytes } = command;
  const unfinished = state.unfinished.get(key)!;
  const growth = bytes.length - (unfinished.received[part]?.length ?? 0);
  const [what, bytesMax] = isLarge(command)
    ? ['merge chunk', MERGE_CHUNK_BYTES_MAX]
    : ['submit', SUBMIT_BYTES_MAX];
  if (unfinished.bytes + growth > bytesMax) {
    dropUnfinished(state, key);
    return { reply: refuse('REQUEST_TOO_LARGE', `a ${what} can have at most ${bytesMax} bytes`) };
  }
  const largeBytes = [...state.unfinished.values()].find(isLarge)?.bytes ?? 0;
  if (!isLarge(command) && state.unfinishedBytes - largeBytes + growth > UNFINISHED_BYTES_MAX) {
    dropUnfinished(state, key);
    return {
      reply: refuse(
        'LIMIT_EXCEEDED',
        `the submits in progress would exceed ${UNFINISHED_BYTES_MAX} bytes; try again later`,
      ),
    };
  }
  unfinished.received[part] = bytes;
  unfinished.bytes += growth;
  unfinished.at = state.now;
  state.unfinishedBytes += growth;
  if (part !== parts - 1) return { reply: { type: 'ok' } };
  const all = allOf(unfinished.received);
  dropUnfinished(state, key);
  return all === undefined
    ? {
        reply: refuse(
          'REQUEST_INVALID',
          'parts of this submit are missing: send all of them again',
        ),
      }
    : 'whole';
}

function allOf(parts: readonly (Uint8Array | undefined)[]): readonly Uint8Array[] | undefined {
  return parts.every((part) => part !== undefined) ? parts : undefined;
}

export function dropUnfinished(state: CellState, key: string): void {
  const unfinished = state.unfinished.get(key);
  if (unfinished === undefined) return;
  state.unfinishedBytes -= unfinished.bytes;
  state.unfinished.delete(key);
}

/**
 * Drops the parts left behind by clients that died during a submit. It scans at most
 * `UNFINISHED_SUBMITS_MAX` entries.
 */
function dropAbandoned(state: CellState): void {
  for (const [key, { at }] of state.unfinished) {
    if (at < state.now - UNFINISHED_AGE_MAX_MS) dropUnfinished(state, key);
  }
}
