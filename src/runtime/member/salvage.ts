/**
 * Recovers as much state as possible from a possibly corrupt log. It starts from the readable parts
 * of the snapshots and replays every intact frame, including those after a corrupt one. The reducer
 * accepts any command in any state, so entries after a gap still take effect.
 */
import { apply, skip } from '../../core/cell/cell.ts';
import { fromPieces, toSections } from '../../core/cell/snapshot/snapshot.ts';
import { createCell, type CellState, type RunRecord } from '../../core/cell/state/state.ts';
import type { Command } from '../../core/cell/spec/types.ts';
import type { CellId, LogIndex, NodeId, Term } from '../../core/lib/ids.ts';
import type { EncodedValue } from '../../core/lib/encoded-value.ts';
import { EMPTY_CONFIG } from '../../core/raft/config.ts';
import type { Config, Entry, SnapshotMeta } from '../../core/raft/types.ts';
import { errorMessage, isSkeinError } from '../../errors.ts';
import { decodeSnapshotValue } from '../../protocol/snapshot-value-codec.ts';
import { runToCompletion } from '../../core/lib/slice.ts';
import { encodeCommand } from '../../protocol/command-codec.ts';
import { salvageSnapshot } from '../../upgrade/replay/frozen-reducer.ts';
import { isOldHeader, isReadableAsOld } from '../../upgrade/replay/old-data.ts';
import type { StoredLog } from '../storage/recover.ts';
import { replayLog } from './replay-log.ts';
import { cellHooks, restoreSnapshot, type Restored } from './snapshot-image.ts';
import {
  decodePayload,
  findFrame,
  FRAME_HEADER_BYTES,
  payloadIsWhole,
  readHeader,
  type FramePayload,
} from '../storage/frame.ts';
import { listStorage, type DiskReader, type SnapshotFile } from '../storage/names.ts';
import { paddingStart } from '../storage/scan.ts';
import {
  decodeSnapshot,
  decodeSnapshotMeta,
  snapshotPieces,
  type Snapshot,
} from '../storage/snapshot-file.ts';
import { commandIfReadable } from '../../protocol/logged-command.ts';

/** An unreadable range of a file. */
export interface Loss {
  readonly file: string;
  readonly offset: number;
  readonly bytes: number;
  readonly reason: string;
}

export interface Salvaged {
  readonly state: CellState;
  /** The newest readable configuration. `configIndex` is its log index, or 0 if there is none. */
  readonly config: Config | undefined;
  readonly configIndex: LogIndex;
  /**
   * Whether a whole change of voters may be missing after `config`. It takes two entries, and a new
   * sole voter writes them in separate frames, so a single lost frame cannot hide one.
   */
  readonly mayHideVoters: boolean;
  /** The highest index found in any intact frame or snapshot. */
  readonly lastIndex: LogIndex;
  readonly term: Term;
  readonly losses: readonly Loss[];
  /** The number of log entries that could not be recovered, up to the last readable entry. */
  readonly missing: number;
  /** The runs whose effects an older leader may have run, although `state` says otherwise. */
  readonly runsToPause: readonly RunRecord[];
}

type Replayed = Pick<Salvaged, 'state' | 'missing' | 'runsToPause'>;

/** What is readable of a snapshot. */
interface Base {
  readonly restored: Restored;
  /** The sections that `restored` was read from. Only an old snapshot is read from them again. */
  readonly sections: readonly Uint8Array[];
  readonly isIntact: boolean;
}

interface Read {
  readonly entries: Entry[];
  readonly losses: Loss[];
  /** The newest readable snapshot. */
  snapshot: Pick<SnapshotMeta, 'index' | 'config'> | undefined;
  lastIndex: LogIndex;
  term: Term;
  /** The number of frames that are missing before the last intact one; Infinity if unknown. */
  lostFrames: number;
}

const noConfig = { config: undefined, index: 0 };

/** @param cell The cell that the log belongs to, if known from another source. */
export function salvageLog(disk: DiskReader, cell: CellId | '', node: NodeId | '' = ''): Salvaged {
  const { segments, snapshots } = listStorage(disk);
  const read: Read = {
    entries: [],
    losses: [],
    snapshot: undefined,
    lastIndex: 0,
    term: 0,
    lostFrames: 0,
  };
  let sequence = 0;
  for (const segment of segments)
    sequence = readSegment(disk, segment.file, sequence, read, segment === segments.at(-1));
  let best: Replayed | undefined;
  for (const file of [...snapshots, undefined]) {
    const base = file === undefined ? undefined : readSnapshot(disk, file, cell, read);
    const found = replay(disk, base, read.entries, cell, node);
    if (
      best === undefined ||
      countWork(found.state) > countWork(best.state) ||
      (countWork(found.state) === countWork(best.state) && found.missing < best.missing)
    )
      best = found;
    if (base?.isIntact === true) break;
  }
  const { entries, snapshot, lastIndex, term, losses } = read;
  const entry = entries.findLast(({ config }) => config !== undefined);
  const { config, index: configIndex } =
    (entry?.index ?? 0) > (snapshot?.index ?? 0) ? entry! : (snapshot ?? noConfig);
  const hasGap =
    entries.filter(({ index }) => index > configIndex).length < lastIndex - configIndex;
  const isSnapshotLost = (snapshots[0]?.index ?? 0) > (snapshot?.index ?? 0);
  const mayHideVoters = hasGap && (read.lostFrames !== 1 || isSnapshotLost);
  return { ...best!, config, configIndex, mayHideVoters, lastIndex, term, losses };
}

/** Reads the intact frames of a segment, and returns the sequence number of the last one. */
function readSegment(
  disk: DiskReader,
  file: string,
  before: number,
  read: Read,
  isLast: boolean,
): number {
  const bytes = bytesOf(disk, file, read.losses);
  // Only the last segment has padding, and only after a frame.
  const length = (isLast && paddingStart(bytes)) || bytes.length;
  let sequence = before;
  for (let at = 0; at < length;) {
    const header = readHeader(bytes, at);
    const end = at + FRAME_HEADER_BYTES + (header?.length ?? 0);
    if (header !== undefined && payloadIsWhole(bytes, at, header)) {
      try {
        addFrame(decodePayload(bytes, at, header), read);
      } catch (error) {
        if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
        read.losses.push({ file, offset: at, bytes: end - at, reason: error.message });
      }
      if (sequence > 0) read.lostFrames += header.sequence - sequence - 1;
      else if (read.losses.length > 0) read.lostFrames = Infinity;
      sequence = header.sequence;
      at = end;
      continue;
    }
    // Trust the length in an intact header, so that payload bytes are not mistaken for a frame.
    const from = header === undefined ? at + 1 : Math.min(end, bytes.length);
    const next = findFrame(bytes, from, sequence);
    const to = next === -1 ? Math.max(from, length) : next;
    read.losses.push({ file, offset: at, bytes: to - at, reason: 'no intact frame' });
    at = to;
  }
  return sequence;
}

function bytesOf(disk: DiskReader, file: string, losses: Loss[]): Uint8Array {
  try {
    return disk.read(file);
  } catch (error) {
    const reason = errorMessage(error);
    losses.push({ file, offset: 0, bytes: 0, reason });
    return new Uint8Array(0);
  }
}

function addFrame({ hard, mark, truncateAfter, entries }: FramePayload, read: Read): void {
  const first = entries[0]?.index ?? Infinity;
  const kept = Math.min(mark?.index ?? Infinity, truncateAfter ?? Infinity, first - 1);
  while ((read.entries.at(-1)?.index ?? 0) > kept) read.entries.pop();
  for (const entry of entries) read.entries.push(entry);
  const last = entries.at(-1) ?? mark;
  read.lastIndex = Math.max(read.lastIndex, last?.index ?? 0);
  read.term = Math.max(read.term, hard?.term ?? 0, last?.term ?? 0);
}

function readSnapshot(
  disk: DiskReader,
  { file, index, term }: SnapshotFile,
  cell: CellId | '',
  read: Read,
): Base | undefined {
  const bytes = bytesOf(disk, file, read.losses);
  read.lastIndex = Math.max(read.lastIndex, index);
  read.term = Math.max(read.term, term);
  const lost = (error: unknown): void => {
    if (!isSkeinError(error, 'FRAME_INVALID') && !isSkeinError(error, 'LOG_DAMAGED')) throw error;
    read.losses.push({ file, offset: 0, bytes: bytes.length, reason: error.message });
  };
  let snapshot: Snapshot | undefined;
  try {
    const meta = decodeSnapshotMeta(bytes);
    if ((read.snapshot?.index ?? 0) < index) read.snapshot = meta;
    snapshot = decodeSnapshot(bytes);
    return { ...restore(snapshot.sections), isIntact: true };
  } catch (error) {
    lost(error);
  }
  const pieces = snapshot?.sections ?? snapshotPieces(bytes);
  const [head, ...runs] = pieces.map(decodeSection);
  const header = head ?? headerAt(index, cell);
  if (header === undefined) return undefined;
  try {
    if (isOldHeader(header)) {
      const readable = pieces.filter(
        (piece): piece is Uint8Array => decodeSection(piece) !== undefined,
      );
      return { ...restore(salvageSnapshot(readable)), isIntact: false };
    }
    const state = fromPieces(
      header,
      runs.filter((run) => run !== undefined),
      cellHooks,
    );
    return { restored: { state, storedLevel: state.level }, sections: [], isIntact: false };
  } catch (error) {
    lost(error);
    return undefined;
  }
}

function restore(sections: readonly Uint8Array[]): Omit<Base, 'isIntact'> {
  return {
    restored: runToCompletion((slice) => restoreSnapshot(sections, undefined, slice)),
    sections,
  };
}

function decodeSection(section: Uint8Array | undefined): EncodedValue | undefined {
  try {
    return section === undefined ? undefined : decodeSnapshotValue(section);
  } catch (error) {
    if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
    return undefined;
  }
}

/**
 * Builds a substitute for a lost snapshot header. The substitute has no sessions, request keys or
 * recorded module durations.
 */
function headerAt(index: LogIndex, cell: CellId | ''): EncodedValue | undefined {
  if (cell === '') return undefined;
  const state = createCell(cellHooks);
  apply(state, 1, genesisOf(cell, '', 0));
  if (index > 1) skip(state, index);
  state.established = true;
  return toSections(state).header;
}

function genesisOf(cellId: CellId, founder: NodeId | '', createdAt: number): Command {
  return { type: 'genesis', cellId, clusterName: '', createdAt, founder: founder as NodeId };
}

function replay(
  disk: DiskReader,
  base: Base | undefined,
  stored: readonly Entry[],
  cell: CellId | '',
  node: NodeId | '',
): Replayed {
  const index = base?.restored.state.appliedIndex ?? 0;
  const meta = { index, term: 0, config: EMPTY_CONFIG };
  const snapshot = base && { meta, sections: base.sections };
  const later = stored.filter((entry) => entry.index > index);
  // The reducer ignores all commands without the genesis entry, so a lost one is recreated.
  if (base === undefined && later.length > 0 && later[0]!.kind !== 'genesis' && cell !== '') {
    const data = encodeCommand(genesisOf(cell, node, timeOf(stored)));
    later.unshift({ index: 1, term: 1, kind: 'genesis', data });
  }
  const entries = later.filter((entry) => isReadable(entry, { snapshot, entries: later }));
  const options = {
    disk: { list: () => disk.list(), read: (file: string) => bytesOf(disk, file, []) },
    restored: base?.restored,
    hasGaps: true,
  };
  const replayed = runToCompletion((slice) => replayLog({ snapshot, entries }, options, slice));
  return { ...replayed, missing: (later.at(-1)?.index ?? index) - index - entries.length };
}

function isReadable(entry: Entry, log: StoredLog): boolean {
  if (entry.kind === 'noop' || entry.kind === 'config') return true;
  return commandIfReadable(entry) !== undefined || isReadableAsOld(entry, log);
}

/** Returns the timestamp of the first readable command, in Unix milliseconds. */
function timeOf(entries: readonly Entry[]): number {
  for (const entry of entries) {
    const command = entry.kind === 'command' ? commandIfReadable(entry) : undefined;
    if (command !== undefined && command.type !== 'genesis') return command.now;
  }
  return 0;
}

function countWork({ runs, backlog }: CellState): number {
  return runs.size + backlog.size;
}
