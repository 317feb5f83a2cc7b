/**
 * Turns what an HTTP worker reports into a result, on the node that received it. That node holds
 * the files, and has them copied exactly as if it had run the module.
 */
import { ERROR_MESSAGE_LENGTH_MAX, TAIL_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import type { Json, LogRef, Outcome, ResultItem } from '../../../core/cell/spec/types.ts';
import { tailOfLog } from '../../../core/cell/state/files/execution-log.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import { jsonProblem, utf8Length } from '../../../core/lib/json-text.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { truncationMarker } from '../../../core/lib/truncation-marker.ts';
import { SkeinError } from '../../../errors.ts';
import { utf8 } from '../../../protocol/encoding/bytes.ts';
import { cidOf } from '../../../protocol/blobs/cid.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import { reportList } from '../../../runtime/blobs/list-digests.ts';
import { attempt, run, wait, type Flow } from '../../../runtime/flow.ts';
import { AwaitingCopies } from '../../../runtime/worker/awaiting-copies.ts';
import type { Completion, Failure, ResultReply } from './api.ts';
import type { KeptLog, Preparation, Recorded } from './calls.ts';
import { callLeader, type HttpWorkersInit } from './leader-calls.ts';
import { ENCODED_VALUES_BYTES_MAX, FINISHING_EVERY_MS } from './limits.ts';
import { resultDigest } from './recorded.ts';
import { encodeResult } from './result-bytes.ts';
import { encodeWire } from '../../../protocol/encoding/message-bytes.ts';
import { isOpaque } from '../../../core/lib/values/opaque-json.ts';
import { heldValues } from '../../../core/lib/values/output-values.ts';

/** The claim that a result is for, and who reports it. */
interface Target {
  readonly claim: string;
  readonly owner: string;
}

type Reported = Pick<Outcome, 'ok' | 'values' | 'error' | 'exitCode' | 'files'>;

/** Returns what a completion reports. It is a failure if the log could not even carry its values. */
export function completed({ values = {}, files = {} }: Completion): Reported {
  const problem = valuesProblem(values);
  if (problem !== undefined) return failed({ code: 'MODULE_OUTPUT', message: problem });
  const some = Object.keys(files).length > 0 && { files };
  return { ok: true, values: heldValues(values), error: null, exitCode: null, ...some };
}

export function failed({ values = {}, files = {}, code, message, exitCode }: Failure): Reported {
  return {
    ok: false,
    values: valuesProblem(values) === undefined ? heldValues(values) : {},
    error: {
      code: code ?? (exitCode === undefined ? 'MODULE_THREW' : 'MODULE_EXIT'),
      message: clip(message, ERROR_MESSAGE_LENGTH_MAX),
    },
    exitCode: exitCode ?? null,
    ...(Object.keys(files).length > 0 && { files }),
  };
}

function valuesProblem(values: Readonly<Record<string, Json>>): string | undefined {
  for (const [name, value] of Object.entries(values)) {
    if (name.length > NAME_LENGTH_MAX || !name.isWellFormed())
      return `the name of an output must be valid text of at most ${NAME_LENGTH_MAX} characters`;
    const problem = jsonProblem(value);
    if (problem !== undefined) return `output ${name}: ${problem}`;
  }
  // The reducer applies the exact limits. This one makes the result fit into a message.
  if (encodedBytesMax(values) <= ENCODED_VALUES_BYTES_MAX) return undefined;
  const bytes = encodeWire(values).length;
  return bytes > ENCODED_VALUES_BYTES_MAX
    ? `the output values total ${bytes} bytes when encoded; the limit is ${ENCODED_VALUES_BYTES_MAX}`
    : undefined;
}

/** Returns an upper bound of `encodeWire(value).length`, which is slow for a large value. */
function encodedBytesMax(value: Json): number {
  if (typeof value === 'number') return Number.isInteger(value) ? headBytes(Math.abs(value)) : 9;
  if (typeof value === 'string') return headBytes(3 * value.length) + utf8Length(value);
  if (typeof value !== 'object' || value === null) return 1;
  const parts: readonly Json[] = Array.isArray(value)
    ? value
    : [...Object.keys(value), ...Object.values(value)];
  return parts.reduce((sum: number, part) => sum + encodedBytesMax(part), headBytes(parts.length));
}

function headBytes(count: number): number {
  return count < 24 ? 1 : count < 2 ** 16 ? 3 : count < 2 ** 32 ? 5 : 9;
}

/** @param log The last lines of the execution's log. */
export function* reportResult(
  init: HttpWorkersInit,
  target: Target,
  reported: Reported,
  log: string,
): Flow<ResultReply | SkeinError> {
  init.reporting.add(reported);
  // Checking large values has taken a while, so timers get to run before the values are sent.
  if (Object.values(reported.values).some(isOpaque))
    yield* wait((done) => void init.context.after(1, done));
  const reply = yield* report(init, target, reported, log);
  init.reporting.delete(reported);
  return reply;
}

function* report(
  init: HttpWorkersInit,
  target: Target,
  reported: Reported,
  log: string,
): Flow<ResultReply | SkeinError> {
  const { ok } = reported;
  // The ID is the same for a repeated result, so its lines are appended once.
  const prepared = yield* callLeader(init, { op: 'prepare', ...target, ok, log, report: 'result' });
  if (prepared instanceof SkeinError) return prepared;
  if (mutant(init.context.init, 'worker-result-unrecorded')) return { recorded: 'succeeded' };
  const answer =
    'recorded' in prepared ? prepared : yield* deliver(init, target, prepared, reported);
  if (answer instanceof SkeinError) return answer;
  // A node that gets a repeated completion cannot list its files any more, and reports none.
  if (answer.digest === '' || answer.digest.startsWith(resultDigest(reported)))
    return { recorded: answer.recorded };
  return new SkeinError('CLAIM_STALE', 'the claim has already been completed with another result');
}

function* deliver(
  init: HttpWorkersInit,
  target: Target,
  prepared: Preparation,
  reported: Reported,
): Flow<Recorded | SkeinError> {
  const { context, blobs } = init;
  const { startedAt, durationMs, log, listed, outputs } = prepared;
  if (!prepared.isLive && reported.ok && outputs.length > 0 && reported.files === undefined)
    return new SkeinError('CLAIM_STALE', 'the claim has ended: the module was requeued');
  const whole = yield* storeLog(init, log);
  const tail = tailOfLog(log.text, log.cut + utf8Length(log.text));
  const bare: Outcome = { ...reported, tail, startedAt, durationMs, ...(whole && { log: whole }) };
  init.reporting.add(bare);
  const outcome = yield* wait<Outcome>((done) =>
    reportList(context, blobs, bare, listed, outputs, done),
  );
  const item = { ...prepared.item, outcome };
  const send = (one: ResultItem) =>
    callLeader(init, { op: 'result', ...target, item: encodeResult(one, prepared.level) });
  const copies = outcome.ok && outcome.files !== undefined ? prepared.copies : 1;
  const alive = context.every(
    () => FINISHING_EVERY_MS,
    () => run(callLeader(init, { op: 'finishing', ...target })),
  );
  const answer = yield* wait<Recorded | SkeinError>((done) => {
    const awaiting: AwaitingCopies = new AwaitingCopies(context, {
      requests: blobs.requests,
      others: () => init.others(),
      waits: () => undefined,
      send: (copied) =>
        run(send(copied), {
          done: (reply) => {
            if (!(reply instanceof SkeinError) && 'nodes' in reply)
              return awaiting.again(item.fence, reply.nodes);
            awaiting.clear();
            done(reply);
          },
        }),
    });
    awaiting.add(item, copies, `claim ${target.claim}`);
  });
  alive.cancel();
  init.reporting.delete(bare);
  return answer;
}

/** Stores a log that is longer than a result's tail. If that fails, only the tail is kept. */
function* storeLog(
  { context, blobs }: HttpWorkersInit,
  { cut, text }: KeptLog,
): Flow<LogRef | undefined> {
  if (text.length <= TAIL_LENGTH_MAX) return undefined;
  const store = context.ports.blobs;
  const bytes = utf8(cut === 0 ? text : truncationMarker(cut) + text);
  const cid = cidOf('raw', yield* wait<Uint8Array>((done) => store.digest(bytes, done)));
  const isStored = yield* wait<boolean>((done) => blobs.scrub(cid, done));
  if (!isStored) {
    if ((yield* attempt((done) => store.write(cid, bytes, done))) instanceof Error)
      return undefined;
    if ((yield* attempt((done) => store.sync(cid, done))) instanceof Error) return undefined;
  }
  blobs.added(cid, bytes.byteLength);
  return { cid, size: bytes.byteLength, cut, cutAt: 0 };
}
