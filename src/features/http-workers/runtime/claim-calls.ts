/** Answers the calls about one claim of an HTTP worker, on the leader. */
import { filesOf } from '../../../core/cell/spec/files/files.ts';
import type {
  Command,
  Reply,
  ResultItem,
  ResultVerdict,
  RunningClaim,
} from '../../../core/cell/spec/types.ts';
import { findRun, moduleName, openNeeds, specOf } from '../../../core/cell/state/accessors.ts';
import { copiesWanted } from '../../../core/cell/state/files/copies.ts';
import { executionsOf } from '../../../core/cell/state/history/execution-history.ts';
import { lastCharacters } from '../../../core/cell/state/files/execution-log.ts';
import { listedOutputs } from '../../../core/cell/state/foreach.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import { mayReturn, WORKER_LOG_TAIL_LENGTH_MAX } from '../core/worker-claims.ts';
import { workerOf } from '../core/registrations.ts';
import type { Fence, NodeId } from '../../../core/lib/ids.ts';
import { utf8Length } from '../../../core/lib/json-text.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { holderOf, isWorkerHolder } from '../../../core/lib/worker-ids.ts';
import { SkeinError } from '../../../errors.ts';
import type { WorkerValue } from '../../../records/http-workers.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { wait, type Flow } from '../../../runtime/flow.ts';
import type { Replica } from '../../../runtime/member/replica.ts';
import type { Call, CallOf, Replies } from './calls.ts';
import { claimIdOf, isClaimId, resolveClaimId } from './claim-id.ts';
import { LiveLogs } from './live-logs.ts';
import type { Presence } from './presence.ts';
import { awaitsResult, recordedResult, whyEnded, workerOfFence } from './recorded.ts';
import { decodeResult } from './result-bytes.ts';
import { assignmentOf } from './views.ts';

type ClaimOp =
  | 'assignment'
  | 'outputs'
  | 'progress'
  | 'prepare'
  | 'finishing'
  | 'result'
  | 'find'
  | 'log';
/** Undefined makes the caller repeat its call, possibly at another leader. */
type Answer<Op extends Call['op']> = Replies[Op] | SkeinError | undefined;

/** A claim that a call names. It may have ended. */
interface Named {
  readonly module: ModuleRecord;
  readonly fence: Fence;
  readonly id: string;
  readonly worker: WorkerValue;
}

export type DeskReplica = Pick<Replica, 'state' | 'propose' | 'stamp' | 'logNow'>;

export interface ClaimCallsInit {
  readonly context: NodeContext;
  readonly replica: DeskReplica;
  readonly presence: Presence;
  /** Proposes a result. `done` receives undefined if it was not recorded. */
  record(item: ResultItem, done: (verdict: ResultVerdict | undefined) => void): void;
  /** Returns the nodes that could store a copy of files that `holder` has. */
  couldKeep(holder: NodeId, item: ResultItem): readonly NodeId[];
  /** Only a cut-off node has this. Its state may lack entries, and include uncommitted ones. */
  readonly foundCell?: () => void;
}

export function claimOf({ run, index, fence }: ModuleRecord): RunningClaim {
  return { run: run.number, module: index, fence };
}

/** @param owner The name of the caller's token, or '' if the caller may act for any worker. */
export function ownerProblem(
  id: string,
  worker: WorkerValue,
  owner: string,
): SkeinError | undefined {
  return owner === '' || worker.owner === owner
    ? undefined
    : new SkeinError('WORKER_FORBIDDEN', `worker ${id} was registered with another token`);
}

function stale(why: string): SkeinError {
  return new SkeinError('CLAIM_STALE', `the claim has ended: ${why}`);
}

function isLive({ module, fence }: Named): boolean {
  return module.session !== 0 && module.fence === fence;
}

function hadSeveralWorkers(module: ModuleRecord): boolean {
  const holders = [module, ...executionsOf(module)].map(({ nodeId }) => nodeId);
  return new Set(holders.filter(isWorkerHolder)).size > 1;
}

export class ClaimCalls {
  readonly logs = new LiveLogs();
  readonly #init: ClaimCallsInit;
  /** The calls whose results are on their way into the log. */
  readonly #recording = new Set<CallOf<'result'>>();

  constructor(init: ClaimCallsInit) {
    this.#init = init;
  }

  get #state(): CellState {
    return this.#init.replica.state;
  }

  /** Returns undefined if the command was not applied, or the cell is merging into another. */
  *propose(command: Command): Flow<Reply | undefined> {
    const reply = yield* wait<Reply | undefined>((done) =>
      this.#init.replica.propose(command, (answer) => done(answer?.reply)),
    );
    return reply?.type === 'error' && reply.code === 'CELL_CLOSED' ? undefined : reply;
  }

  /** Gives a module's last claim back to its worker if it may. Returns false if that is unknown. */
  *reinstate(module: ModuleRecord): Flow<boolean> {
    if (!mayReturn(this.#state, module)) return true;
    const now = this.#init.replica.stamp();
    return (
      (yield* this.propose({ type: 'workerReturn', now, claim: claimOf(module) })) !== undefined
    );
  }

  *perform(call: CallOf<ClaimOp>): Flow<Answer<ClaimOp>> {
    if (call.op === 'find') return this.#find(call);
    if (call.op === 'log') {
      const module = this.#state.workerSession.claims.get(call.fence);
      return module === undefined ? null : this.logs.read(module, call.offset);
    }
    const named = this.#named(call);
    if (named instanceof SkeinError) return named;
    // The worker acts on any answer other than "continue", so a cell must commit the state first.
    const { foundCell, context } = this.#init;
    const continues = call.op === 'progress' && typeof named !== 'string' && isLive(named);
    if (
      foundCell !== undefined &&
      !continues &&
      !mutant(context.init, 'uncommitted-claim-answered')
    ) {
      foundCell();
      return undefined;
    }
    if (typeof named === 'string') {
      // A result that arrived before its worker was removed may still be recorded.
      if ([...this.#recording].some(({ claim }) => claim === call.claim)) return undefined;
      return call.op === 'progress' ? { cancelled: true, reason: named } : stale(named);
    }
    this.#heard(named, call);
    switch (call.op) {
      case 'assignment':
        return call.poll === '' ? this.#describe(named) : yield* this.#assignment(named);
      case 'outputs':
        return awaitsResult(named.module, named.fence, true)
          ? filesOf(specOf(named.module)).outputs
          : stale(whyEnded(named.module, named.fence));
      case 'progress':
        return yield* this.#progress(named, call);
      case 'prepare':
        return yield* this.#prepare(named, call);
      case 'finishing':
        return null;
      case 'result':
        return yield* this.#result(named, call);
    }
  }

  /** Returns the claim that a call names, or why it has ended. */
  #named({ claim, owner }: { claim: string; owner: string }): Named | string | SkeinError {
    if (!isClaimId(claim))
      return new SkeinError('CLAIM_NOT_FOUND', `${JSON.stringify(claim)} is not the ID of a claim`);
    const found = resolveClaimId(this.#state, claim);
    if (found === undefined) return this.#minorityProblem(claim) ?? 'its run is not known';
    const id = workerOfFence(found.module, found.fence);
    if (id === undefined) return this.#minorityProblem(claim) ?? 'the module has no such claim';
    const worker = workerOf(this.#state, id);
    if (worker === undefined) return `worker ${id} was removed`;
    return ownerProblem(id, worker, owner) ?? { ...found, id, worker };
  }

  /**
   * Returns an error if a claim that is unknown here may be live on the majority's side.
   * @param id The ID of the claim or its run. Both name the cell that accepted the run.
   */
  #minorityProblem(id: string): SkeinError | undefined {
    const { cellId, lineage } = this.#state;
    const isYielding = [...lineage.divergedCells.values()].some(
      ({ yields, over, after }) => yields && !over && after === 0,
    );
    const isInDoubt = this.#init.foundCell !== undefined || (isYielding && !id.includes(cellId));
    if (!isInDoubt || mutant(this.#init.context.init, 'unknown-claim-ended')) return undefined;
    return new SkeinError(
      'NO_QUORUM',
      'this node is cut off from the majority, which may have granted the claim',
      { hint: 'Repeat the request later, or send it to another node.' },
    );
  }

  #heard(named: Named, call: CallOf<ClaimOp>): void {
    const { presence, context } = this.#init;
    presence.heard(named.id);
    if (!isLive(named)) return;
    const claim = presence.claim(named.fence);
    claim.heardAt = context.now();
    if (call.op === 'assignment' && call.poll !== '') {
      claim.polls.add(call.poll);
      if (claim.stage === 'granted') claim.stage = 'sent';
    } else claim.stage = 'used';
    if (call.op === 'finishing' || call.op === 'result') claim.finishingAt = context.now();
  }

  /** Describes a claim that its worker has already, without changing it. */
  #describe({ module, fence, id, worker }: Named): Answer<'assignment'> {
    if (!awaitsResult(module, fence, true)) return stale(whyEnded(module, fence));
    return openNeeds(module) === 0
      ? assignmentOf(this.#state, module, id, worker.silenceMs)
      : new SkeinError('INPUT_MISSING', 'the files of a dependency are being rebuilt');
  }

  *#assignment(named: Named): Flow<Answer<'assignment'>> {
    const { module, fence, id, worker } = named;
    if (module.fence === fence && !(yield* this.reinstate(module))) return undefined;
    if (!isLive(named)) return stale(whyEnded(module, fence));
    if (openNeeds(module) === 0) return assignmentOf(this.#state, module, id, worker.silenceMs);
    const now = this.#init.replica.stamp();
    yield* this.propose({ type: 'release', now, claims: [claimOf(module)], reason: 'released' });
    return stale('the files of a dependency were lost, and are being rebuilt');
  }

  *#progress(named: Named, call: CallOf<'progress'>): Flow<Answer<'progress'>> {
    const { module, fence } = named;
    if (module.fence === fence && !(yield* this.reinstate(module))) return undefined;
    if (isLive(named) && !(yield* this.#append(named, call))) return undefined;
    if (!isLive(named)) return { cancelled: true, reason: whyEnded(module, fence) };
    const claim = this.#init.presence.claim(fence);
    if (call.fraction !== null || call.message !== null)
      claim.progress = {
        fraction: call.fraction ?? claim.progress?.fraction ?? null,
        message: call.message ?? claim.progress?.message ?? '',
      };
    return { cancelled: false, reason: '' };
  }

  /** Appends a call's lines to the log. Returns false if it is unknown whether they were. */
  *#append({ module }: Named, call: CallOf<'progress' | 'prepare'>): Flow<boolean> {
    const text = call.log.toWellFormed();
    if (text === '') return true;
    const before = this.logs.of(module);
    const reply = yield* this.propose({
      type: 'workerLog',
      now: this.#init.replica.stamp(),
      claim: claimOf(module),
      report: call.report,
      bytes: utf8Length(text),
      tail: lastCharacters(text, WORKER_LOG_TAIL_LENGTH_MAX),
    });
    if (reply?.type === 'claims' && reply.fences[0] === module.fence)
      this.logs.appended(module, before, text);
    return reply !== undefined;
  }

  *#prepare(named: Named, call: CallOf<'prepare'>): Flow<Answer<'prepare'>> {
    const { module, fence } = named;
    if (awaitsResult(module, fence, call.ok) && !(yield* this.#append(named, call)))
      return undefined;
    if (!awaitsResult(module, fence, call.ok))
      return recordedResult(module, fence, call.ok) ?? stale(whyEnded(module, fence));
    const { run, template, startedAt } = module;
    return {
      item: this.#itemOf(module),
      isLive: isLive(named),
      startedAt,
      durationMs: Math.max(0, Math.round(this.#init.replica.logNow - startedAt)),
      log: this.logs.of(module),
      listed: listedOutputs(run.spec.modules, template),
      outputs: filesOf(specOf(module)).outputs,
      copies: copiesWanted(run.spec, template),
      level: this.#state.level,
    };
  }

  #itemOf(module: ModuleRecord): Omit<ResultItem, 'outcome'> {
    const { generation, workerClaim } = module;
    return { ...claimOf(module), generation, inputsHash: workerClaim!.inputsHash };
  }

  *#result(named: Named, call: CallOf<'result'>): Flow<Answer<'result'>> {
    const sent = decodeResult(call.item);
    if (sent === undefined) return new SkeinError('REQUEST_INVALID', 'the result is malformed');
    const { ok } = sent.outcome;
    if (awaitsResult(named.module, named.fence, ok)) {
      // The sender's numbers may be those of a cell that has since merged into this one.
      const item = { ...sent, ...this.#itemOf(named.module) };
      this.#recording.add(call);
      const verdict = yield* wait<ResultVerdict | undefined>((done) =>
        this.#init.record(item, done),
      );
      this.#recording.delete(call);
      if (verdict === undefined) return undefined;
      const [holder = this.#init.context.self] = item.holders ?? [];
      if (verdict === 'needCopies') return { nodes: this.#init.couldKeep(holder, item) };
    }
    const { module, fence } = named;
    return recordedResult(module, fence, ok) ?? stale(whyEnded(module, fence));
  }

  #find({ worker, run: runId, module: name, owner }: CallOf<'find'>): Answer<'find'> {
    const run = findRun(this.#state, runId);
    if (run === undefined)
      return (
        this.#minorityProblem(runId) ??
        new SkeinError('RUN_NOT_FOUND', `no run has the id ${JSON.stringify(runId.slice(0, 200))}`)
      );
    const module = run.modules.find((one) => moduleName(one) === name);
    if (module === undefined)
      return (
        this.#minorityProblem(runId) ??
        new SkeinError(
          'MODULE_NOT_FOUND',
          `run ${run.shortId} has no module called ${JSON.stringify(name.slice(0, 200))}`,
        )
      );
    if (worker === '' && hadSeveralWorkers(module))
      return new SkeinError(
        'REQUEST_INVALID',
        `several workers have claimed ${name} of run ${run.shortId}, so the result must name its worker in node_id`,
      );
    const isWanted = ({ nodeId }: { readonly nodeId: string }): boolean =>
      worker === '' ? isWorkerHolder(nodeId) : nodeId === holderOf(worker);
    const isLast = module.workerClaim !== null && isWanted(module);
    const fence = isLast ? module.fence : executionsOf(module).findLast(isWanted)?.fence;
    if (fence === undefined)
      return (
        this.#minorityProblem(runId) ??
        new SkeinError(
          'CLAIM_NOT_FOUND',
          `${worker === '' ? 'no worker has' : `worker ${worker} has not`} claimed ${name} of run ${run.shortId}`,
        )
      );
    const claim = claimIdOf(module, fence);
    const named = this.#named({ claim, owner });
    return named instanceof SkeinError ? named : claim;
  }
}
