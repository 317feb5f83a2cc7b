/** Encodes and decodes what a merge source sends: a header, its tables, one chunk per run, and its terms. */
import { EncodedReader, damaged, type EncodedValue } from '../../lib/encoded-value.ts';
import type { CellId, NodeId, Term } from '../../lib/ids.ts';
import { readPause } from '../snapshot/restore.ts';
import { ITEMS_PER_ENTRY_MAX, REQUEST_KEYS_MAX } from '../spec/limits.ts';
import { encodeAuditLog } from '../state/audit.ts';
import type { DivergedCell, Origin } from '../state/lineage/lineage-state.ts';
import {
  encodeDivergedCell,
  eventPosition,
  knownTerms,
  readDivergedCell,
} from '../state/lineage/lineage.ts';
import { encodeTermHistory } from '../state/lineage/term-history.ts';
import type { ForeignRequest } from '../state/requests/requests.ts';
import type { CellState, Pause } from '../state/state.ts';
import { encodeWrites } from '../state/requests/writes.ts';
import { encodeTables } from '../tables/snapshot.ts';
import { encodeSeen } from '../backlog/sections.ts';
import { allSeen, doubtedCells } from '../state/backlog/seen.ts';
import { textsOf } from '../spec/encoding/record-encoding.ts';
import { withRates } from '../state/scheduling/rates.ts';

/** The cluster-wide state of the source cell, which a merge sends before the runs. */
export interface MergeHeader {
  /** The nodes that could lead the source cell. */
  readonly absent: readonly NodeId[];
  /** Whether the source cell may be running exclusive modules. */
  readonly exclusive: boolean;
  /** The request keys of the source cell, with the run that each one created. */
  readonly requests: readonly ForeignRequest[];
  /** The source cell may have forgotten request keys created before this time, in wall-clock ms. */
  readonly requestHorizon: number;
  readonly nodeNames: readonly (readonly [NodeId, string])[];
  readonly drained: readonly NodeId[];
  readonly queuePaused: Pause | null;
  /** The diverged cells that the source cell waits for. They have copies of its runs too. */
  readonly divergedCells: readonly DivergedCell[];
  /** The `tombstoneHorizon` of the source cell. */
  readonly tombstoneHorizon: number;
}

/** The progress and clock of the source cell, sent with every merge chunk. */
export interface Sender {
  /** The `eventPosition` of the source cell. */
  readonly position: number;
  /** The log time of the source cell, in ms. */
  readonly now: number;
  /** The log time at which the source cell split from its predecessor, or 0 if it never did. */
  readonly partedAt: number;
  /**
   * The level of the source cell. It is 0 if a stored chunk lacks it.
   */
  readonly level: number;
  /** The `doubtedCells` of a source that has stored jobs. */
  readonly doubted: readonly CellId[];
}

export function senderOf(state: CellState, now: number): Sender {
  const { level, backlog } = state;
  const doubted = backlog.isUsed ? doubtedCells(state) : [];
  return { position: eventPosition(state), now, partedAt: partedAt(state), level, doubted };
}

export function partedAt({ lineage }: CellState): number {
  return lineage.divergedCells.get(lineage.former.at(-1)?.id as CellId)?.since ?? 0;
}

export function senderPlain({ position, now, partedAt, level, doubted }: Sender): EncodedValue {
  return [position, now, partedAt, level, ...(doubted.length === 0 ? [] : [doubted])];
}

export function encodeMergeHeader(sender: Sender, header: MergeHeader): EncodedValue {
  const { absent, exclusive, requests, requestHorizon, nodeNames, drained, queuePaused } = header;
  return [
    'cell',
    senderPlain(sender),
    absent,
    exclusive,
    requests.map(({ key, cell, number, at, isKept, isJoined }) => [
      key,
      cell,
      number,
      at,
      isKept,
      ...(isJoined ? [true] : []),
    ]),
    requestHorizon,
    nodeNames.map(([node, name]) => [node, name]),
    drained,
    queuePaused === null ? null : [queuePaused.reason, queuePaused.at],
    header.divergedCells.map(encodeDivergedCell),
    ...(header.tombstoneHorizon === 0 ? [] : [header.tombstoneHorizon]),
  ];
}

/**
 * Encodes one run as a merge chunk.
 * @param homes The run's origins (pairs of cell and run number). The first one determines the run
 * id.
 * @param plain The run's snapshot section.
 */
export function runChunk(
  sender: Sender,
  homes: readonly Origin[],
  plain: EncodedValue,
): EncodedValue {
  return ['run', senderPlain(sender), homes.map(({ cell, number }) => [cell, number]), plain];
}

/**
 * Encodes the replicated tables, the audit log and the rates as a merge chunk, with the replies to writes that
 * a client may still resend.
 */
export function tablesChunk(
  sender: Sender,
  { tables, writes, audit, rates }: CellState,
): EncodedValue {
  return [
    'tables',
    senderPlain(sender),
    encodeTables(tables),
    encodeWrites(writes),
    ...withRates(encodeAuditLog(audit), rates),
  ];
}

/**
 * Encodes the terms under which the source has got its stored jobs. A target that has a job then
 * notices if the job's cell forgets it, even if the merge is interrupted.
 */
export function provisionalTermsChunk(sender: Sender, state: CellState): EncodedValue {
  return ['provisional', senderPlain(sender), encodeTermHistory(knownTerms(state))];
}

/**
 * Encodes the terms of the source and of the cells before it. This is the last
 * chunk, so a target that has these terms has imported everything, and has seen the stored jobs
 * that the source has seen.
 * @param targetTerm The target's term when the first chunk was sent.
 */
export function termsChunk(sender: Sender, state: CellState, targetTerm: Term): EncodedValue {
  const seen = state.backlog.isUsed ? [encodeSeen(allSeen(state))] : [];
  return [
    'terms',
    senderPlain(sender),
    encodeTermHistory(state.lineage.terms),
    targetTerm,
    ...seen,
  ];
}

/**
 * Ends the key of a run's chunk that has all the values which its sender could read. Without it, a
 * run with packed values is refused with BLOB_NOT_FOUND if the local record continues from them.
 */
export const WITH_VALUES = '+values';

/** The key of a merge header says whether the source omits the runs that both cells had unchanged. */
export const HEADER_KEYS = { changedRuns: 'cell', allRuns: 'cell+all' } as const;

export function isHeaderKey(key: string): boolean {
  return key === HEADER_KEYS.changedRuns || key === HEADER_KEYS.allRuns;
}

/**
 * The highest event position accepted from another cell. It keeps event sequence numbers within the
 * range of safe integers.
 */
const POSITION_MAX = 2 ** 32;

export function readSender(reader: EncodedReader): Sender {
  const sender = {
    position: reader.count(),
    now: reader.count(),
    partedAt: reader.count(),
    level: reader.remaining > 0 ? reader.count() : 0,
    doubted: reader.remaining > 0 ? (textsOf(reader.list()) as CellId[]) : [],
  };
  if (sender.position > POSITION_MAX)
    throw damaged(`the sender's event position ${sender.position} is out of range`);
  return sender;
}

export function readMergeHeader(reader: EncodedReader): MergeHeader {
  const each = (list: readonly EncodedValue[], most: number): EncodedReader[] => {
    if (list.length > most) throw damaged(`a list has ${list.length} items; the limit is ${most}`);
    return list.map((item) => new EncodedReader(item, 'item'));
  };
  const nodes = (): readonly NodeId[] =>
    each([reader.list()], 1).flatMap((list) => {
      const all: NodeId[] = [];
      while (list.remaining > 0) all.push(list.text() as NodeId);
      return all;
    });
  return {
    absent: nodes(),
    exclusive: reader.flag(),
    requests: each(reader.list(), REQUEST_KEYS_MAX).map((item) => ({
      key: item.text(),
      cell: item.text() as CellId,
      number: item.count(),
      at: item.count(),
      isKept: item.flag(),
      ...(item.remaining > 0 && item.flag() && { isJoined: true as const }),
    })),
    requestHorizon: reader.count(),
    nodeNames: each(reader.list(), ITEMS_PER_ENTRY_MAX).map(
      (item) => [item.text() as NodeId, item.text()] as const,
    ),
    drained: nodes(),
    queuePaused: readPause(reader.listOrNull()),
    divergedCells: each(reader.list(), ITEMS_PER_ENTRY_MAX).map(readDivergedCell),
    tombstoneHorizon: reader.remaining > 0 ? reader.count() : 0,
  };
}

export function readOrigins(reader: EncodedReader): readonly [Origin, ...Origin[]] {
  const [first, ...aliases] = reader.list().map((item): Origin => {
    const origin = new EncodedReader(item, 'origin of a run');
    return { cell: origin.text() as CellId, number: origin.count() };
  });
  if (first === undefined) throw damaged('an imported run has no origin');
  return [first, ...aliases];
}
