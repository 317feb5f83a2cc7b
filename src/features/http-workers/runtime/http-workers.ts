/** A node's side of HTTP workers. It keeps no state: the leader and the log have all of it. */
import type { BlobRef } from '../../../core/cell/spec/files/files.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import type { Cid, Fence } from '../../../core/lib/ids.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { SkeinError } from '../../../errors.ts';
import { utf8 } from '../../../protocol/encoding/bytes.ts';
import { WORKER_SILENCE_MS } from '../../../records/http-workers.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import { copyToAny } from '../../../runtime/blobs/copy-to-any.ts';
import type { WriteOptions } from '../../../runtime/api/requests.ts';
import { audited, withTarget } from '../../../runtime/client/audited.ts';
import { writeId } from '../../../runtime/client/write-ids.ts';
import { run, type Flow } from '../../../runtime/flow.ts';
import type { LogResponse } from '../../../runtime/logs/requests.ts';
import type {
  Claim,
  Completion,
  Done,
  Failure,
  HttpWorkersApi,
  Poll,
  PollRequest,
  ProgressReply,
  ProgressReport,
  ResultReply,
  WorkerRegistration,
  WorkerView,
} from './api.ts';
import type { Call, CallOf, Replies } from './calls.ts';
import { withInputs } from './claim-inputs.ts';
import { callLeader, type HttpWorkersInit } from './leader-calls.ts';
import { LOG_LENGTH_PER_CALL_MAX, POLL_HOLD_MS, POLL_MS_MAX } from './limits.ts';
import { completed, failed, reportResult } from './results.ts';
import { openText, sealText, type SealedPlace } from '../../../runtime/secrets/sealed-text.ts';
import { blobsOfResult, lastCharacters } from '../../../core/cell/state/files/execution-log.ts';
import { utf8Length } from '../../../core/lib/json-text.ts';
import { truncationMarker } from '../../../core/lib/truncation-marker.ts';

/** How many nodes are asked in turn to keep a copy of an upload. */
const COPY_TRIES_MAX = 2;
/** The text that a receipt encrypts. Its label names the claim and the blob. */
const RECEIPT = 'uploaded';

export class HttpWorkers implements HttpWorkersApi {
  readonly #init: HttpWorkersInit;
  readonly #owner: string;
  readonly #options: WriteOptions;

  constructor(init: HttpWorkersInit, owner = '', options: WriteOptions = {}) {
    this.#init = init;
    this.#owner = owner;
    this.#options = options;
  }

  as(owner: string, options?: WriteOptions): HttpWorkersApi {
    return new HttpWorkers(this.#init, owner, options);
  }

  /** Returns the artifacts and logs of the results that are not recorded yet. */
  unrecorded(): BlobRef[] {
    return [...this.#init.reporting].flatMap(blobsOfResult);
  }

  register(registration: WorkerRegistration, done: Done<WorkerView>): void {
    const { id, types = [], labels = {}, slots = 1, cpu = 0, memory = 0 } = registration;
    const { silenceMs = WORKER_SILENCE_MS, sendsNoFence = false, metadata = null } = registration;
    const settings = { types, labels, slots, cpu, memory, silenceMs, sendsNoFence };
    if (mutant(this.#init.context.init, 'worker-slots-ignored')) settings.slots += 1;
    if (mutant(this.#init.context.init, 'unfenced-worker-reclaims')) settings.sendsNoFence = false;
    const value = { ...settings, metadata: JSON.stringify(metadata), owner: '', registeredAt: 0 };
    const write = this.#init.context.newWriteId();
    const call = { op: 'register', owner: this.#owner, worker: id, value, write } as const;
    this.#call(audited(call, withTarget(this.#options, id)), done);
  }

  heartbeat(worker: string, done: Done<WorkerView>): void {
    this.#call({ op: 'heartbeat', owner: this.#owner, worker }, done);
  }

  get(worker: string, done: Done<WorkerView>): void {
    this.#call({ op: 'get', owner: this.#owner, worker }, done);
  }

  list(done: Done<readonly WorkerView[]>): void {
    this.#call({ op: 'list', owner: this.#owner }, done);
  }

  remove(worker: string, done: Done): void {
    this.#remove(worker, this.#init.context.newWriteId(), done);
  }

  removeOnce(worker: string, requestKey: string, done: Done): void {
    this.#remove(worker, writeId(requestKey, ['removeWorker', this.#owner, worker]), done);
  }

  #remove(worker: string, write: string, done: Done): void {
    const call = { op: 'remove', owner: this.#owner, worker, write } as const;
    this.#call(audited(call, this.#options), (error) => done(error));
  }

  poll({ worker, key, waitMs, holding }: PollRequest, done: Done<Claim | null>): Poll {
    const poll = this.#init.context.newWriteId();
    const hasNoKey = !key || mutant(this.#init.context.init, 'poll-key-ignored');
    const hashed = hasNoKey ? poll : new Hasher().text(key).hex();
    const names = { owner: this.#owner, worker, key: hashed, poll };
    const withdraw = (): void => run(callLeader(this.#init, { op: 'abandon', ...names }));
    let isAbandoned = false;
    this.#start(
      this.#poll(names, holding, Math.min(POLL_MS_MAX, waitMs > 0 ? waitMs : 0), () => isAbandoned),
      (error, claim) => {
        // A request may have reached the leader after the withdrawal, or without an answer.
        if (isAbandoned || error?.code === 'NO_LEADER' || error?.code === 'NO_QUORUM') withdraw();
        if (!isAbandoned) done(error, claim);
      },
    );
    return {
      abandon: () => {
        if (isAbandoned) return;
        isAbandoned = true;
        withdraw();
      },
    };
  }

  *#poll(
    names: Omit<CallOf<'abandon'>, 'op'>,
    listed: PollRequest['holding'],
    waitMs: number,
    isAbandoned: () => boolean,
  ): Flow<Claim | null | SkeinError> {
    const { context } = this.#init;
    const until = context.now() + waitMs;
    let holding = listed === undefined ? null : [...listed];
    do {
      const holdMs = Math.min(POLL_HOLD_MS, Math.max(0, until - context.now()));
      const id = yield* callLeader(this.#init, {
        op: 'poll',
        ...names,
        via: context.self,
        holdMs,
        holding,
      });
      // The list is out of date by the time of the next request.
      holding = null;
      if (id instanceof SkeinError) return id;
      if (id === null || isAbandoned()) continue;
      const claim = yield* this.#claim(id, names.poll);
      if (!(claim instanceof SkeinError)) return claim;
      if (claim.code === 'INPUT_MISSING' || claim.code === 'MODULE_INPUT') {
        const failure = failed({ code: claim.code, message: claim.message });
        yield* reportResult(this.#init, { claim: id, owner: this.#owner }, failure, '');
      } else if (claim.code !== 'CLAIM_STALE') return claim;
    } while (context.now() < until && !isAbandoned());
    return null;
  }

  claim(claim: string, done: Done<Claim>): void {
    this.#start(this.#claim(claim, ''), done);
  }

  *#claim(claim: string, poll: string): Flow<Claim | SkeinError> {
    const owner = this.#owner;
    const assignment = yield* callLeader(this.#init, { op: 'assignment', owner, claim, poll });
    return assignment instanceof SkeinError
      ? assignment
      : yield* withInputs(this.#init, assignment);
  }

  progress(claim: string, report: ProgressReport, done: Done<ProgressReply>): void {
    const { fraction = null, message } = report;
    this.#call(
      {
        op: 'progress',
        owner: this.#owner,
        claim,
        report: this.#init.context.newWriteId(),
        log: logText(report),
        fraction,
        message: message === undefined ? null : clip(message, NAME_LENGTH_MAX),
      },
      done,
    );
  }

  outputs(claim: string, done: Done<Replies['outputs']>): void {
    this.#call({ op: 'outputs', owner: this.#owner, claim }, done);
  }

  receiptFor(claim: string, cid: string): string {
    return sealText(this.#init.context.ports.sealer, uploadPlace(claim, cid), RECEIPT);
  }

  isReceipt(claim: string, cid: string, receipt: string): boolean {
    return openText(this.#init.context.ports.sealer, uploadPlace(claim, cid), receipt) === RECEIPT;
  }

  copyUpload(cid: Cid, size: number, done: Done): void {
    this.#start(this.#copy(cid, size), done);
  }

  *#copy(cid: Cid, size: number): Flow {
    const { context, blobs } = this.#init;
    const request = { refs: [{ cid, tree: false }], holders: [context.self], urgent: true };
    const candidates = this.#init.inCopyOrder(this.#init.others(), size).slice(0, COPY_TRIES_MAX);
    yield* copyToAny(blobs.requests, request, candidates);
  }

  complete(claim: string, completion: Completion, done: Done<ResultReply>): void {
    const target = { claim, owner: this.#owner };
    this.#start(reportResult(this.#init, target, completed(completion), logText(completion)), done);
  }

  fail(claim: string, failure: Failure, done: Done<ResultReply>): void {
    const target = { claim, owner: this.#owner };
    // A retry replaces the module's error, so only the log keeps the message.
    const log = logText({ log: [...(failure.log ?? []), failure.message] });
    this.#start(reportResult(this.#init, target, failed(failure), log), done);
  }

  findClaim(of: Parameters<HttpWorkersApi['findClaim']>[0], done: Done<string>): void {
    const { worker = '', run: runId, module } = of;
    this.#call({ op: 'find', owner: this.#owner, worker, run: runId, module }, done);
  }

  /**
   * Reads the log of a running execution from the leader, like `LogRequests.ask` does from a node.
   * @returns A function that cancels the request.
   */
  readLog(
    fence: Fence,
    offset: number,
    done: (answer: LogResponse | undefined) => void,
  ): () => void {
    let isWanted = true;
    this.#call({ op: 'log', owner: '', fence, offset }, (_error, log) => {
      if (!isWanted) return;
      if (log === undefined) done(undefined);
      else done({ over: log === null, offset: log?.cut ?? offset, bytes: utf8(log?.text ?? '') });
    });
    return () => void (isWanted = false);
  }

  #call<C extends Call>(call: C, done: Done<Replies[C['op']]>): void {
    this.#start(callLeader(this.#init, call), done);
  }

  /** Runs a flow from the next turn on. `done` is called once, even if the node stops. */
  #start<T>(flow: Flow<T | SkeinError>, done: Done<T>): void {
    const { context } = this.#init;
    const stopping = (): void => done(new SkeinError('NODE_STOPPING', 'the node is shutting down'));
    if (context.stopped) return context.ports.clock.defer(stopping);
    const forget = context.onStop(stopping);
    context.defer(() =>
      run(flow, {
        wanted: () => !context.stopped,
        done: (result) => {
          forget();
          if (result instanceof SkeinError) done(result);
          else done(undefined, result);
        },
      }),
    );
  }
}

function uploadPlace(claim: string, cid: string): SealedPlace {
  return { table: 'uploads', key: JSON.stringify([claim, cid]) };
}

/** Joins the lines of a report. Of too many, the last are kept. */
function logText({ log = [] }: Pick<ProgressReport, 'log'>): string {
  const lines = log.map((line) => (line.endsWith('\n') ? line : `${line}\n`));
  const text = lines.join('').toWellFormed();
  if (text.length <= LOG_LENGTH_PER_CALL_MAX) return text;
  const bytes = utf8Length(text);
  const kept = lastCharacters(text, LOG_LENGTH_PER_CALL_MAX - truncationMarker(bytes).length);
  return truncationMarker(bytes - utf8Length(kept)) + kept;
}
