/**
 * Merges this cell and all its runs into a higher-ranked cell. It runs on the leader only. Finished
 * runs are sent first, while work continues. Then scheduling stops, everything that has changed is
 * sent, and the cell closes once the merge target has it all. If the target disappears before that,
 * this cell resumes unchanged. See src/core/cell/merge/DESIGN.md.
 */
import { hasExclusiveDivergedCell } from '../../core/cell/state/lineage/remote-executions.ts';
import { specOf } from '../../core/cell/state/accessors.ts';
import {
  encodeMergeHeader,
  HEADER_KEYS,
  senderOf,
  tablesChunk,
  termsChunk,
  type MergeHeader,
  type Sender,
  WITH_VALUES,
} from '../../core/cell/merge/chunks.ts';
import { originOf } from '../../core/cell/state/lineage/lineage.ts';
import { isExclusive, modulePolicy } from '../../core/cell/spec/policy.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../core/cell/state/state.ts';
import type { Command, Reply } from '../../core/cell/spec/types.ts';
import type { CellId, LogIndex, NodeId, RunNumber, Term } from '../../core/lib/ids.ts';
import { nodeOfMember } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { encodeSnapshotValue } from '../../protocol/snapshot-value-codec.ts';
import type { CellSighting } from '../../protocol/messages.ts';
import { chunkRefusal } from '../client/request-intake.ts';
import type { NodeContext } from '../context.ts';
import { run, wait, type Flow } from '../flow.ts';
import type { Leader } from '../leader/leader.ts';
import type { Replica } from '../member/replica.ts';
import type { MergeClient } from './merge-client.ts';
import { MERGE_RETRY_MS, MergeAttempts } from './merge-attempts.ts';
import { encodeRunChunk, type RunChunk } from './run-chunk.ts';
import type { PackAccess } from '../packs/pack-store.ts';
import { withReadableValues } from '../packs/filled.ts';
import { tombstoneHorizon } from '../../core/cell/state/lineage/tombstones.ts';
import { keptRuns } from '../../core/cell/retention/kept.ts';
import { JobSender, type SendChunk } from './merge-jobs.ts';

/**
 * The limits on the number and total size of runs in transit. A single run may exceed the size
 * limit.
 */
const IN_FLIGHT_MAX = 16;
const IN_FLIGHT_BYTES_MAX = 2 ** 20;

/**
 * The pseudo run number under which `#sent` tracks the replicated tables. No real run has this
 * number.
 */
const TABLES = 0;
/** Names the header and the tables in a report of a failed attempt. */
const CLUSTER_STATE = 'the state of the cluster';

export interface MergeSourceHooks {
  leader(): Leader | undefined;
  replica(): Replica | undefined;
  leaderOf(cell: CellId): CellSighting | undefined;
  votersOf(cell: CellId): NodeId[];
  /** See `ForkWatch.agreesWith`. */
  agreesWith(leader: NodeId, cell: CellId): boolean;
  readonly packs: PackAccess;
  readonly mergeClient: Pick<MergeClient, 'request' | 'bytesLeft' | 'hasLargeRequest'>;
}

export class MergeSource {
  readonly #context: NodeContext;
  readonly #hooks: MergeSourceHooks;
  #leader: Leader | undefined;
  readonly #attempts: MergeAttempts;
  /**
   * The runs that the merge target already has, each with the revision that was sent. The map is
   * kept across failed attempts, but not across the target's elections: it may have been restored.
   */
  #sent:
    | {
        readonly from: CellId;
        readonly to: CellId;
        readonly term: Term;
        readonly runs: Map<RunNumber, LogIndex>;
        readonly jobs: JobSender;
      }
    | undefined;
  /**
   * Since when the log has marked this cell as merging although no merge attempt is in progress.
   */
  #idleSince: number | undefined;

  constructor(context: NodeContext, hooks: MergeSourceHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#attempts = new MergeAttempts(context);
  }

  /** Starts a merge if possible. Called when a higher-ranked cell with a leader is visible. */
  sighted(target: CellSighting): void {
    const leader = this.#hooks.leader();
    const replica = this.#hooks.replica();
    if (leader === undefined || replica === undefined || !replica.mayPlan()) return;
    const { transport } = this.#context.ports;
    const { state } = replica;
    if (this.#leader === leader || state.closedFor !== '' || target.leader === '') return;
    if (!this.#attempts.isDue(replica.cell, target)) return;
    // If a large run from an earlier term is still being sent, wait for it. The merge target
    // imports it when it arrives.
    const { mergeClient } = this.#hooks;
    if (mergeClient.hasLargeRequest()) return this.#attempts.watch(mergeClient.bytesLeft());
    if (!transport.isConnected(target.leader)) return this.#attempts.unconnected();
    // Do not merge into a cell of a lower level. Its members may not be able to decode this cell's
    // runs, and would continue them by other rules.
    if ((target.level ?? 0) < state.level) {
      if (state.lineage.mergingInto !== '') this.#cancelMerge(leader, () => undefined);
      return this.#attempts.targetIsOlder();
    }
    // What is sent, and how runs are paired, relies on both cells having the same earlier entries.
    if (!this.#hooks.agreesWith(target.leader, target.id)) return;
    this.#leader = leader;
    this.#context.note(
      'info',
      'cell-moving',
      `merging this side's ${state.runs.size} runs into the cluster led by ${this.#context.nameOf(target.leader)}`,
      { senior: target.id },
    );
    run(this.#merge(leader, replica, target), {
      wanted: () => !this.#context.stopped && this.#hooks.leader() === leader,
      done: (hasMerged) => {
        this.#leader = undefined;
        this.#idleSince = undefined;
        if (!hasMerged) this.#attempts.pause();
      },
    });
  }

  /** Reports progress, and resumes or cancels a merge that a previous leader left unfinished. */
  tick(): void {
    const leader = this.#hooks.leader();
    const { mergingInto = '' } = this.#hooks.replica()?.state.lineage ?? {};
    const isClosed = this.#hooks.replica()?.state.closedFor !== '';
    if (leader !== undefined && this.#leader === leader && !isClosed)
      this.#attempts.watch(this.#hooks.mergeClient.bytesLeft());
    if (leader === undefined || mergingInto === '' || isClosed || this.#leader === leader) return;
    const target = this.#hooks.leaderOf(mergingInto);
    if (target !== undefined) this.sighted(target);
    // A merging cell starts no modules, so cancel the merge instead of idling through the pause
    // between attempts.
    if (this.#leader === leader || this.#hooks.mergeClient.hasLargeRequest()) return;
    this.#idleSince ??= this.#context.now();
    if (this.#context.now() - this.#idleSince < MERGE_RETRY_MS) return;
    this.#idleSince = undefined;
    this.#cancelMerge(leader, () => undefined);
  }

  #cancelMerge(leader: Leader, done: () => void): void {
    if (mutant(this.#context.init, 'move-not-taken-back')) done();
    else leader.command([this.#moveCommand(leader, '')], done);
  }

  #moveCommand(leader: Leader, target: CellId | ''): Command {
    return { type: 'move', now: leader.stamp(), senior: target, write: this.#context.newWriteId() };
  }

  /** Runs one merge attempt. Returns whether the cell was closed. */
  *#merge(leader: Leader, replica: Replica, target: CellSighting): Flow<boolean> {
    const { id: to, term } = target;
    const from = replica.cell;
    const isSameTerm = this.#sent?.term === term || mutant(this.#context.init, 'import-unchecked');
    const isRetry = this.#sent?.from === from && this.#sent.to === to && isSameTerm;
    const sent = isRetry ? this.#sent!.runs : new Map<RunNumber, LogIndex>();
    const jobs = isRetry ? this.#sent!.jobs : new JobSender();
    this.#sent = { from, to, term, runs: sent, jobs };
    const lacksAny = (): boolean => isBehind(replica.state, sent) || jobs.isBehind(replica.state);
    if (!(yield* this.#sendHeader(replica, target, sent, jobs))) return false;
    if (!(yield* this.#sendTables(replica, to, sent))) return false;
    if (!(yield* this.#sendJobs(replica, to, jobs))) return false;
    if (!(yield* this.#sendRuns(replica, to, sent, jobs, 'finished'))) return false;
    yield* this.#command(leader, this.#moveCommand(leader, to));
    // The target may have removed a kept run, or discarded it before it learned of the keep. From
    // now on no run can be kept here, and the tables arrive first.
    if (!mutant(this.#context.init, 'kept-runs-not-sent'))
      for (const { number } of keptRuns(replica.state)) sent.delete(number);
    for (;;) {
      if (mutant(this.#context.init, 'closed-unsent'))
        for (const { number, revision } of replica.state.runs.values()) sent.set(number, revision);
      const isSent =
        (yield* this.#sendTables(replica, to, sent)) &&
        (yield* this.#sendJobs(replica, to, jobs)) &&
        (yield* this.#sendRuns(replica, to, sent, jobs, 'all'));
      // More results arrived in the meantime, so send the changed runs again.
      if (isSent && lacksAny()) continue;
      const upTo = replica.appliedIndex;
      const mayClose = isSent && (yield* this.#sendTerms(replica, target));
      const reply = mayClose
        ? yield* this.#command(leader, {
            type: 'close',
            now: leader.stamp(),
            senior: to,
            upTo,
            seniorNodes: this.#hooks.votersOf(to),
          })
        : undefined;
      if (reply?.type === 'ok') break;
      if (mayClose && lacksAny()) continue;
      yield* wait((done) => this.#cancelMerge(leader, () => done(undefined)));
      this.#context.note(
        'warn',
        'cell-not-moved',
        `the merge into the cluster led by ${this.#context.nameOf(target.leader)} was interrupted; this side continues on its own until the next attempt`,
      );
      return false;
    }
    this.#context.merges.ended(from);
    yield* wait<Reply | undefined>((done) =>
      this.#hooks.mergeClient.request(
        to,
        { type: 'closed', cell: replica.cell },
        new Uint8Array(0),
        done,
      ),
    );
    return true;
  }

  /**
   * Sends the merge header, and returns whether the target has it. The runs that have not changed
   * since the split then count as sent, unless some have expired in the target.
   */
  *#sendHeader(
    replica: Replica,
    target: CellSighting,
    sent: Map<RunNumber, LogIndex>,
    jobs: JobSender,
  ): Flow<boolean> {
    const { cell, state } = replica;
    const bytes = encodeSnapshotValue(encodeMergeHeader(sender(replica), mergeHeaderOf(replica)));
    const isAccepted = yield* wait<boolean | 'needs all'>((done) =>
      this.#sendChunk(cell, target.id, HEADER_KEYS.changedRuns, CLUSTER_STATE, bytes, done, () =>
        done('needs all'),
      ),
    );
    const common = commonIndex(state, target);
    if (isAccepted === true) jobs.skipUpTo(state, common);
    if (isAccepted === 'needs all')
      return yield* this.#send(cell, target.id, HEADER_KEYS.allRuns, bytes);
    for (const { number, revision } of state.runs.values())
      if (isAccepted && revision <= common) sent.set(number, revision);
    return isAccepted;
  }

  /**
   * Sends the replicated tables, and returns whether the merge target has them. Tables are sent
   * before runs, so that a pause stored in a table is already in effect when the runs arrive.
   */
  *#sendTables(replica: Replica, to: CellId, sent: Map<RunNumber, LogIndex>): Flow<boolean> {
    const { sharedRevision } = replica.state;
    if ((sent.get(TABLES) ?? 0) === sharedRevision) return true;
    const bytes = encodeSnapshotValue(tablesChunk(sender(replica), replica.state));
    const isAccepted =
      mutant(this.#context.init, 'tables-not-sent') === true ||
      (yield* this.#send(replica.cell, to, 'tables', bytes));
    if (isAccepted) sent.set(TABLES, sharedRevision);
    return isAccepted;
  }

  /** Sends the stored jobs, and returns whether the merge target has all of them. */
  *#sendJobs(replica: Replica, to: CellId, jobs: JobSender): Flow<boolean> {
    const send = this.#jobChannel(replica, to);
    return yield* jobs.send(replica, send, (left) => this.#attempts.counted(left));
  }

  #jobChannel(replica: Replica, to: CellId): SendChunk {
    const leader = this.#leader;
    return (key, bytes, done, more) => {
      if (this.#hooks.leader() !== leader) done(false);
      else this.#sendChunk(replica.cell, to, key, 'the waiting jobs', bytes, done, more);
    };
  }

  /** Sends the terms up to the applied index, and returns whether the merge target has them. */
  *#sendTerms(replica: Replica, { id: to, term }: CellSighting): Flow<boolean> {
    // The target would refuse the chunk. That is logged as an error, and an election is not one.
    const hasElected = (this.#hooks.leaderOf(to)?.term ?? term) !== term;
    if (hasElected && !mutant(this.#context.init, 'import-unchecked')) return false;
    const bytes = encodeSnapshotValue(termsChunk(sender(replica), replica.state, term));
    return yield* this.#send(replica.cell, to, 'terms', bytes);
  }

  /** Sends the runs that have changed, and returns whether the merge target has all of them. */
  *#sendRuns(
    replica: Replica,
    to: CellId,
    sent: Map<RunNumber, LogIndex>,
    jobs: JobSender,
    which: 'finished' | 'all',
  ): Flow<boolean> {
    const waiting = [...replica.state.runs.values()].filter(
      (one) => sent.get(one.number) !== one.revision && (which === 'all' || isRunFinal(one.phase)),
    );
    const lastJob = waiting.reduce(
      (last, one) => Math.max(last, one.wasStored ? one.number : 0),
      0,
    );
    if (!(yield* jobs.sendTermsUpTo(lastJob, replica, this.#jobChannel(replica, to)))) return false;
    return yield* wait<boolean>((done) => {
      let inFlight = 0;
      let bytesInFlight = 0;
      let failed = false;
      let isEncoding = false;
      const leader = this.#leader;
      const leads = (): boolean => this.#hooks.leader() === leader;
      const send = (record: RunRecord, chunk: RunChunk): void => {
        const { revision, bytes } = chunk;
        bytesInFlight += bytes.length;
        this.#sendRun(replica, to, record, chunk, (isAccepted) => {
          inFlight -= 1;
          bytesInFlight -= bytes.length;
          if (isAccepted) {
            sent.set(record.number, revision);
            return next();
          }
          if (!failed) done(false);
          failed = true;
        });
      };
      const next = (): void => {
        if (failed) return;
        failed = !leads();
        if (failed) return done(false);
        this.#attempts.counted(inFlight + waiting.length);
        if (inFlight === 0 && waiting.length === 0) return done(true);
        if (isEncoding || inFlight >= IN_FLIGHT_MAX || bytesInFlight >= IN_FLIGHT_BYTES_MAX) return;
        const record = waiting.shift();
        if (record === undefined) return;
        inFlight += 1;
        isEncoding = true;
        encodeRunChunk(this.#context, replica, record, (chunk) => {
          isEncoding = false;
          if (!failed && leads()) send(record, chunk);
          next();
        });
      };
      next();
    });
  }

  /** Sends a run, and sends it again with its packed values if the merge target needs them. */
  #sendRun(
    replica: Replica,
    to: CellId,
    record: RunRecord,
    chunk: RunChunk,
    done: (isAccepted: boolean) => void,
  ): void {
    const what = `run ${record.shortId}`;
    const resend = (whole: RunRecord): void =>
      encodeRunChunk(this.#context, replica, whole, ({ key, bytes }) =>
        this.#sendChunk(replica.cell, to, key + WITH_VALUES, what, bytes, done),
      );
    this.#sendChunk(replica.cell, to, chunk.key, what, chunk.bytes, done, () =>
      run(withReadableValues(this.#hooks.packs, record), { done: resend }),
    );
  }

  *#send(cell: CellId, to: CellId, key: string, bytes: Uint8Array): Flow<boolean> {
    return yield* wait<boolean>((done) =>
      this.#sendChunk(cell, to, key, CLUSTER_STATE, bytes, done),
    );
  }

  #sendChunk(
    cell: CellId,
    to: CellId,
    key: string,
    what: string,
    bytes: Uint8Array,
    done: (isAccepted: boolean) => void,
    sendMore?: () => void,
  ): void {
    const answered = (reply: Reply | undefined): void => {
      const code = reply?.type === 'error' ? reply.code : '';
      if (sendMore && (code === 'BLOB_NOT_FOUND' || code === 'RUN_NOT_FOUND')) return sendMore();
      if (reply?.type !== 'ok') this.#attempts.failed(what, bytes.length, reply);
      done(reply?.type === 'ok');
    };
    const refusal = chunkRefusal(bytes.length);
    if (refusal === undefined)
      this.#hooks.mergeClient.request(to, { type: 'adopt', cell, key }, bytes, answered);
    else this.#context.defer(() => answered(refusal));
  }

  *#command(leader: Leader, command: Command): Flow<Reply | undefined> {
    return yield* wait<Reply | undefined>((done) => leader.command([command], done));
  }
}

function isBehind(
  { runs, sharedRevision }: CellState,
  sent: ReadonlyMap<RunNumber, LogIndex>,
): boolean {
  if ((sent.get(TABLES) ?? 0) !== sharedRevision) return true;
  for (const { number, revision } of runs.values()) if (sent.get(number) !== revision) return true;
  return false;
}

/**
 * Returns the last log index that both cells share. The target already has every run that is
 * unchanged since then.
 */
function commonIndex({ cellId, lineage }: CellState, { id, former = [] }: CellSighting): LogIndex {
  const inTarget = former.find((one) => one.id === cellId);
  const inSource = lineage.former.find((one) => one.id === id);
  return inSource?.isContradicted ? 0 : ((inTarget ?? inSource)?.agreed ?? 0);
}

/**
 * Whether a claim could conflict with one in the merge target. The effect of a run that only this cell
 * has cannot, because the target holds that run once it has been sent.
 */
function holdsExclusive({ sessions, ending }: CellState): boolean {
  if (ending.size > 0) return true;
  for (const { claims } of sessions.values())
    for (const module of claims.values()) {
      const { shared, group } = module.run;
      const isContested =
        shared || group !== null || modulePolicy(specOf(module)).limits.length > 0;
      if (isContested && isExclusive(specOf(module))) return true;
    }
  return false;
}

function sender(replica: Replica): Sender {
  return senderOf(replica.state, Math.floor(replica.stamp()));
}

function mergeHeaderOf({ state, config }: Replica): MergeHeader {
  const { voters, outgoing, standbys } = config;
  const members = new Set<NodeId>([...voters, ...outgoing, ...standbys].map(nodeOfMember));
  for (const { member, nodeId } of state.sessions.values()) if (member !== '') members.add(nodeId);
  return {
    absent: [...members],
    // Tell the merge target whether this cell may be running exclusive modules. A cell that is
    // waiting for diverged cells starts none, so only its existing claims count.
    exclusive: !hasExclusiveDivergedCell(state) || holdsExclusive(state),
    requests: Array.from(state.requests, ([key, { run: number, at, home, isJoined }]) => ({
      key,
      at,
      ...(home ?? originOf(state, number)),
      isKept: state.runs.has(number),
      ...(isJoined && { isJoined }),
    })),
    requestHorizon: state.requestHorizon,
    nodeNames: [...state.nodeNames],
    drained: [...state.drained],
    queuePaused: state.queuePaused,
    divergedCells: [...state.lineage.divergedCells.values()],
    tombstoneHorizon: tombstoneHorizon(state),
  };
}
