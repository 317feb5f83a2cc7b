/**
 * Routes client requests from any node to the leader. A write is retried with the same request key
 * or write ID until it is answered or times out. After a timeout its outcome is unknown, and the
 * error says so. On a side that is cut off, a member stands in for the leader: it answers reads, and
 * founds a cell when it gets a write. A request that starts a run first waits for admission.
 */
import { LEVEL } from '../../core/cell/spec/level.ts';
import type { CellId, LogIndex, NodeId } from '../../core/lib/ids.ts';
import type { Json, Reply, RunSpec } from '../../core/cell/spec/types.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { errorMessage, SkeinError, type ErrorCode } from '../../errors.ts';
import { RUN_BYTES_MAX } from '../../protocol/limits.ts';
import type { ClientRequest, LeaderHint, WriteRequest } from '../../protocol/messages.ts';
import { encodeSpecInSlices, type EncodedSpec } from '../../protocol/spec-codec.ts';
import type { Actor } from '../../records/access.ts';
import type { NodeContext } from '../context.ts';
import { inTurns } from '../turns.ts';
import { Admission, type Start } from './admission/admission.ts';
import { laneOf } from './admission/lane-of.ts';
import { Assembler } from './assembler.ts';
import {
  Attempts,
  stopping,
  type Answer,
  type AttemptsHooks,
  type NewAttempt,
} from './attempts.ts';
import { forward } from './forward.ts';
import type { ReadFloor } from './read-floor.ts';
import {
  RequestHandler,
  supportedAt,
  tooOld,
  type RequestHandlerHooks,
} from './request-handler.ts';
import { RequestTimer } from './request-timer.ts';
import { specBytesAt } from './spec-bytes.ts';
import { isClientQuery, isClientWrite } from './request-origin.ts';
import { mayHaveEffects, UnansweredRuns } from './unanswered-runs.ts';
import type { WriteOptions } from '../api/requests.ts';
import { parseJsonInSlices } from '../../core/lib/json-slices.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { requestProblem } from '../../protocol/read-back.ts';
import { requestKeysOf } from '../../protocol/client-request.ts';

/** The maximum size of a read response. It is enough for a run of 100,000 modules. */
const ANSWER_BYTES_MAX = 256 * 1024 * 1024;

type Submitted = Parameters<typeof laneOf>[1];

const NOT_SUBMITTED: Submitted = { name: '', bytes: new Uint8Array(0) };

const decoder = new TextDecoder();

export interface GatewayHooks extends RequestHandlerHooks, AttemptsHooks {
  hinted(hint: LeaderHint): void;
  /** Whether this node has a leader, and no other cell may be continuing the same runs. */
  isUndivided(): boolean;
  /** Whether this side lacks the run of a request key, and leaves the runs of `cell` to others. */
  leavesTo(cell: CellId, requestKey: string): boolean;
  /** Returns the encoded spec of a finished run, if this node has it. */
  storedSpec(run: number): Uint8Array | undefined;
  /** The oldest state that reads through this node may return. */
  readonly floor: ReadFloor;
}

export type IsAbandoned = WriteOptions['isAbandoned'];

export type GatewayDone<T> = (error: SkeinError | undefined, value?: T) => void;

export class Gateway {
  readonly #context: NodeContext;
  readonly #hooks: GatewayHooks;
  readonly #attempts: Attempts;
  /** Local reads in progress, by requester and ID, so that a retry does not restart a long read. */
  readonly #answering = new Set<string>();
  readonly #admission: Admission;
  readonly #unanswered = new UnansweredRuns();
  /** Handles the requests that other nodes forward to this one. */
  readonly desk: RequestHandler;

  constructor(context: NodeContext, hooks: GatewayHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#admission = new Admission(context);
    this.#attempts = new Attempts(context, hooks, this.#admission);
    this.desk = new RequestHandler(context, hooks);
  }

  submit(
    spec: RunSpec | EncodedSpec,
    requestKey: string,
    timeoutMs: number,
    done: GatewayDone<Extract<Reply, { type: 'run' }>>,
    by?: Actor,
    isAbandoned?: IsAbandoned,
    awaitsFiles = false,
  ): void {
    const write = (bytes: Uint8Array): void => {
      if (bytes.length > RUN_BYTES_MAX) {
        done(
          new SkeinError(
            'REQUEST_TOO_LARGE',
            `the run is too large: ${bytes.length} bytes, and the limit is ${RUN_BYTES_MAX}`,
          ),
        );
        return;
      }
      const request: ClientRequest = {
        type: 'submit',
        requestKey,
        ...(by && { by }),
        ...(awaitsFiles && { awaitsFiles }),
      };
      this.#write(request, { name: spec.name ?? '', bytes }, timeoutMs, runOf(done), isAbandoned);
    };
    if ('bytes' in spec) return write(spec.bytes);
    inTurns(
      this.#context,
      (slice) => encodeSpecInSlices(spec, slice),
      write,
      () => done(stopping()),
    );
  }

  /** Submits several jobs of the task whose run is `spec`. */
  submitJobs(
    request: Extract<ClientRequest, { type: 'submitJobs' }>,
    { name = '', bytes }: EncodedSpec,
    timeoutMs: number,
    done: GatewayDone<Reply>,
    isAbandoned?: IsAbandoned,
  ): void {
    this.#write(request, { name, bytes }, timeoutMs, done, isAbandoned);
  }

  /** Returns the number of jobs that a batch may have now. */
  batchSize(): number {
    return this.#admission.batchSize();
  }

  /** Returns a new request ID that is unique on this node. */
  newId(): number {
    return this.#attempts.newId();
  }

  /** Starts a new run from a finished one. */
  rerun(
    request: Omit<Extract<ClientRequest, { type: 'rerun' }>, 'type'>,
    timeoutMs: number,
    done: GatewayDone<Extract<Reply, { type: 'run' }>>,
    isAbandoned?: IsAbandoned,
  ): void {
    const rerun: ClientRequest = { type: 'rerun', ...request };
    this.#write(rerun, NOT_SUBMITTED, timeoutMs, runOf(done), isAbandoned);
  }

  /**
   * Sends a write. It is given a write ID if it has none, so that it is applied once however often
   * it is resent.
   */
  write(
    request: WriteRequest,
    timeoutMs: number,
    done: GatewayDone<void>,
    isAbandoned?: IsAbandoned,
  ): void {
    // Audit entries have their own IDs, and must not push the IDs of other writes out of the state.
    const identified =
      request.type === 'audit'
        ? request
        : { ...request, write: request.write ?? this.#context.newWriteId() };
    this.#write(identified, NOT_SUBMITTED, timeoutMs, (error) => done(error), isAbandoned);
  }

  /** Sends a request that is safe to repeat, and passes on its reply. */
  request(
    request: ClientRequest,
    timeoutMs: number,
    done: GatewayDone<Reply>,
    isAbandoned?: IsAbandoned,
  ): void {
    this.#write(request, NOT_SUBMITTED, timeoutMs, done, isAbandoned);
  }

  #write(
    request: ClientRequest,
    submitted: Submitted,
    timeoutMs: number,
    done: GatewayDone<Reply>,
    isAbandoned: IsAbandoned,
  ): void {
    const { bytes } = submitted;
    const lane = laneOf(request, submitted);
    if (lane === undefined) {
      const id = this.#attempts.register(
        this.#writeAttempt(request, bytes, timeoutMs, done, isAbandoned),
      );
      if (id !== undefined) this.#attempts.sendFirst(id);
      return;
    }
    const start: Start = {
      lane,
      batch: isAbandoned ?? request,
      size: 'jobs' in request ? request.jobs.length : 1,
      send: () => this.#attempts.sendFirst(id!),
      refuse: (error) => void (this.#attempts.delete(id!) && done(error)),
      timeOut: () => this.#attempts.timeOut(id!),
    };
    const ended: GatewayDone<Reply> = (error, reply) => {
      this.#admission.ended(start, error === undefined);
      done(error, reply);
    };
    const id = this.#attempts.register(
      this.#writeAttempt(request, bytes, timeoutMs, ended, isAbandoned),
    );
    if (id !== undefined) this.#admission.add(start);
  }

  #writeAttempt(
    request: ClientRequest,
    bytes: Uint8Array,
    timeoutMs: number,
    done: GatewayDone<Reply>,
    isAbandoned: IsAbandoned,
  ): NewAttempt {
    const keys = requestKeysOf(request);
    const finish = (reply: Reply): void => {
      for (const key of keys) this.#unanswered.answered(key);
      if (reply.type === 'error') done(new SkeinError(reply.code as ErrorCode, reply.message));
      else done(undefined, reply);
    };
    const obstacle = this.#obstacles(request, bytes, isAbandoned);
    const timer = new RequestTimer(this.#context, timeoutMs, bytes.length);
    return {
      timer,
      isFromClient: isClientWrite(request),
      send: (id, node, cell) => {
        const error = obstacle(cell);
        if (error !== undefined) {
          this.#context.defer(() => void (this.#attempts.delete(id) && done(error)));
          return true;
        }
        if (node !== this.#hooks.standIn()) {
          for (const key of keys) this.#unanswered.sent(key, cell);
        } else if (node === this.#context.self) {
          this.#hooks.demandCell();
          return false;
        }
        if (node === this.#context.self) {
          this.desk.perform(request, bytes, { from: node, id, isNewer: false }, (reply) => {
            if (reply === undefined || isMoving(reply)) this.#attempts.again(id);
            else if (this.#attempts.delete(id)) finish(reply);
          });
          return true;
        }
        const level = this.#context.ports.transport.levelOf(node);
        const supported = supportedAt(level, request);
        if (supported === undefined) {
          this.#context.defer(() => void (this.#attempts.delete(id) && finish(tooOld)));
          return true;
        }
        const message = { id, cell, request: supported };
        const problem = requestProblem(message.request);
        if (problem !== '') {
          const refusal: Reply = { type: 'error', code: 'REQUEST_INVALID', message: problem };
          this.#context.defer(() => void (this.#attempts.delete(id) && finish(refusal)));
          return true;
        }
        const send = (known: Uint8Array): boolean => {
          const transfer = forward(this.#context, node, message, known);
          timer.sending(transfer);
          return transfer.state !== 'lost';
        };
        if (request.type !== 'submit' || level >= LEVEL) return send(bytes);
        inTurns(
          this.#context,
          (slice) => specBytesAt(level, bytes, false, slice),
          (known) => {
            if (!this.#attempts.has(id)) return;
            if (known instanceof SkeinError) {
              this.#attempts.delete(id);
              done(known);
            } else if (!send(known)) this.#attempts.again(id);
          },
        );
        return true;
      },
      answered: (_from, message) => {
        if (message.type !== 'forwardReply') return 'waiting';
        this.#hooks.hinted(message.hint);
        if (message.reply === null || isMoving(message.reply)) return 'again';
        finish(message.reply);
        return 'finished';
      },
      fail: (error) => done(error),
    };
  }

  /** Returns a function that says why a write must not be sent to a cell now, if there is a reason. */
  #obstacles(
    request: ClientRequest,
    bytes: Uint8Array,
    isAbandoned: IsAbandoned,
  ): (cell: CellId) => SkeinError | undefined {
    const [hooks, { init }] = [this.#hooks, this.#context];
    const { cell: first } = hooks.target();
    // A stand-in takes run numbers from entries that the cell may never commit.
    const wasCutOff = hooks.standIn() !== '';
    return (cell) => {
      const isNewCell = first !== '' && cell !== first;
      if (isAbandoned?.() === true && (isNewCell || !hooks.isUndivided()))
        if (!mutant(init, 'abandoned-request-carried')) return abandoned();
      const isRenumbered = cell !== first || (wasCutOff && hooks.standIn() === '');
      if ('run' in request && isRenumbered && !mutant(init, 'number-outlives-cell'))
        return otherCell();
      if (mutant(init, 'unanswered-run-accepted-again')) return undefined;
      const mayBeElsewhere = (key: string): boolean => {
        const earlier = this.#unanswered.cellOf(key);
        return earlier !== undefined && hooks.leavesTo(earlier, key);
      };
      if (!requestKeysOf(request).some(mayBeElsewhere)) return undefined;
      const spec = request.type === 'rerun' ? hooks.storedSpec(request.run) : bytes;
      return mayHaveEffects(spec) ? acceptedElsewhere() : undefined;
    };
  }

  /**
   * Sends a read to the leader, either for strong consistency or because this node has no
   * sufficiently recent state.
   */
  read(
    query: string,
    argument: Json,
    wantsStrong: boolean,
    timeoutMs: number,
    done: GatewayDone<Json>,
  ): void {
    const { floor } = this.#hooks;
    const assembler = new Assembler(ANSWER_BYTES_MAX);
    let asked: CellId | '' = '';
    // A stand-in has the newest state on this side, but cannot confirm that it is current.
    let asksStandIn = false;
    const isOld = (index: LogIndex): boolean => !asksStandIn && index < floor.of(asked);
    const timer = new RequestTimer(this.#context, timeoutMs);
    const registered = this.#attempts.register({
      timer,
      isFromClient: isClientQuery(query),
      send: (id, node, cell) => {
        asked = cell;
        asksStandIn = node === this.#hooks.standIn();
        const strong = wantsStrong && !asksStandIn;
        if (node !== this.#context.self)
          return this.#context.sendWork(node, { type: 'read', id, cell, strong, query, argument });
        const key = `${node} ${id}`;
        if (this.#answering.has(key)) return true;
        this.#answering.add(key);
        this.#hooks.answer(query, argument, strong, (answer) => {
          this.#answering.delete(key);
          if (answer === undefined || isOld(answer.index)) this.#attempts.again(id);
          else if (!this.#attempts.delete(id)) return;
          else {
            floor.raise(cell, answer.index);
            giveRead(answer.value as Json | SkeinError, done);
          }
        });
        return true;
      },
      answered: (from, message) => {
        if (message.type !== 'readReply' || asked === '') return 'waiting';
        this.#hooks.hinted(message.hint);
        // Reject a response that is older than a state this node has already returned, as it can be
        // if it comes from a deposed leader. Only the first part is checked, because newer reads
        // may finish while a long response is arriving.
        const isStale = message.part === 0 && isOld(message.index);
        if (message.code === 'NO_LEADER' || isStale) return 'again';
        floor.raise(asked, message.index);
        if (message.code !== '') {
          done(new SkeinError(message.code as ErrorCode, message.message));
          return 'finished';
        }
        timer.received();
        const whole = assembler.add(
          `${from} ${message.index}`,
          message.part,
          message.parts,
          message.bytes,
        );
        if (whole === undefined) return 'waiting';
        if (message.parts === 1) done(undefined, jsonOf(whole));
        else
          inTurns(
            this.#context,
            (slice) => largeJsonOf(whole, slice),
            (value) => giveRead(value, done),
            () => done(stopping()),
          );
        return 'finished';
      },
      fail: (error) => done(error),
    });
    if (registered !== undefined) this.#attempts.sendFirst(registered);
  }

  answered(from: NodeId, message: Answer): void {
    this.#attempts.answered(from, message);
  }

  stop(): void {
    this.#attempts.stop();
  }
}

/**
 * Whether the request was rejected because the cell is being merged. The merge target will accept
 * it shortly.
 */
function isMoving(reply: Reply): boolean {
  return reply.type === 'error' && reply.code === 'CELL_CLOSED';
}

function runOf(done: GatewayDone<Extract<Reply, { type: 'run' }>>): GatewayDone<Reply> {
  return (error, reply) => {
    if (error !== undefined) done(error);
    else if (reply?.type === 'run') done(undefined, reply);
    else done(unexpected(reply));
  };
}

function giveRead(value: Json | SkeinError, done: GatewayDone<Json>): void {
  if (value instanceof SkeinError) done(value);
  else done(undefined, value);
}

/**
 * Returns the error for a request whose run number belongs to this node's previous cell. The caller
 * then looks the run up again.
 */
function otherCell(): SkeinError {
  return new SkeinError(
    'CELL_CLOSED',
    'this node joined another cell during the request; try again',
  );
}

function abandoned(): SkeinError {
  return new SkeinError('NO_LEADER', 'the client hung up before a leader answered its request');
}

function acceptedElsewhere(): SkeinError {
  return new SkeinError(
    'NO_QUORUM',
    'the run was sent to the leader just before this node was cut off, so its effectful modules may be running on the other side',
    {
      hint: 'Wait until the network is back, or use a new request key to run it here, which may repeat its effects.',
    },
  );
}

/**
 * Parses a read response.
 * @throws SkeinError FRAME_INVALID
 */
function jsonOf(bytes: Uint8Array): Json {
  try {
    return JSON.parse(decoder.decode(bytes)) as Json;
  } catch (error) {
    throw notJson(error);
  }
}

function* largeJsonOf(bytes: Uint8Array, slice: Slice): Generator<undefined, Json | SkeinError> {
  try {
    return (yield* parseJsonInSlices(bytes, slice)) as Json;
  } catch (error) {
    return notJson(error);
  }
}

function notJson(error: unknown): SkeinError {
  return new SkeinError(
    'FRAME_INVALID',
    `the response to a read is not valid JSON: ${errorMessage(error)}`,
  );
}

function unexpected(reply: Reply | undefined): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `unexpected reply from the leader: ${reply?.type ?? 'nothing'}`,
  );
}
