/**
 * Encodes a cell for snapshots and for the state hash. The encoded form has a header and one
 * section per run, so only changed runs need to be encoded again. Derived fields are omitted, and
 * `restore.ts` rebuilds them.
 */
import { TrailingFields } from '../../../records/trailing-fields.ts';
import { assert } from '../../lib/assert.ts';
import { Hasher } from '../../lib/hash.ts';
import type { LogIndex, NodeId, RunNumber } from '../../lib/ids.ts';
import { jsonText } from '../../lib/json-text.ts';
import { hashEncodedValue, type EncodedValue } from '../../lib/encoded-value.ts';
import { wholeBytes } from '../../lib/patched-bytes.ts';
import { runToCompletion, type Slice } from '../../lib/slice.ts';
import { encodeCheckpoint } from '../rules/executions/checkpoints.ts';
import { encodeLogRef } from '../spec/files/files.ts';
import { encodeLineage } from '../state/lineage/lineage.ts';
import { SNAPSHOT_FORMAT } from '../spec/limits.ts';
import { encodeMergeFields } from './merge-fields.ts';
import {
  encodeBeginning,
  encodeMemory,
  encodeOutcome,
  encodePackRef,
} from '../spec/encoding/outcome-encoding.ts';
import { encodeSpecInSlices } from '../spec/encoding/spec-encoding.ts';
import {
  executionEnds,
  phaseOrdinal,
  type CellState,
  type Expansion,
  type RunConditions,
  type ListedNode,
  type ModuleRecord,
  type PastExecution,
  type Pause,
  type RunRecord,
} from '../state/state.ts';
import { runPhases } from '../spec/events.ts';
import { encodeAuditLog } from '../state/audit.ts';
import { encodeTables } from '../tables/snapshot.ts';
import { encodeWrites } from '../state/requests/writes.ts';

export { fromPieces, fromSections } from './restore.ts';
import { areCodesStored } from '../state/notes/note-codes.ts';
import { backlogSections, type BacklogSection } from '../backlog/sections.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { withRates } from '../state/scheduling/rates.ts';

export interface RunSection {
  readonly run: RunNumber;
  /**
   * The index of the last log entry that changed the run. As long as it stays the same, the
   * section's previously encoded bytes can be reused.
   */
  readonly revision: LogIndex;
  /**
   * Encodes the section. Call it before the next `apply`, because it reads the live state and must
   * match the header.
   */
  readonly encode: () => EncodedValue;
  /**
   * Encodes the section, yielding between slices of work. All slices must run before the next
   * `apply`.
   */
  readonly encodeInSlices: (slice: Slice) => Generator<undefined, EncodedValue>;
}

export interface Sections {
  readonly header: EncodedValue;
  /** The run sections, in the order of `state.runs`. */
  readonly runs: readonly RunSection[];
  /** The sections of the stored jobs, which follow those of the runs. */
  readonly backlog: readonly BacklogSection[];
}

export function toSections(state: CellState): Sections {
  const runs = Array.from(state.runs.values(), sectionOf);
  return { header: encodeHeader(state), runs, backlog: backlogSections(state.backlog) };
}

/** Encodes all sections after the header, as `fromSections` takes them. */
export function encodeBody({ runs, backlog }: Sections): EncodedValue[] {
  return [...runs.map(({ encode }) => encode()), ...backlog.map(({ freeze }) => freeze()())];
}

export function sectionOf(run: RunRecord): RunSection {
  const { revision } = run;
  const plainInSlices = function* (slice: Slice): Generator<undefined, EncodedValue> {
    const plain = yield* encodeRun(run, slice);
    assert(run.revision === revision, 'a run must not change while its section is encoded');
    return plain;
  };
  return {
    run: run.number,
    revision,
    encode: () => runToCompletion(plainInSlices),
    encodeInSlices: plainInSlices,
  };
}

function encodeHeader(state: CellState): EncodedValue {
  return [
    SNAPSHOT_FORMAT,
    state.cellId,
    state.clusterName,
    state.createdAt,
    state.founder,
    state.appliedIndex,
    state.now,
    state.established,
    state.closedFor,
    [...state.sessions.values()].map((session) => [
      session.id,
      session.nodeId,
      session.member,
      session.bootId,
      session.name,
      jsonText(session.capabilities),
      session.openedAt,
    ]),
    [...state.drained],
    pausePlain(state.queuePaused),
    [...state.ending.values()]
      .sort((a, b) => a.fence - b.fence)
      .map(({ run, module, fence, session, keys }) => [run, module, fence, session, keys]),
    [...state.awaitingCopies].sort((a, b) => a - b),
    [...state.nodeNames].map(([node, name]) => [node, name]),
    Array.from(state.requests, ([key, { run, at, home, isGenerated, isJoined }]) => {
      if (isJoined) return [key, run, at, home!.cell, home!.number, isGenerated === true];
      if (home !== undefined) return [key, run, at, home.cell, home.number];
      return isGenerated ? [key, run, at, true] : [key, run, at];
    }),
    state.requestHorizon,
    [...state.unfinished].map(([key, { parts, at, received }]) => [
      key,
      parts,
      at,
      received.map((part) => part ?? null),
    ]),
    [...state.learned].map(([pipeline, averages]) => [
      pipeline,
      [...averages].map(([module, average]) => [module, average]),
    ]),
    state.runs.size,
    state.level,
    ...optionalPlain(state),
  ];
}

/** Encodes the trailing fields of the header, which are omitted while they are empty. */
function optionalPlain(state: CellState): EncodedValue[] {
  const lineage = encodeLineage(state);
  if (state.sharedRevision === 0 && state.writes.size === 0) return lineage;
  return [
    lineage[0] ?? null,
    state.sharedRevision,
    encodeTables(state.tables),
    encodeWrites(state.writes),
    ...withRates(encodeAuditLog(state.audit), state.rates),
  ];
}

function pausePlain(pause: Pause | null): EncodedValue {
  return pause === null ? null : [pause.reason, pause.at];
}

/** Encoding one module costs this many `Slice` steps. */
const MODULE_STEPS = 10;

/** The position of the stored spec, `run.source`, in a run's section. */
export const RUN_SOURCE_POSITION = 14;

function* encodeRun(run: RunRecord, slice: Slice): Generator<undefined, EncodedValue> {
  const spec = yield* encodeSpecInSlices(run.spec, run.summary, slice);
  const modules: EncodedValue[] = [];
  // Holders are stored as indexes into a table, because node ids are long and repeat across many
  // modules.
  const nodes = new Map<NodeId, number>();
  const numberOf = (node: NodeId): number => {
    const known = nodes.get(node) ?? nodes.size;
    nodes.set(node, known);
    return known;
  };
  for (const module of run.modules) {
    modules.push(encodeModule(module, numberOf));
    if (slice.spent(MODULE_STEPS)) yield undefined;
  }
  const mergeFields = encodeMergeFields(run);
  return [
    run.number,
    run.revision,
    run.requestKey,
    runPhases.indexOf(run.phase),
    run.submittedAt,
    run.startedAt,
    run.finishedAt,
    run.reason,
    pausePlain(run.paused),
    run.summary,
    spec,
    [...run.expansions.values()].map(expansionPlain),
    modules,
    [...nodes.keys()],
    run.source && wholeBytes(run.source),
    run.rerunOf,
    [...run.unconfirmed],
    ...(run.flow === null ? [] : [encodeRunConditions(run.flow)]),
    ...(mergeFields === undefined ? (run.shared ? [true] : []) : [run.shared, mergeFields]),
  ];
}

function expansionPlain({ template, count, nodes, leftOut = [] }: Expansion): EncodedValue {
  if (nodes === undefined) return [template, count];
  return [template, count, nodes.map(listedNodePlain), leftOut.map(listedNodePlain)];
}

function listedNodePlain({ nodeId, name, hasMatched, wasOnline }: ListedNode): EncodedValue {
  return [nodeId, name, hasMatched, wasOnline];
}

function encodeRunConditions({
  statuses: standings,
  answers,
  ending,
}: RunConditions): EncodedValue {
  return [
    // Copy the array, because the state may change while the snapshot is being written.
    standings.slice(),
    [...answers].flat(),
    ending === null ? null : [ending.phase === 'failed', ending.reason, ending.cancelled],
  ];
}

/**
 * Encodes a module. A module that has never started and has no checkpoint from a previous run is
 * encoded as just its phase.
 */
export function encodeModule(
  module: ModuleRecord,
  numberOf: (node: NodeId) => number,
): EncodedValue {
  const phase = phaseOrdinal[module.phase];
  if (
    module.fence === 0 &&
    module.outcome === null &&
    module.note === '' &&
    module.noteCodes === 0 &&
    module.startedAt === 0 &&
    module.finishedAt === 0 &&
    module.readyAt === 0 &&
    module.checkpoint === null &&
    module.past.length === 0
  )
    return phase;
  const fields: EncodedValue[] = [
    phase,
    module.generation,
    module.attempt,
    module.failures,
    module.losses,
    module.fence,
    module.countedFence,
    module.lostFence,
    module.acceptedFence,
    module.session,
    module.nodeId,
    module.earlier.map(({ fence, nodeId }) => [fence, nodeId]),
    module.hedge === null
      ? null
      : [module.hedge.fence, module.hedge.session, module.hedge.nodeId, module.hedge.startedAt],
    module.hedged,
    module.notBefore,
    module.startedAt,
    module.finishedAt,
    module.outcome === null ? null : encodeOutcome(module.outcome),
    module.note,
    encodeCheckpoint(module.checkpoint),
    module.cacheKey,
    module.reusedFrom,
    module.executions.map(({ fence, attempt, nodeId, code, tail, log, logIndex, packedLog }) => [
      fence,
      attempt,
      nodeId,
      code,
      tail,
      encodeLogRef(log),
      ...(packedLog ? ['', encodePackRef(packedLog)] : logIndex === undefined ? [] : [logIndex]),
    ]),
    module.holders.map(numberOf),
    module.staleFence,
    module.inputsMissed,
  ];
  return withTrailingFields(fields, module);
}

/**
 * Appends the optional fields of a module. Add a new one last, and restore it in `restore.ts`.
 */
function withTrailingFields(fields: EncodedValue[], module: ModuleRecord): EncodedValue[] {
  const { readyAt, past, memoryRaised, workerClaim, noteCodes } = module;
  const hasCodes = areCodesStored(module);
  return new TrailingFields(fields)
    .row(readyAt !== 0 || past.length > 0, readyAt, past.map(pastPlain))
    .row(memoryRaised !== 0, memoryRaised)
    .row(workerClaim !== null, workerClaimPlain(module))
    .row(hasCodes, hasCodes ? noteCodes : 0)
    .cut();
}

function workerClaimPlain({ workerClaim }: ModuleRecord): EncodedValue {
  if (workerClaim === null) return null;
  const { key, inputsHash, logBytes, logTail, logReport } = workerClaim;
  return [key, inputsHash, logBytes, logTail, logReport];
}

function pastPlain(execution: PastExecution): EncodedValue {
  const { fence, attempt, nodeId, end, code, durationMs, beginning } = execution;
  return [
    fence,
    attempt,
    nodeId,
    executionEnds.indexOf(end),
    code,
    execution.readyAt,
    execution.claimedAt,
    execution.endedAt,
    durationMs,
    encodeBeginning(beginning),
    ...encodeMemory(execution),
  ];
}

/**
 * Returns a hash of everything that a snapshot would contain, as 32 hex digits. It is equal on all
 * replicas that applied the same log. Digests of unchanged runs are reused from the previous call.
 */
export function stateHash(state: CellState): string {
  const hasher = new Hasher();
  hashEncodedValue(hasher, encodeHeader(state));
  for (const run of state.runs.values())
    for (const word of runDigest(state, run)) hasher.word(word);
  for (const section of backlogSections(state.backlog)) hasher.text(sectionDigest(section));
  return hasher.hex();
}

const sectionDigests = new WeakMap<object, string>();

function sectionDigest({ version, freeze }: BacklogSection): string {
  return getOrCreate(sectionDigests, version, () => {
    const hasher = new Hasher();
    hashEncodedValue(hasher, freeze()());
    return hasher.hex();
  });
}

function runDigest(state: CellState, run: RunRecord): readonly number[] {
  const known = state.runHashes.get(run);
  if (known?.revision === run.revision) return known.digest;
  const hasher = new Hasher();
  hashEncodedValue(
    hasher,
    runToCompletion((slice) => encodeRun(run, slice)),
  );
  const digest = hasher.digest();
  state.runHashes.set(run, { revision: run.revision, digest });
  return digest;
}
